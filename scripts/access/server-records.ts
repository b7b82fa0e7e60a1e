/**
 * Records that live with the servers, so that every checkout sees the same. Each is one line of JSON in
 * `cluster/records/<name>.json` of every volume, and the copy with the highest revision counts. A write needs a majority
 * of the servers and so does a read, since any two majorities have a server in common.
 *
 * Only a shell is needed, so this works with the images of all releases. Writers hold the cluster's lock.
 */
import * as z from 'zod';
import { majority } from '../../cluster/quorum.js';
import { UserError } from '../lib/errors.js';
import { answeringObjects, type Docker } from './docker.js';
import { volumeDirectory } from './server-facts.js';
import { inContainer, inVolume, noImage, serverVolumes, type ServerVolume } from './server-volumes.js';

/** Outside the data directory, so that a clone or a rewind keeps it. */
const directory = `${volumeDirectory}/cluster/records`;

const reading = 'for file in "$1"/*.json; do ! test -e "$file" || { cat "$file" && echo; } || exit; done';
// the size tells a whole input from one that ended because the connection did
const writing =
  'umask 077 && mkdir -p "${1%/*}" && new="$1.$$" && cat >"$new" && test "$(wc -c <"$new")" -eq "$2" && ' +
  'sync "$new" && mv "$new" "$1" && sync "${1%/*}" "${1%/*/*}"';

export interface RecordKind<T> {
  /** Lower-case letters and hyphens. */
  readonly name: string;
  readonly schema: z.ZodType<T>;
}

const copy = z.object({ name: z.string().regex(/^[a-z-]+$/), revision: z.int(), value: z.unknown() });

type Copy = z.infer<typeof copy>;

type Holdings = ServerVolume & ({ readonly copies: readonly Copy[] } | { readonly problem: string });

/** No majority of the servers could be read or written. */
export class RecordsUnansweredError extends UserError {}

export interface ServerRecords {
  /** False if the cluster has no volume at all. */
  readonly hasServers: boolean;
  /** Undefined if no server has it. @throws UserError when it is not of this kind's form */
  get<T>(kind: RecordKind<T>): T | undefined;
}

/** Reads all records with one command a server. @throws RecordsUnansweredError; UnreachableError */
export async function readServerRecords(prefix: string, docker: Docker): Promise<ServerRecords> {
  const { servers } = await survey(prefix, docker, 'majority');
  const newest = newestCopies(servers);
  return {
    hasServers: servers.length > 0,
    get: ({ name, schema }) => {
      if (!newest.has(name)) return undefined;
      // zod's message is not shown: it can quote a secret
      const parsed = schema.safeParse(newest.get(name)?.value);
      if (parsed.success) return parsed.data;
      throw new UserError(
        `${pathOf(name)} of the servers is not of this version; use the version that the status names`,
      );
    },
  };
}

/**
 * Writes `value` to all servers that can be reached, and sends nothing to one that has it.
 *
 * @throws RecordsUnansweredError if no majority has it afterwards; it may still be the newest copy then
 */
export async function writeServerRecord<T>(
  prefix: string,
  docker: Docker,
  { name, schema }: RecordKind<T>,
  value: T,
): Promise<void> {
  const found = await survey(prefix, docker, 'all');
  const before = newestCopies(found.servers).get(name);
  const checked = schema.parse(value);
  // the clock orders two writes of which the second could not see the failed first
  const revision = Math.max((before?.revision ?? 0) + 1, Date.now());
  const isSame = before !== undefined && JSON.stringify(before.value) === JSON.stringify(checked);
  await distribute(found, isSame ? before : { name, revision, value: checked }, docker);
}

/** Gives new and returned servers the newest copies. @throws RecordsUnansweredError */
export async function spreadServerRecords(prefix: string, docker: Docker): Promise<void> {
  const found = await survey(prefix, docker, 'all');
  for (const newest of newestCopies(found.servers).values()) await distribute(found, newest, docker);
}

interface Survey {
  readonly prefix: string;
  readonly servers: readonly Holdings[];
  /** Why machines gave no answer. Each may have a server. */
  readonly silent: readonly string[];
}

async function survey(prefix: string, docker: Docker, wanted: 'majority' | 'all'): Promise<Survey> {
  const objects = await answeringObjects(prefix, docker);
  const silent = (objects.machines ?? []).flatMap(({ state, problem }) => (state === 'lost' ? [] : (problem ?? [])));
  const quick = await Promise.all(serverVolumes(prefix, objects).map(async (one) => read(one, docker, 'running')));
  const needed = majority(quick.length + silent.length);
  // volumes that are all empty are no proof while another may have a copy
  const isEnough = wanted === 'majority' && quick.filter((one) => copiesOf(one).length > 0).length >= needed;
  const servers = isEnough
    ? quick
    : await Promise.all(quick.map(async (one) => ('copies' in one ? one : read(one, docker, 'volume'))));
  const found = { prefix, servers, silent };
  if (servers.length + silent.length > 0) expectMajority(found, servers.flatMap(problemOf), 'read');
  return found;
}

async function read({ id, volume, container, images }: ServerVolume, docker: Docker, where: 'running' | 'volume') {
  const server = { id, volume, container, images };
  const args = ['-c', reading, 'sh', directory];
  const outcome = await (where === 'running'
    ? inContainer(server, args, docker)
    : inVolume(server, args, 'ro', docker));
  if (outcome?.ok !== true) return { ...server, problem: outcome?.problem ?? noImage };
  return { ...server, copies: outcome.stdout.split('\n').flatMap(parseCopy) };
}

/** A damaged copy counts as missing, so that the next write or spread replaces it. */
function parseCopy(line: string): Copy[] {
  try {
    return [copy.parse(JSON.parse(line))];
  } catch {
    return [];
  }
}

async function distribute(found: Survey, newest: Copy, docker: Docker): Promise<void> {
  const input = JSON.stringify(newest);
  const args = ['-c', writing, 'sh', pathOf(newest.name), String(Buffer.byteLength(input))];
  const problems = await Promise.all(
    found.servers.map(async (server) => {
      if ('problem' in server) return problemOf(server);
      if (server.copies.some(({ name, revision }) => name === newest.name && revision === newest.revision)) return [];
      const outcome = await inVolume(server, args, 'rw', docker, input);
      return outcome?.ok === true ? [] : problemOf({ ...server, problem: outcome?.problem ?? noImage });
    }),
  );
  expectMajority(found, problems.flat(), 'written');
}

function expectMajority({ prefix, servers, silent }: Survey, problems: readonly string[], verb: string): void {
  if (servers.length - problems.length >= majority(servers.length + silent.length)) return;
  const causes = [...silent, ...problems].join('; ') || 'it has no server';
  throw new RecordsUnansweredError(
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

function problemOf(server: Holdings): string[] {
  return 'problem' in server ? [`volume ${server.volume}: ${server.problem}`] : [];
}

function pathOf(name: string): string {
  return `${directory}/${name}.json`;
}
