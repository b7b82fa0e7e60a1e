/** What the marker of a formed cluster means for a deploy. Pure. */
import { markerAddress, type Marker } from '../../cluster/marker.js';
import { finding, type Finding, type ReviewInput } from './situation.js';
import type { TerraformPlan } from './terraform-plan.js';

/**
 * The servers, compared with the marker:
 * - `same`: they have its id
 * - `unmarked`: they have data and no id, and the state has their containers, as when a deploy has ended between Join and Identity
 * - `restores`, `empty`: they have no data, and the declaration says what to begin with
 */
export type MarkerVerdict =
  | { readonly kind: 'same' | 'unmarked' | 'restores' | 'empty' }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'unknown'; readonly problem: string };

/** Undefined unless the state has one that stays. */
export function markerIn({ resources }: Pick<TerraformPlan, 'resources'>): Marker | undefined {
  const marker = resources.get(markerAddress('marker'));
  const id = marker?.before?.['id'];
  if (typeof id !== 'string' || marker?.after === undefined) return undefined;
  const action = resources.get(markerAddress('begin-empty'))?.action;
  const objects = [...resources.values()].flatMap(({ address, before }) =>
    address.startsWith('docker_') && typeof before?.['id'] === 'string' ? before['id'] : [],
  );
  return { id, mayBeginEmpty: action === 'create' || action === 'replace', objects };
}

export function markerBlockers({ prefix, changes, marked, restore }: ReviewInput): Finding[] {
  const refusal = (text: string): Finding => ({
    text,
    ending: 'As things stand, the deploy refuses it, and creates nothing.',
    outcome: 'refused',
  });
  if (changes.loss !== undefined) return [refusal(changes.loss)];
  if (marked?.kind === 'refused') return [refusal(`The deploy refuses: ${marked.reason}.`)];
  const consequence = `cluster ${prefix} begins with an empty database, and its applications find none of their tables`;
  if (marked?.kind === 'empty') return [finding(`No server has data, and beginEmpty is new: ${consequence}.`)];
  const isOpen = (marked === undefined || marked.kind === 'unknown') && restore?.acts !== true;
  return changes.marker?.mayBeginEmpty === true && isOpen
    ? [finding(`beginEmpty is new: if the deploy finds no server with data, ${consequence}.`)]
    : [];
}

/** restoreFrom may stay in the code, and then nothing tells the wrong engine from a loss. */
export function markerWarnings({ prefix, marked }: ReviewInput): Finding[] {
  if (marked?.kind !== 'restores') return [];
  return [
    finding(
      `Cluster ${prefix} has existed before, but none of its data is here. Check that it really is lost: if it still runs elsewhere, ` +
        'the deploy makes a second one, and the state forgets the first.',
    ),
  ];
}

export function markerRemarks({ changes, marked }: ReviewInput): string[] {
  return changes.marker?.mayBeginEmpty === true && (marked?.kind === 'same' || marked?.kind === 'unmarked')
    ? ['beginEmpty does nothing, because the cluster has data. This deploy uses up its value.']
    : [];
}
