/**
 * Records that live with the servers, so that every checkout sees the same. Each is one line of JSON in
 * `cluster/records/<name>.json` of every volume, and the copy with the highest revision counts. A write needs a majority
 * of the servers and so does a read, since any two majorities have a server in common. A new or emptied volume was in no
 * majority, so it counts for a read only once a write has given it all records.
 *
 * Only a shell is needed, so this works with the images of all releases. Writers hold the cluster's lock.
 */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { withoutLost } from '../../cluster/hosts.js';
import { majority } from '../../cluster/quorum.js';
import { orUndefined, unless, UserError } from '../lib/errors.js';
import type { Docker } from './docker.js';
import { recordFile } from './image/paths.js';
import { configured, marks, type Mark } from './image/volume-reading.js';
import { observe, type Observation, type ObservedServer, type ObserveOptions } from './observation.js';
import { changeVolume, noImage, orUnanswered, type ServerVolume } from './server-volumes.js';

// the size tells a whole input from one that ended because the connection did
const writing =
  'umask 077 && mkdir -p "${1%/*}" && new="$1.$$" && cat >"$new" && test "$(wc -c <"$new")" -eq "$2" && ' +
  'sync "$new" && mv "$new" "$1" && sync "${1%/*}" "${1%/*/*}" || { rm -f "$new"; echo "$1 was not written" >&2; exit 1; }';

export interface RecordKind<T> {
  /** Lower-case letters and hyphens. */
  readonly name: string;
  readonly schema: z.ZodType<T>;
}

const copy = z.object({ name: z.string().regex(/^[a-z-]+$/), revision: z.int(), value: z.unknown() });

type Copy = z.infer<typeof copy>;

type Holdings = ServerVolume & { readonly hasAnswered: boolean } & (
    | { readonly copies: readonly Copy[]; readonly isConfigured: boolean; readonly marks: readonly Mark[] }
    | { readonly problem: string }
  );

/** No majority of the servers could be read or written. */
export class RecordsUnansweredError extends UserError {}

/** Undefined if `work` finds no majority. For callers that have to go on without one. */
export async function ifMajority<T>(work: Promise<T>): Promise<T | undefined> {
  return unless(RecordsUnansweredError, work);
}

export interface ServerRecords {
  /** False if the cluster has no volume at all. */
  readonly hasServers: boolean;
  /** Undefined if no server has it. @throws UserError when it is not of this kind's form */
  get<T>(kind: RecordKind<T>): T | undefined;
  /** Empty also for a server that was not read. */
  marksOf(id: number): readonly Mark[];
  /** The voters that have this mark, if they are a majority. */
  majorityWith(mark: Mark): readonly number[] | undefined;
}

export type RecordReading = Pick<ObserveOptions, 'objects' | 'onlyRunning'>;

/** Observes only the records, and waits little for the servers beyond a majority. @throws UnreachableError */
export async function observeRecords(
  prefix: string,
  docker: Docker,
  options: RecordReading = {},
): Promise<Observation<'records'>> {
  return observe(prefix, docker, { ...options, parts: ['records'], isEnough: hasMajorityOfRecords });
}

/** recordsIn() for a caller without an observation. @throws RecordsUnansweredError; UnreachableError */
export async function readServerRecords(
  prefix: string,
  docker: Docker,
  options: RecordReading = {},
): Promise<ServerRecords> {
  return recordsIn(await observeRecords(prefix, docker, options));
}

/** For `isEnough` of observe(). */
export function hasMajorityOfRecords(seen: Observation<'records'>): boolean {
  const { servers, needed } = surveyOf(seen);
  return servers.filter(hasCopies).length >= needed;
}

/** recordsIn(), or undefined without a majority. */
export function recordsIfKnown(seen: Observation<'records'>): ServerRecords | undefined {
  return whyUnread(surveyOf(seen)) === undefined ? recordsIn(seen) : undefined;
}

/** Pure. @throws RecordsUnansweredError */
export function recordsIn(seen: Observation<'records'>): ServerRecords {
  return recordsOf(readable(seen));
}

