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
import { orUndefined, UserError } from '../lib/errors.js';
import type { DockerOutcome } from './docker-errors.js';
import { answeringObjects, type ClusterObjects, type Docker } from './docker.js';
import { recordFile } from './image/paths.js';
import { configured, marks, type Mark } from './image/volume-reading.js';
import { attempt, changeVolume, readRunning, readVolume, serverVolumes, type ServerVolume } from './server-volumes.js';

/** Milliseconds for the servers beyond a majority. One may have a newer copy, from a write that has failed. */
const grace = 2_000;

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

type Holdings = ServerVolume &
  (
    | { readonly copies: readonly Copy[]; readonly isConfigured: boolean; readonly marks: readonly Mark[] }
    | Pick<DockerOutcome, 'problem' | 'failure'>
  );

/** No majority of the servers could be read or written. */
export class RecordsUnansweredError extends UserError {}

/** Undefined if `work` finds no majority. For callers that have to go on without one. */
export async function ifMajority<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof RecordsUnansweredError) return undefined;
    throw error;
  }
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

export interface RecordReading {
  /** @default - the engines are asked */
  readonly objects?: ClusterObjects | undefined;
  /** Start no temporary container, so that a stopped server gives no answer. @default false */
  readonly onlyRunning?: boolean;
}

/** Reads all records with one command a server. @throws RecordsUnansweredError; UnreachableError */
export async function readServerRecords(
  prefix: string,
  docker: Docker,
  options: RecordReading = {},
): Promise<ServerRecords> {
  const { servers, silent } = await survey(prefix, docker, 'majority', options);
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
  await write(await survey(prefix, docker, 'all'), kind, value, docker);
}

/** writeServerRecord() for a value that depends on the present one, which it reads at no further cost. */
export async function updateServerRecord<T>(
  prefix: string,
  docker: Docker,
  kind: RecordKind<T>,
  update: (before: T | undefined) => Promise<T>,
): Promise<void> {
  const found = await survey(prefix, docker, 'all');
  await write(found, kind, await update(valueOf(kind, newestCopies(found.servers))), docker);
}

/** Gives new and returned servers the newest copies. @throws RecordsUnansweredError */
export async function spreadServerRecords(prefix: string, docker: Docker): Promise<void> {
  const found = await survey(prefix, docker, 'all');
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
}

async function survey(
  prefix: string,
  docker: Docker,
  wanted: 'majority' | 'all',
  options: RecordReading = {},
): Promise<Survey> {
  const objects = options.objects ?? (await answeringObjects(prefix, docker));
  const machines = withoutLost(objects.machines);
  const silent = machines.flatMap(({ problem }) => problem ?? []);
  const volumes = serverVolumes(prefix, objects);
  // a machine without a volume may have lost one that was in a majority
  const needed = majority(Math.max(volumes.length + silent.length, machines.length));
  const quick = await readQuickly(volumes, docker, wanted === 'majority' ? needed : volumes.length);
  const servers =
    options.onlyRunning === true || (wanted === 'majority' && quick.filter(hasCopies).length >= needed)
      ? quick
      : await Promise.all(quick.map(async (one) => (hasRun(one) ? one : read(one, docker, 'volume'))));
  const found = { prefix, servers, silent };
  const problems = servers.flatMap(problemOf);
  // the servers of a release have no records, and theirs is an answer too
  const counting = servers.filter(servers.some(hasCopies) ? hasCopies : (one) => 'copies' in one && one.isConfigured);
  if (problems.length + silent.length === 0 || counting.length >= needed) return found;
  const blank = servers.filter((one) => 'copies' in one && !counting.includes(one));
  throw unanswered(found, [...problems, ...blank.map(({ volume }) => `volume ${volume} has none yet`)], 'read');
}

/** Once `enough` servers have given their copies, one that hangs is not waited for. */
async function readQuickly(volumes: readonly ServerVolume[], docker: Docker, enough: number): Promise<Holdings[]> {
  const rest = new AbortController();
  let answers = 0;
  return Promise.all(
    volumes.map(async (one) => {
      const holdings = await read(one, docker, 'running', rest.signal);
      if (hasCopies(holdings) && ++answers === enough)
        setTimeout(() => {
          rest.abort();
        }, grace).unref();
      return holdings;
    }),
  );
}

async function read(
  { id, volume, container, images }: ServerVolume,
  docker: Docker,
  where: 'running' | 'volume',
  end?: AbortSignal,
): Promise<Holdings> {
  // its container has failed already, and one that hangs is not waited for again
  const server = { id, volume, container: where === 'running' ? container : undefined, images };
  const outcome = await attempt(
    where === 'running' ? readRunning(server, 'records', docker, end) : readVolume(server, 'records', docker),
  );
  if (!outcome.ok) return { ...server, problem: outcome.problem, ...(outcome.failure && { failure: outcome.failure }) };
  const lines = outcome.stdout.split('\n');
  const own = marks.filter((mark) => lines.includes(mark));
  return { ...server, copies: lines.flatMap(parseCopy), isConfigured: lines.includes(configured), marks: own };
}

/** A damaged copy counts as missing, so that the next write or spread replaces it. */
function parseCopy(line: string): Copy[] {
  return orUndefined(() => [copy.parse(JSON.parse(line))]) ?? [];
}

async function distribute(found: Survey, copies: readonly Copy[], docker: Docker): Promise<void> {
  const send = async (server: Holdings, one: Copy) => {
    const input = JSON.stringify(one);
    if (copiesOf(server).some((own) => JSON.stringify(own) === input)) return [];
    const args = ['-c', writing, 'sh', recordFile(one.name), String(Buffer.byteLength(input))];
    const { ok, problem } = await attempt(changeVolume(server, args, docker, input));
    return ok ? [] : problemOf({ ...server, problem });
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

/** A command that has failed by itself would fare no better in another container. */
function hasRun(server: Holdings): boolean {
  return 'copies' in server || server.failure === undefined;
}

function hasCopies(server: Holdings): boolean {
  return copiesOf(server).length > 0;
}

function problemOf(server: Holdings): string[] {
  return 'problem' in server ? [`volume ${server.volume}: ${server.problem}`] : [];
}
