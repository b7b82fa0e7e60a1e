/** The settings that differ between the code and the state, which has them spread over its resources. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { catalogOf, decodeCatalog, type Catalog, type DeclaredRole } from '../../cluster/catalog.js';
import type { HookCluster } from '../../cluster/hook-input.js';
import { hookAddress, type HookName } from '../../cluster/hooks.js';
import { hostsOf } from '../../cluster/hosts.js';
import { markerAddress } from '../../cluster/marker.js';
import { withBackups } from '../../cluster/settings/postgres.js';
import { defaultOf, isSetting, type Key } from '../../cluster/settings/schema.js';
import { furtherNames, readTlsTrigger } from '../../cluster/tls.js';
import { orUndefined } from '../lib/errors.js';
import { isObject } from '../../cluster/configuration-file.js';
import { unset, type Cause } from './causes.js';
import type { ClusterChanges } from './changes.js';
import { firewallIn } from './firewall.js';
import { shownValue } from './redact.js';
import { deployedVoters } from './report-replicas.js';
import { companionSettings } from './sidecars.js';
import { field, type Attributes, type TerraformPlan } from './terraform-plan.js';

export interface Edits {
  /** Each with its old and its new value. */
  readonly made: readonly Cause[];
  /** The settings that may have changed, since no state has their values. `to` is absent for the default. */
  readonly unrecorded: readonly Cause[];
  /** The settings that this state lacks, because its last deploy did not finish or was an earlier release's. */
  readonly lacking: readonly string[];
}

type Known = Omit<ClusterChanges, 'edits'>;
type Values = Readonly<Record<string, unknown>>;

/** What the triggers of a hook tell. Each reader gives all its settings, also the unset ones. */
const readers = {
  join: (triggers) => {
    const tls = readTlsTrigger(triggers['tls']);
    const isOwn = tls !== undefined && tls.authority !== 'cluster';
    return {
      backup: textOf(triggers['backup'], (text): unknown => JSON.parse(text)),
      heartbeat: triggers['heartbeat'],
      tls: tls && (isOwn ? { certificate: `hash ${tls.certificate}`, ca: `hash ${tls.authority}` } : {}),
      requireTls: tls?.required === true || undefined,
      'DNS names of hosts and tls': triggers['names'],
      restoreFrom: triggers['volumes'] === undefined ? undefined : 'set',
    };
  },
  catalog: ({ declared }) => catalogSettings(textOf(declared, decodeCatalog)),
  protect: (triggers) => ({ protectData: triggers['protected'] === 'yes' }),
  version: ({ preferredPrimary, imageRepository, firewall }) => ({
    preferredPrimary,
    imageRepository,
    firewall: firewallIn(firewall),
  }),
} satisfies Partial<Record<HookName, (triggers: Values) => Values>>;

/** @param cluster undefined if the plan does not tell */
export function editsIn(plan: TerraformPlan, changes: Known, cluster: HookCluster | undefined): Edits {
  if (changes.deployed.length === 0 || changes.declared.length === 0) return { made: [], unrecorded: [], lacking: [] };
  const made = [...serverEdits(plan, changes, cluster), ...differences(...companionSettings(plan))];
  const lacking: string[] = [];
  for (const [name, read] of Object.entries(readers)) {
    const hook = plan.resources.get(hookAddress(name as HookName));
    if (hook === undefined) continue;
    // a trigger that only the apply knows is missing from `after`
    const sides = [triggersOf(hook.before), { ...triggersOf(hook.unknown), ...triggersOf(hook.after) }];
    const [before, after] = sides.map((triggers) => orUndefined(() => read(triggers)));
    // in a state with Join and Version, which come before and after it, no Catalog means that nothing was declared
    const isWhole = changes.hasJoined && changes.version.before !== undefined;
    const isMissing = hook.before === undefined && !(name === 'catalog' && isWhole);
    // checkCatalog() judges no hook of another version
    const isUnread = before === undefined || after === undefined || (name === 'catalog' && cluster === undefined);
    if (isUnread || isMissing || hook.reason === 'replace_because_tainted')
      lacking.push(...Object.keys(read({})).filter(isSetting));
    if (before !== undefined && after !== undefined && !isMissing) made.push(...differences(before, after));
  }
  const consent = plan.resources.get(markerAddress('begin-empty'));
  made.push(
    ...differences(triggersOf(consent?.before)['reason'], triggersOf(consent?.after)['reason'], ['beginEmpty']),
  );
  return {
    // the first server has the ports as they are declared
    made: made.filter((edit, index) => made.findIndex(({ setting }) => setting === edit.setting) === index),
    unrecorded: unrecordedIn(plan, cluster),
    lacking,
  };
}

function serverEdits(plan: TerraformPlan, changes: Known, cluster: HookCluster | undefined): Cause[] {
  const { nodes, deployed, declared, reloads, backups } = changes;
  const turnsBackups = backups !== undefined && (backups.before === undefined || backups.after === undefined);
  const comesWithBackups = ({ setting, from, to }: Cause) =>
    turnsBackups &&
    setting === 'postgresSettings.archive_timeout' &&
    [from, to].every((value) => value === unset || value === withBackups['archive_timeout']);
  const isEdit = ({ setting, to }: Cause) =>
    to !== undefined && setting !== 'reportReplicas' && isSetting(setting.split('.')[0] ?? '');
  const traced = [...nodes.flatMap(({ causes }) => causes), ...reloads].filter(isEdit);
  const voters = deployedVoters(changes);
  const reporting = [
    deployed.filter((id) => !voters.includes(id)),
    declared.filter((id) => nodes.some((node) => node.id === id && node.reportReplica === true)),
  ].map(orUnset);
  return [
    ...(plan.resources.has('docker_network.network')
      ? differences(deployed.length, declared.length, ['nodes'])
      : machineEdits(plan, changes, cluster)),
    ...differences(reporting[0], reporting[1], ['reportReplicas']),
    ...traced.filter((cause) => !comesWithBackups(cause)).map(({ from = unset, ...cause }) => ({ ...cause, from })),
  ];
}

