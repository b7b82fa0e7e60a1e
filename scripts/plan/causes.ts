/** Maps a container's changed attributes back to the settings that caused them. Pure. */
import { contentOf } from '../../cluster/image-tag.js';
import {
  definitionLabel,
  healthPortInside,
  packagesLabel,
  postgresPortInside,
  releaseLabel,
} from '../../cluster/topology.js';
import { shownValue } from './redact.js';
import type { Attributes, ResourceChange } from './terraform-plan.js';

export interface Cause {
  /** A context key of cdktf.json, `postgresSettings.<name>`, or a description of another source. */
  readonly setting: string;
  /** The old and new values, if known, with secrets redacted. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export const releaseSetting = 'postgresRelease';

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
const unset = 'unset';

/** The PostgreSQL settings among `causes`; unset values become undefined. */
export function settingChanges(causes: readonly Cause[]) {
  const given = (value: string | undefined) => (value === unset ? undefined : value);
  return causes.flatMap(({ setting, from, to }) => {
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
  switch (key) {
    case 'image':
      return imageCauses(text(before[key]) ?? '', text(after[key]) ?? '');
    case 'shm_size':
      return [{ setting: 'sharedMemory', from: memory(before[key]), to: memory(after[key]) }];
    case 'memory_swap':
      // it comes and goes with the limit
      return memory(before['memory']) === memory(after['memory']) ? [ownCode(key)] : [];
    case 'memory':
      return [{ setting: 'memory', from: memory(before['memory']), to: memory(after['memory']) }];
    case 'env':
      return environmentCauses(variables(before[key]), variables(after[key]));
    case 'ports':
      // Docker reports no published ports for a stopped container.
      if (canonical(before[key]) === empty) return [{ setting: 'its container is stopped' }];
      return portCauses(ports(before[key]), ports(after[key]));
    case 'labels':
      return [
        ...packageCauses(labels(before[key]), labels(after[key])),
        ...releaseCauses(labels(before[key]), labels(after[key])),
        ...(canonical(ownLabels(before[key])) === canonical(ownLabels(after[key])) ? [] : [ownCode(key)]),
      ];
    default:
      return [ownCode(key)];
  }
}

function ownCode(attribute: string): Cause {
  return { setting: `constructs/ (${attribute})` };
}

function text(value: unknown): string | undefined {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

function memory(value: unknown): string {
  return typeof value === 'number' && value > 0 ? `${value} MiB` : 'no limit';
}

/** Ignores package changes, which packageCauses() reports from a label. */
function imageCauses(from: string, to: string): Cause[] {
  return contentOf(from) === contentOf(to) ? [] : [{ setting: 'images/server/', from, to }];
}

function packageCauses(before: readonly Label[], after: readonly Label[]): Cause[] {
  const [from, to] = [before, after].map((all) => all.find(({ label }) => label === packagesLabel)?.value ?? 'none');
  return from === to ? [] : [{ setting: 'packages', from, to }];
}

/** If no release was pinned, `from` is undefined and withReleases() fills in the running release. */
function releaseCauses(before: readonly Label[], after: readonly Label[]): Cause[] {
  const [from, to] = [before, after].map((all) => all.find(({ label }) => label === releaseLabel)?.value);
  return from === to ? [] : [{ setting: releaseSetting, from, to: to ?? unset }];
}

function environmentCauses(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): Cause[] {
  const names = [...new Set([...before.keys(), ...after.keys()])].sort();
  return names
    .filter((name) => before.get(name) !== after.get(name))
    .flatMap((name) => {
      const [from = '', to = ''] = [before.get(name), after.get(name)];
      if (name === 'PGRAFT_POSTGRES_SETTINGS') return postgresCauses(from, to);
      if (name === 'PGRAFT_PRELOAD_LIBRARIES') {
        return [{ setting: 'preloadLibraries', from: from === '' ? 'none' : from, to: to === '' ? 'none' : to }];
      }
      const [oldPort, newPort] = [/:(\d+)$/.exec(from)?.[1], /:(\d+)$/.exec(to)?.[1]];
      if (oldPort !== newPort && /_ADDRESS$/.test(name)) return [{ setting: 'raftPort', from: oldPort, to: newPort }];
      return [ownCode(`env ${name}`)];
    });
}

function variables(value: unknown): Map<string, string> {
  const entries = Array.isArray(value) ? value.filter((entry) => typeof entry === 'string') : [];
  return new Map(entries.map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]));
}

/** Lines as postgresConfLines writes them. */
function confSettings(lines: string): Map<string, string> {
  const settings = lines.split('\n').flatMap((line) => {
    const [, name, value] = /^(\S+) = '(.*)'$/.exec(line) ?? [];
    return name === undefined || value === undefined ? [] : [[name, value.replaceAll("''", "'")] as const];
  });
  return new Map(settings);
}

interface Port {
  readonly internal: unknown;
  readonly external: unknown;
  readonly ip: unknown;
}

function ports(value: unknown): Readonly<Partial<Record<'postgres' | 'raft' | 'health', Port | undefined>>> {
  const list = Array.isArray(value) ? (value as Port[]) : [];
  return {
    postgres: list.find(({ internal }) => internal === postgresPortInside),
    health: list.find(({ internal }) => internal === healthPortInside),
    raft: list.find(({ internal }) => internal !== postgresPortInside && internal !== healthPortInside),
  };
}

function portCauses(before: ReturnType<typeof ports>, after: ReturnType<typeof ports>): Cause[] {
  const compared = [
    { setting: 'postgresPort', from: text(before.postgres?.external), to: text(after.postgres?.external) },
    { setting: 'raftPort', from: text(before.raft?.external), to: text(after.raft?.external) },
    { setting: 'healthPort', from: text(before.health?.external) ?? unset, to: text(after.health?.external) ?? unset },
    { setting: 'bindAddress', from: text(before.postgres?.ip), to: text(after.postgres?.ip) },
  ];
  const differing = compared.filter(({ from, to }) => from !== to);
  return differing.length === 0 ? [ownCode('ports')] : differing;
}

interface Label {
  readonly label: string;
  readonly value: string;
}

function labels(value: unknown): readonly Label[] {
  return Array.isArray(value) ? (value as Label[]) : [];
}

/** The labels, except those derived from a setting that is reported separately. */
function ownLabels(value: unknown): readonly Label[] {
  const derived = ['pgraft.memory', packagesLabel, releaseLabel, definitionLabel];
  return labels(value).filter(({ label }) => !derived.includes(label));
}