function recordsOf({ servers, silent }: Survey): ServerRecords {
  const voters = servers.filter(({ container }) => container?.reportReplica !== true);
  const newest = newestCopies(servers);
  return {
    hasServers: servers.length > 0,
    get: (kind) => valueOf(kind, newest),
    marksOf: (id) => servers.flatMap((one) => (one.id === id && 'marks' in one ? one.marks : [])),
    majorityWith: (mark) => {
      const ids = voters.flatMap((one) => ('marks' in one && one.marks.includes(mark) ? one.id : []));
      return ids.length >= majority(voters.length + silent.length) ? ids : undefined;
    },
  };
}

/**
 * Whether writeServerRecord() would send nothing and succeed: every server that has answered has `value`, and the newest
 * copy of each other record. Pure. A write never builds on an observation, which may be old, and reads the records again.
 */
export function isRecorded<T>(seen: Observation<'records'>, { name, schema }: RecordKind<T>, value: T): boolean {
  const found = surveyOf(seen);
  const newest = newestCopies(found.servers);
  const answering = found.servers.filter((one) => 'copies' in one);
  return (
    whyUnread(found) === undefined &&
    answering.length >= majority(found.servers.length + found.silent.length) &&
    JSON.stringify(newest.get(name)?.value) === JSON.stringify(schema.parse(value)) &&
    answering.every((server) => [...newest.values()].every((one) => holds(server, one)))
  );
}

/**
 * Writes `value` to all servers that can be reached, and sends nothing to one that has it. Spreads the other records too.
 *
 * @throws RecordsUnansweredError if no majority has it afterwards; it may still be the newest copy then
 */
export async function writeServerRecord<T>(
  prefix: string,
  docker: Docker,
  kind: RecordKind<T>,
  value: T,
): Promise<void> {
  await write(await survey(prefix, docker), kind, value, docker);
}

/** writeServerRecord() for a value that depends on the present one, which it reads at no further cost. */
export async function updateServerRecord<T>(
  prefix: string,
  docker: Docker,
  kind: RecordKind<T>,
  update: (before: T | undefined) => Promise<T>,
): Promise<void> {
  await changeServerRecords(prefix, docker, async (records, store) => store(kind, await update(records.get(kind))));
}

export type WriteRecord = <T>(kind: RecordKind<T>, value: T) => Promise<void>;

/** Reads the records from all servers, for `change` to decide what it writes. @throws RecordsUnansweredError */
export async function changeServerRecords(
  prefix: string,
  docker: Docker,
  change: (records: ServerRecords, write: WriteRecord) => Promise<void>,
): Promise<void> {
  const found = await survey(prefix, docker);
  // a write spreads all records, so a second one on the same reading would take the first back
  let writes = 0;
  await change(recordsOf(found), async (kind, value) =>
    write(writes++ === 0 ? found : await survey(prefix, docker), kind, value, docker),
  );
}

/** Gives new and returned servers the newest copies. @throws RecordsUnansweredError */
export async function spreadServerRecords(prefix: string, docker: Docker): Promise<void> {
  const found = await survey(prefix, docker);
  const newest = newestCopies(found.servers);
  if (newest.size > 0) await distribute(found, [...newest.values()], docker);
}

function valueOf<T>({ name, schema }: RecordKind<T>, newest: ReadonlyMap<string, Copy>): T | undefined {
  if (!newest.has(name)) return undefined;
  // zod's message is not shown: it can quote a secret
  const parsed = schema.safeParse(newest.get(name)?.value);
  if (parsed.success) return parsed.data;
  throw new UserError(
    `${recordFile(name)} on the servers has a format that this version of pgraft-cluster cannot read; ${commandName('status')} shows the cluster's version: install that version of pgraft-cluster, then run this again`,
  );
}

async function write<T>(found: Survey, { name, schema }: RecordKind<T>, given: T, docker: Docker): Promise<void> {
  const newest = newestCopies(found.servers);
  const [before, value] = [newest.get(name), schema.parse(given)];
  // the clock orders two writes of which the second could not see the failed first
  const revision = Math.max((before?.revision ?? 0) + 1, Date.now());
  if (JSON.stringify(before?.value) !== JSON.stringify(value)) newest.set(name, { name, revision, value });
  await distribute(found, [...newest.values()], docker);
}

interface Survey {
  readonly prefix: string;
  readonly servers: readonly Holdings[];
  /** Why machines gave no answer. Each may have a server. */
  readonly silent: readonly string[];
  /** How many servers are a majority for a read. */
  readonly needed: number;
}

