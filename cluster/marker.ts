/**
 * The marker tells a Terraform state that its cluster has formed (decision 0039). Its resources run nothing, and their
 * `input` says which of them they are. Pure.
 */
import * as z from 'zod';
import { commandName } from '../base/commands.mjs';

/**
 * - `marker`: made after the first Join, and never replaced. The servers keep its id
 * - `volumes`: replaced by a plan that has to create every server's volume
 * - `begin-empty`: the value of the prop beginEmpty that a deploy has used up
 */
const markerParts = ['marker', 'volumes', 'begin-empty'] as const;

export type MarkerPart = (typeof markerParts)[number];

export const markerInput = z.object({
  part: z.enum(markerParts),
  prefix: z.string(),
  /** Of `begin-empty`. */
  reason: z.string().optional(),
});

/** Its address in the standalone stack, which the review also uses for a cluster in a user's stack. */
export function markerAddress(part: MarkerPart): string {
  return `terraform_data.${part}`;
}

/** What a state knows of a cluster that has formed. */
export interface Marker {
  readonly id: string;
  /** The prop beginEmpty is set, and no deploy has used up its value. */
  readonly mayBeginEmpty: boolean;
  /** The ids of the cluster's Docker objects in the state. */
  readonly objects: readonly string[];
}

export const beginEmptyReason = z
  .string({ error: "not text; write the date and the reason, as in '2027-01-31: the test data may go'" })
  .regex(/\S/, { error: 'empty; write the date and the reason' });

interface Named {
  readonly prefix: string;
  readonly ownStack?: true | undefined;
  readonly machines?: unknown;
}

const lost = 'has formed, and no declared server has its data';

/** Why a deploy is refused, with the ways out. Without a full stop. */
export function lossText(cluster: Named): string {
  const { prefix, machines } = cluster;
  const place = machines === undefined ? 'on another Docker engine, deploy there' : 'on other machines, correct hosts';
  return `cluster ${prefix} ${lost}, so nothing is created. If the cluster is ${place}. ${waysAfterLoss(cluster)}`;
}

export function waysAfterLoss(cluster: Pick<Named, 'prefix' | 'ownStack'>): string {
  // the state of a standalone cluster has no other way to forget its marker
  return ways(cluster, cluster.ownStack ? undefined : `run ${commandName('destroy')}, then ${startEmpty()}`);
}

function ways(cluster: Pick<Named, 'prefix' | 'ownStack'>, empty = wayToBeginEmpty(cluster)): string {
  return `To restore it from its backups, ${wayToRestore(cluster)}. To begin with an empty database, ${empty}`;
}

export function wayToRestore({ prefix, ownStack }: Pick<Named, 'prefix' | 'ownStack'>): string {
  return ownStack ? "set restoreFrom: { to: 'latest' }" : `run ${commandName('restore', '--to latest --as', prefix)}`;
}

const startEmpty = () => commandName('start', '--begin-empty');

export function wayToBeginEmpty({ ownStack }: Pick<Named, 'ownStack'>): string {
  return ownStack ? "set beginEmpty: '<date and reason>', with a value that is new" : `run ${startEmpty()}`;
}

const besideBackups = 'has no data, and must not begin empty beside its own backups';

/** Like lossText(), for a cluster of which only the backup store knows. */
export function besideBackupsText(cluster: Named, reason: string): string {
  return `cluster ${cluster.prefix} ${besideBackups}: ${reason}. ${ways(cluster)}`;
}

/** Whether the error of a hook has the words of besideBackupsText(). */
export function reportsOwnBackups(error: string): boolean {
  return error.includes(besideBackups);
}

/** Whether an error of Terraform, which wraps and frames it, has the words of lossText(). */
export function reportsLoss(error: string): boolean {
  return error.replaceAll(/[\s│]+/g, ' ').includes(lost);
}

/** Like lossText(), for servers that have the id `found`. */
export function otherClusterText(cluster: Named, found: string, id: string): string {
  const next = cluster.ownStack
    ? `${undoRefresh}. If you mean these servers, as after a colleague has adopted them with another state, run ${commandName('adopt')}`
    : `If you mean these servers, as when the cluster was made again, run ${commandName('adopt')}`;
  return `the servers here belong to another cluster ${cluster.prefix} (id ${found}) than the Terraform state (id ${id}); ${checkPlace(cluster)}. ${next}`;
}

/** Like lossText(), for servers that have data and no id, and that the state has not created. */
export function unmarkedText(cluster: Named, id: string): string {
  const { prefix, ownStack } = cluster;
  const address = ownStack ? `terraform_data.${prefix}-marker` : markerAddress('marker');
  return (
    `the volumes of cluster ${prefix} here have data, but not the id of the Terraform state (${id}); ${checkPlace(cluster)}. ` +
    `${ownStack ? `${undoRefresh}. ` : ''}If they are an older copy that you mean to use, run terraform state rm ${address} in the stack's directory`
  );
}

const undoRefresh =
  'An apply drops the containers that it does not find from the state: put back the version of the state that preceded it';

function checkPlace({ ownStack, machines }: Named): string {
  return `check the ${machines === undefined ? 'Docker engine' : 'hosts'}${ownStack ? ' and the backend' : ''}`;
}
