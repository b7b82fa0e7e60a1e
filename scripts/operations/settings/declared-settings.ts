/** Compares the declared settings of PostgreSQL with those of a running server. Pure. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import {
  limitChanges,
  parseConfLines,
  restartSettingsIn,
  standbyLimits,
  withBackups,
} from '../../../cluster/settings/postgres.js';
import type { ServerFacts } from '../../access/server-facts.js';
import { someOf } from '../../preflight/findings.js';

export type Declared = Pick<HookCluster, 'reloadable' | 'limits' | 'backup'> & {
  readonly server: Pick<HookCluster['server'], 'environment'>;
};

type Entry = ServerFacts['files'][number];

const isAlterSystem = (file: string) => file.endsWith('/postgresql.auto.conf');
const isReloadable = (file: string) => file.endsWith('/cluster/settings.conf');

/** Their values are looked up in the session's database, and may exist in others only. */
const namingObjects = ['default_text_search_config', 'default_table_access_method'];

export function declaredSettings({ server, reloadable }: Declared): Record<string, string> {
  return { ...restartSettingsIn(server.environment), ...parseConfLines(reloadable) };
}

/** How the server's limits have to change to be the declared ones (R20). */
export function limitChangesOf({ running }: ServerFacts, { limits }: Declared): ReturnType<typeof limitChanges> {
  return limitChanges(standbyLimits.map((name) => ({ name, from: running[name]?.setting, to: limits[name] })));
}

/** A server does not start with fewer slots than it has prepared transactions, and falls back to the old limit. */
export function preparedProblem(facts: ServerFacts, cluster: Declared): string | undefined {
  const limit = limitChangesOf(facts, cluster).lowered.find(({ name }) => name === 'max_prepared_transactions');
  if (limit === undefined || facts.prepared.length <= limit.to) return undefined;
  return (
    `cannot lower max_prepared_transactions from ${limit.from} to ${limit.to} while it has prepared transactions ` +
    `(${someOf(facts.prepared)}); end them with COMMIT PREPARED or ROLLBACK PREPARED, or keep the limit`
  );
}

/** Names no values, which may be secrets. */
export function overrideProblem(facts: ServerFacts, cluster: Declared): string | undefined {
  const names = Object.entries(declaredSettings(cluster))
    // the cluster's own default is no declaration
    .filter(([name, value]) => cluster.backup === undefined || withBackups[name] !== value)
    .filter(([name, value]) => {
      const entry = lastEntry(facts, name);
      const unit = facts.running[name]?.unit ?? '';
      return entry !== undefined && isAlterSystem(entry.file) && !isSameValue(entry.value, value, unit);
    })
    .map(([name]) => name);
  if (names.length === 0) return undefined;
  const resets = names.map((name) => `ALTER SYSTEM RESET ${name}`).join('; ');
  return `overrides the declared ${names.join(', ')} by ALTER SYSTEM; run "${resets}" there, or declare that value`;
}

/** Why the server's files, just reloaded, do not give it the declared settings, even after a restart. */
export function fileProblem(facts: ServerFacts, cluster: Declared): string | undefined {
  const { raised } = limitChangesOf(facts, cluster);
  const absent = [...raised.map(({ name }) => name), ...unsent(facts, cluster)];
  if (absent.length > 0) return `has not got the declared ${absent.join(', ')}`;
  const pending = pendingSettings(facts, cluster);
  const failed = Object.keys(declaredSettings(cluster)).flatMap((name) => {
    const entry = lastEntry(facts, name);
    const isExplained = pending.includes(name) || namingObjects.includes(name) || isFixed(facts.running[name]?.source);
    return entry === undefined || entry.applied || isExplained ? [] : [entry];
  });
  if (failed.length === 0) return undefined;
  // an error in any line keeps all of them from being applied
  const cause = [...failed, ...facts.files].find(({ error }) => error !== '');
  const why = cause === undefined ? '' : ` (${cause.name === '' ? cause.file : cause.name}: ${cause.error})`;
  return `has not applied ${someOf(failed.map(({ name }) => name))}${why}; see pg_file_settings there`;
}

/** The settings that were declared or withdrawn, and that the server takes only when it is restarted. */
export function pendingSettings(facts: ServerFacts, cluster: Declared): string[] {
  const declared = declaredSettings(cluster);
  const pending = Object.entries(facts.running).filter(
    ([name, { pending, source, file }]) => pending && !isFixed(source) && (name in declared || isReloadable(file)),
  );
  return [...limitChangesOf(facts, cluster).lowered.map(({ name }) => name), ...pending.map(([name]) => name)];
}

/** What pendingSettings() will be once the server has been sent the declared settings. */
export function settingsToRestartFor(facts: ServerFacts, cluster: Declared): string[] {
  const declared = parseConfLines(cluster.reloadable);
  const changed = Object.entries(facts.running).filter(([name, { context, setting, unit, file }]) => {
    const value = declared[name];
    return context === 'postmaster' && (value === undefined ? isReloadable(file) : !isSameValue(value, setting, unit));
  });
  const pending = pendingSettings(facts, cluster).filter((name) => !(name in declared));
  return [...new Set([...pending, ...changed.map(([name]) => name)])];
}

function unsent({ files }: ServerFacts, { reloadable }: Declared): string[] {
  const sent = files.filter(({ file }) => isReloadable(file));
  return Object.entries(parseConfLines(reloadable))
    .filter(([name, value]) => !sent.some((entry) => entry.name === name && entry.value === value))
    .map(([name]) => name);
}

function lastEntry({ files }: ServerFacts, name: string): Entry | undefined {
  return files.findLast((entry) => entry.name === name);
}

/** No file changes a setting from these sources, though PostgreSQL calls it pending if the file has another value. */
function isFixed(source: string | undefined): boolean {
  return source === 'command line' || source === 'override';
}

const factors: Readonly<Record<string, number>> = {
  ...{ B: 1, kB: 1024, MB: 1024 ** 2, GB: 1024 ** 3, TB: 1024 ** 4 },
  ...{ us: 1, ms: 1e3, s: 1e6, min: 6e7, h: 36e8, d: 864e8 },
};

/** Whether two spellings mean the same, such as 8MB and 8192, or on and true. @param unit that of pg_settings */
function isSameValue(one: string, other: string, unit: string): boolean {
  const meaning = (value: string) => {
    if (/^(on|true|yes)$/i.test(value)) return 1;
    if (/^(off|false|no)$/i.test(value)) return 0;
    const [, amount, given] = /^ *(-?[\d.]+) *([a-zA-Z]+)? *$/.exec(value) ?? [];
    const [, blocks = '1', base = ''] = /^(\d+)?(.*)$/.exec(unit) ?? [];
    const factor = given === undefined ? Number(blocks) * (factors[base] ?? 1) : factors[given];
    return amount === undefined || factor === undefined ? value : Number(amount) * factor;
  };
  return one === other || meaning(one) === meaning(other);
}
