/**
 * Keeps the list of archives, with their keys, on the servers. backups.json is its cache, and the functions of
 * state/archives.ts work on that: read it after pullArchives(), and change it inside changeArchives().
 */
import { isDeepStrictEqual } from 'node:util';
import {
  archiveList,
  archiveOf,
  archivesPath,
  readArchives,
  writeArchives,
  closeArchives,
  type Archive,
} from '../../state/archives.js';
import { writePrivateFile } from '../../lib/paths.js';
import { openReport, type Report } from '../../lib/report.js';
import { disputedArchives, mergeArchives } from '../../state/merge-archives.js';
import { runningServers, type Docker } from '../../access/docker.js';
import { answersIn, askEach, type ContainerAnswer, type Observation } from '../../access/observation.js';
import {
  isRecorded,
  readServerRecords,
  recordsIfKnown,
  RecordsUnansweredError,
  updateServerRecord,
} from '../../access/server-records.js';
import { caught } from '../../lib/errors.js';
import { saveFollowedKeys } from './followed-keys.js';

const record = { name: 'archives', schema: archiveList };
const deadline = 60_000;

export interface Servers {
  readonly prefix: string;
  readonly docker: Docker;
  /** Those to ask where their backups go. @default - all that run */
  readonly containers?: readonly string[];
}

interface Usage {
  /** One for each server that has backup settings. */
  readonly used: readonly Archive[];
  readonly isOff: boolean;
  /** The servers that gave no answer, and so may have an archive. */
  readonly silent: readonly string[];
}

/** Where the servers' backups go. Writes nothing. */
export async function askArchives({ prefix, docker, containers }: Servers): Promise<Usage> {
  const asked = containers ?? (await runningServers(prefix, docker));
  return usageOf(await askEach(docker, asked, 'backupSettings', { deadline }));
}

function usageOf(answers: readonly ContainerAnswer[]): Usage {
  return {
    used: answers.flatMap((one) => (one.ok ? (archiveOf(one.stdout) ?? []) : [])),
    isOff: answers.length > 0 && answers.every((one) => one.known && one.code === 'no-backups'),
    silent: answers.flatMap((one) => (!one.known && one.failure === 'unanswered' ? one.container : [])),
  };
}

/**
 * Brings backups.json and the keys of followed archives up to date, as far as the servers answer. It changes no server.
 *
 * @returns also why the record could not be read; older archives may be missing then
 */
export async function pullArchives(
  servers: Servers,
): Promise<Pick<Usage, 'silent'> & { readonly unanswered?: RecordsUnansweredError }> {
  const [usage, records] = await Promise.all([
    askArchives(servers),
    readServerRecords(servers.prefix, servers.docker).catch(caught(RecordsUnansweredError)),
  ]);
  const isRead = !(records instanceof RecordsUnansweredError);
  cache(servers.prefix, isRead ? records.get(record) : undefined, usage);
  if (isRead) saveFollowedKeys(servers.prefix, records);
  return { silent: usage.silent, ...(!isRead && { unanswered: records }) };
}

/**
 * The archive that the servers write to, or would if they ran. backups.json is not asked, and nothing is written.
 *
 * @throws RecordsUnansweredError if no running server names one, and no majority gives the record
 */
export async function findArchiveOfServers(servers: Servers): Promise<Archive | undefined> {
  const { used } = await askArchives(servers);
  if (used.length > 0) return used.toSorted((one, other) => one.name.localeCompare(other.name)).at(-1);
  const recorded = (await readServerRecords(servers.prefix, servers.docker)).get(record);
  return recorded?.findLast(({ closed }) => closed !== true);
}

/** pullArchives() before a destroy, which goes on whatever the servers answer. */
export async function saveArchives(servers: Servers, report: Report): Promise<void> {
  const { unanswered } = await pullArchives(servers);
  if (unanswered !== undefined)
    report.note(`warning: ${archivesPath(servers.prefix)} may lack keys of backups: ${unanswered.message}`);
}

/**
 * Brings backups.json up to date, lets `change` change it, and writes it to the servers. A key may be used once this has
 * returned. Call it only for a cluster that has data, and under its lock.
 *
 * @param change gets the servers that did not tell where their backups go
 * @param onUnanswered for a last resort, which goes on without a majority. @default - that is an error
 * @throws RecordsUnansweredError
 */
export async function changeArchives<T>(
  servers: Servers,
  change: (silent: readonly string[]) => T | Promise<T>,
  onUnanswered?: (error: RecordsUnansweredError) => void,
): Promise<T> {
  const { prefix, docker } = servers;
  const usage = await askArchives(servers);
  let changed: { readonly result: T } | undefined;
  const apply = async (recorded: readonly Archive[] | undefined) => {
    cache(prefix, recorded, usage);
    return { result: await change(usage.silent) };
  };
  const unanswered = await updateServerRecord(prefix, docker, record, async (recorded) => {
    changed = await apply(recorded);
    return [...readArchives(prefix)];
  }).catch(caught(RecordsUnansweredError));
  if (unanswered instanceof RecordsUnansweredError) {
    if (onUnanswered === undefined) throw unanswered;
    onUnanswered(unanswered);
  }
  return (changed ?? (await apply(undefined))).result;
}

/** Whether changeArchives() would write nothing by itself: backups.json and all servers agree. It only reads that file. */
export function areArchivesRecorded(
  seen: Observation<'records' | 'backupSettings'>,
  containers: readonly string[],
): boolean {
  const [usage, local] = [usageOf(answersIn(seen, 'backupSettings', containers)), readArchives(seen.prefix)];
  if (usage.silent.length > 0 || !isRecorded(seen, record, [...local])) return false;
  const known = { ...usage, recorded: recordsIfKnown(seen)?.get(record), local };
  return disputedArchives(known).length === 0 && isDeepStrictEqual(mergeArchives(known), local);
}

/** closeArchives() on the servers too. @throws as changeArchives() */
export async function closeRecordedArchives(servers: Servers): Promise<void> {
  await changeArchives(servers, () => {
    closeArchives(servers.prefix);
  });
}

function cache(prefix: string, recorded: readonly Archive[] | undefined, usage: Usage): void {
  const local = readArchives(prefix);
  const known = { ...usage, recorded, local };
  const disputed = disputedArchives(known).map(({ name }) => name);
  if (disputed.length > 0) {
    const aside = `${archivesPath(prefix)}.${Date.now()}`;
    writePrivateFile(aside, `${JSON.stringify(local, undefined, 2)}\n`);
    openReport(process.stderr).note(
      `warning: backups.json had another key for ${disputed.join(', ')} than the servers, whose key counts; that file is kept as ${aside}`,
    );
  }
  const merged = mergeArchives(known);
  if (!isDeepStrictEqual(merged, local)) writeArchives(prefix, merged);
}
