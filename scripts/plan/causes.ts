/** Maps a container's changed attributes back to the settings that caused them. Pure. */
import { portOf } from '../../cluster/endpoints.js';
import { contentOf } from '../../cluster/image-tag.js';
import { senderLimit } from '../../cluster/settings/postgres.js';
import { settingNames, settingTable, type Key } from '../../cluster/settings/schema.js';
import { labelsIn, variablesIn, type Trace } from '../../cluster/settings/traces.js';
import { definitionLabel } from '../../cluster/topology.js';
import { shownValue } from './redact.js';
import type { Attributes, ResourceChange } from './terraform-plan.js';

export interface Cause {
  /** A context key of cdktf.json, `postgresSettings.<name>`, or a description of another source. */
  readonly setting: string;
  /** The old and new values, if known, with secrets redacted. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export const releaseSetting: Key = 'postgresRelease';

const traces = settingNames.flatMap((setting) => {
  const { review } = settingTable[setting];
  return review === undefined ? [] : [{ setting, ...review }];
});

/** The settings that cause `change`, without duplicates. */
export function causesOf(change: ResourceChange): Cause[] {
  if (change.reason === 'replace_because_tainted') {
    return [{ setting: 'an earlier deploy, which was interrupted while creating this' }];
  }
  const { before = {}, after = {} } = change;
  const causes = differingKeys(change).flatMap((key) => attributeCauses(key, before, after));
  const bySetting = new Map<string, Cause>();
  for (const cause of causes) if (!bySetting.has(cause.setting)) bySetting.set(cause.setting, cause);
  return [...bySetting.values()];
}

/** Settings of postgresql.conf that differ between two texts of PGRAFT_POSTGRES_SETTINGS. */
export function postgresCauses(before: string, after: string): Cause[] {
  const [from, to] = [confSettings(before), confSettings(after)];
  const names = [...new Set([...from.keys(), ...to.keys()])].sort();
  return names
    .filter((name) => from.get(name) !== to.get(name))
    .map((name) => ({
      setting: `postgresSettings.${name}`,
      from: shown(name, from.get(name)),
      to: shown(name, to.get(name)),
    }));
}

/** Placeholder for a setting without a value. */
export const unset = 'unset';

/** The PostgreSQL settings among `causes`; unset values become undefined. */
export function settingChanges(causes: readonly Cause[]) {
  const given = (value: string | undefined) => (value === unset ? undefined : value);
  const senders = (value: string | undefined) => senderLimit(Number(value) || undefined).max_wal_senders;
  return causes.flatMap(({ setting, from, to }) => {
    if (setting === 'maxConsumers') return [{ name: 'max_wal_senders', from: senders(from), to: senders(to) }];
    const name = /^postgresSettings\.(.+)$/.exec(setting)?.[1];
    return name === undefined ? [] : [{ name, from: given(from), to: given(to) }];
  });
}

function shown(name: string, value: string | undefined): string {
  return value === undefined ? unset : shownValue(name, value);
}

/** The registry's provider reads these back from the container, although no construct sets them. */
const inheritedFromImage = ['user', 'working_dir'];

function differingKeys({ before = {}, after = {}, unknown }: ResourceChange): string[] {
  const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...keys]
    .filter(
      (key) =>
        unknown[key] !== true && !inheritedFromImage.includes(key) && canonical(before[key]) !== canonical(after[key]),
    )
    .sort();
}

const empty = '[]';

/**
 * Normalizes a value for comparison. Terraform's sets are unordered, and the registry's provider stores an unset
 * attribute as the zero value of its type.
 */
function canonical(value: unknown): string {
  if (value === undefined || value === null || value === false || value === 0 || value === '') return empty;
  if (typeof value !== 'object') return JSON.stringify(value);
  if (Array.isArray(value)) return JSON.stringify(value.map(canonical).sort());
  const entries = Object.entries(value).map(([key, item]) => [key, canonical(item)]);
  return JSON.stringify(entries.filter(([, item]) => item !== empty).sort());
}

function attributeCauses(key: string, before: Attributes, after: Attributes): Cause[] {
  const [from, to] = [before[key], after[key]];
  const named = tracedCauses(({ attribute }) => attribute === key, from, to);
  switch (key) {
    case 'image':
      return named.length > 0 ? named : imageCauses(text(from) ?? '', text(to) ?? '');
    case 'memory_swap':
      // it comes and goes with the limit
      return canonical(before['memory']) === canonical(after['memory']) ? [ownCode(key)] : [];
    case 'env':
      return environmentCauses(from, to);
    case 'ports':
      // Docker reports no published ports for a stopped container.
      if (canonical(from) === empty) return [{ setting: 'its container is stopped' }];
      return named.length === 0 ? [ownCode(key)] : named;
    case 'labels':
      return [...named, ...(canonical(ownLabels(from)) === canonical(ownLabels(to)) ? [] : [ownCode(key)])];
    default:
      return traces.some(({ attribute }) => attribute === key) ? named : [ownCode(key)];
  }
}

/** The settings with a chosen trace that differ between two values of its attribute. */
function tracedCauses(isChosen: (trace: Trace) => boolean, before: unknown, after: unknown): Cause[] {
  return traces.filter(isChosen).flatMap(({ setting, shown }) => {
    const [from, to] = [shown(before), shown(after)];
    return from === to ? [] : [{ setting, from, to: to ?? unset }];
  });
}

function ownCode(attribute: string): Cause {
  return { setting: `constructs/ (${attribute})` };
}

function text(value: unknown): string | undefined {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

/** Ignores package changes, which a label shows. */
function imageCauses(from: string, to: string): Cause[] {
  return contentOf(from) === contentOf(to) ? [] : [{ setting: 'images/server/', from, to }];
}

function environmentCauses(deployed: unknown, declared: unknown): Cause[] {
  const [before, after] = [variablesIn(deployed), variablesIn(declared)];
  const names = [...new Set([...before.keys(), ...after.keys()])].sort();
  return names
    .filter((name) => before.get(name) !== after.get(name))
    .flatMap((name) => {
      const [from = '', to = ''] = [before.get(name), after.get(name)];
      if (name === 'PGRAFT_POSTGRES_SETTINGS') return postgresCauses(from, to);
      const named = tracedCauses(({ attribute, entry }) => attribute === 'env' && entry === name, deployed, declared);
      if (named.length > 0) return named;
      const [oldPort, newPort] = [from, to].map((address) => portOf(address)?.toString());
      if (oldPort !== newPort && /_ADDRESS$/.test(name)) return [{ setting: 'raftPort', from: oldPort, to: newPort }];
      return [ownCode(`env ${name}`)];
    });
}

/** Lines as postgresConfLines writes them. */
function confSettings(lines: string): Map<string, string> {
  const settings = lines.split('\n').flatMap((line) => {
    const [, name, value] = /^(\S+) = '(.*)'$/.exec(line) ?? [];
    return name === undefined || value === undefined ? [] : [[name, value.replaceAll("''", "'")] as const];
  });
  return new Map(settings);
}

/** The labels, except those derived from a setting that is reported separately. */
function ownLabels(value: unknown) {
  const traced = traces.filter(({ attribute }) => attribute === 'labels').map(({ entry }) => entry);
  const derived = ['pgraft.memory', definitionLabel, ...traced];
  return labelsIn(value).filter(({ label }) => !derived.includes(label));
}