/** Another address or port of a machine fails the plan. */
function machineEdits({ resources }: TerraformPlan, { nodes }: Known, cluster: HookCluster | undefined): Cause[] {
  const hosts = hostsOf(cluster?.machines ?? []);
  const version = resources.get(hookAddress('version'))?.before;
  const zones = textOf(triggersOf(version)['zones'], (text) => text.split(' ').map((zone) => zone.split('=')));
  return nodes.flatMap(({ id, action }) => {
    const [host, path] = [hosts[id], ['hosts', String(id)]];
    if (host === undefined || action === 'added') return differences(undefined, host, path);
    if (action === 'removed') return differences({}, { state: host.state }, path);
    const ssh = triggersOf(resources.get(hookAddress('trial', id))?.before)['ssh'] ?? host.ssh;
    const zone = version === undefined ? host.zone : zones?.find(([, ids]) => ids?.includes(String(id)))?.[0];
    return differences({ ssh, zone }, { ssh: host.ssh, zone: host.zone }, path);
  });
}

/** Of some settings the state has a hash, which tells at least that they stay. */
function unrecordedIn(plan: TerraformPlan, cluster: HookCluster | undefined): Cause[] {
  const differs = (hook: HookName, trigger: string) => {
    const { before, after } = plan.resources.get(hookAddress(hook)) ?? {};
    return field(before, trigger, 'triggers_replace') !== field(after, trigger, 'triggers_replace');
  };
  const { tls, machines } = cluster ?? {};
  const showsAddress = machines === undefined || companionSettings(plan)[0]['bindAddress'] !== undefined;
  const hashed: Key[] = showsAddress ? ['standbyOf'] : ['standbyOf', 'bindAddress'];
  const keys: Key[] = [
    ...(differs('version', 'declaration') ? hashed : []),
    ...(['subnet', 'maxUpgradePause', 'upgradeWithoutBackup', 'shrinkBelowMajority'] as const),
  ];
  const declared = (setting: string, value: unknown, usual?: unknown) =>
    value === undefined || value === usual ? { setting } : { setting, to: shown(setting, value) };
  return [
    ...keys.map((key) => declared(key, (cluster as Values | undefined)?.[key], defaultOf(key))),
    ...(tls?.files === undefined ? [] : [{ setting: 'tls.names' }, { setting: 'tls.key' }]),
    ...(cluster && tls !== undefined && tls.files === undefined && differs('join', 'tls')
      ? [declared('tls.names', orUnset(furtherNames(tls, cluster)))]
      : []),
  ];
}

/** The inverse of catalogOf(). */
function catalogSettings(catalog: Catalog | undefined): Values {
  const { roles = [], databases = [], drop = [], allowFrom } = catalog ?? {};
  return {
    roles: Object.fromEntries(roles.map((role) => [role.name, secondLogin(role, roles) ?? roleSettings(role)])),
    databases: Object.fromEntries(
      databases.map(({ name, extensions, ...rest }) => [name, { ...rest, extensions: orUnset(extensions) }]),
    ),
    dropDatabases: orUnset(drop),
    allowFrom,
  };
}

/** Without the fields that have their defaults. */
function roleSettings(role: DeclaredRole): Values {
  const usual: Values = catalogOf({ roles: { [role.name]: {} } })?.roles[0] ?? {};
  const given = Object.entries(role).filter(([name, value]) => !isDeepStrictEqual(value, usual[name]));
  return { ...Object.fromEntries(given), settings: Object.fromEntries(role.settings) };
}

/** Undefined unless `loginFor` gives exactly this role. */
function secondLogin(role: DeclaredRole, all: Catalog['roles']): Values | undefined {
  const first = all.find(({ name }) => name === role.memberOf[0]);
  if (first === undefined) return undefined;
  const given = { loginFor: first.name, ...(!role.login && { login: false }) };
  const made = catalogOf({ roles: { [first.name]: roleSettings(first), [role.name]: given } })?.roles ?? [];
  return made.some((one) => isDeepStrictEqual(one, role)) ? { ...given, settings: {} } : undefined;
}

/** Objects are compared field by field, if both sides have them. */
function differences(before: unknown, after: unknown, path: readonly string[] = []): Cause[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (!isObject(before) || !isObject(after)) {
    const name = path.at(-1) ?? '';
    return [{ setting: path.join('.'), from: shown(name, before), to: shown(name, after) }];
  }
  const [from, to] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  return [...new Set([...from.keys(), ...to.keys()])].flatMap((name) =>
    differences(from.get(name), to.get(name), [...path, name]),
  );
}

/** Each text is redacted by itself, because the escapes of JSON would hide where a password ends. */
function shown(name: string, value: unknown): string {
  if (value === undefined) return unset;
  if (typeof value === 'string') return shownValue(name, value);
  return JSON.stringify(value, (key, inner: unknown) => {
    if (key === 'settings' && isDeepStrictEqual(inner, {})) return undefined;
    return typeof inner === 'string' ? shownValue(key, inner) : inner;
  });
}

function triggersOf(side: Attributes | undefined): Values {
  const triggers = side?.['triggers_replace'];
  return isObject(triggers) ? triggers : {};
}

function textOf<T>(trigger: unknown, read: (text: string) => T): T | undefined {
  return typeof trigger === 'string' ? read(trigger) : undefined;
}

function orUnset<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}