/** The base of a write, from all servers. @throws RecordsUnansweredError */
async function survey(prefix: string, docker: Docker): Promise<Survey> {
  return readable(await observe(prefix, docker, { parts: ['records'] }));
}

function surveyOf({ prefix, objects, servers }: Observation<'records'>): Survey {
  const machines = withoutLost(objects.machines);
  const silent = machines.flatMap(({ problem }) => problem ?? []);
  // a machine without a volume may have lost one that was in a majority
  const needed = majority(Math.max(servers.length + silent.length, machines.length));
  return { prefix, servers: servers.map(holdingsOf), silent, needed };
}

function readable(seen: Observation<'records'>): Survey {
  const found = surveyOf(seen);
  const problems = whyUnread(found);
  if (problems !== undefined) throw unanswered(found, problems, 'read');
  return found;
}

/** Undefined if the records are known. */
function whyUnread({ servers, silent, needed }: Survey): string[] | undefined {
  const problems = servers.flatMap(problemOf);
  // the servers of a release have no records, and theirs is an answer too
  const counting = servers.filter(servers.some(hasCopies) ? hasCopies : (one) => 'copies' in one && one.isConfigured);
  if (problems.length + silent.length === 0 || counting.length >= needed) return undefined;
  const blank = servers.filter((one) => 'copies' in one && !counting.includes(one));
  return [...problems, ...blank.map(({ volume }) => `volume ${volume} has none yet`)];
}

function holdingsOf({ fromContainer, fromVolume: { records }, ...listed }: ObservedServer<'records'>): Holdings {
  const server = { ...listed, hasAnswered: fromContainer.records.known };
  if (!records.ok) return { ...server, problem: records.problem };
  const lines = records.stdout.split('\n');
  const own = marks.filter((mark) => lines.includes(mark));
  return { ...server, copies: lines.flatMap(parseCopy), isConfigured: lines.includes(configured), marks: own };
}

/** A damaged copy counts as missing, so that the next write or spread replaces it. */
function parseCopy(line: string): Copy[] {
  return orUndefined(() => [copy.parse(JSON.parse(line))]) ?? [];
}

async function distribute(found: Survey, copies: readonly Copy[], docker: Docker): Promise<void> {
  const send = async (server: Holdings, one: Copy) => {
    if (holds(server, one)) return [];
    const input = JSON.stringify(one);
    const args = ['-c', writing, 'sh', recordFile(one.name), String(Buffer.byteLength(input))];
    // a container that has hung is not waited for again
    const place = server.hasAnswered ? server : { ...server, container: undefined };
    const outcome = await orUnanswered(changeVolume(place, args, docker, input));
    return outcome?.ok === true ? [] : problemOf({ ...server, problem: outcome?.problem ?? noImage });
  };
  const fill = async (server: Holdings) =>
    'problem' in server
      ? problemOf(server)
      : (await Promise.all(copies.map(async (one) => send(server, one)))).flat().slice(0, 1);
  const { servers, silent } = found;
  const problems = (await Promise.all(servers.map(fill))).flat();
  if (servers.length - problems.length < majority(servers.length + silent.length))
    throw unanswered(found, problems, 'written');
}

function unanswered({ prefix, silent }: Survey, problems: readonly string[], verb: string): RecordsUnansweredError {
  const causes = [...silent, ...problems].join('; ') || 'it has no server';
  return new RecordsUnansweredError(
    `the records of cluster ${prefix} cannot be ${verb} on a majority of its servers (${causes}); fix that, then run this again`,
  );
}

function newestCopies(servers: readonly Holdings[]): Map<string, Copy> {
  const oldestFirst = servers.flatMap(copiesOf).sort((one, other) => one.revision - other.revision);
  return new Map(oldestFirst.map((one) => [one.name, one]));
}

function copiesOf(server: Holdings): readonly Copy[] {
  return 'copies' in server ? server.copies : [];
}

function holds(server: Holdings, one: Copy): boolean {
  return copiesOf(server).some((own) => JSON.stringify(own) === JSON.stringify(one));
}

function hasCopies(server: Holdings): boolean {
  return copiesOf(server).length > 0;
}

function problemOf(server: Holdings): string[] {
  return 'problem' in server ? [`volume ${server.volume}: ${server.problem}`] : [];
}
