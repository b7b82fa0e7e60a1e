/** The files beside the archives in a backup store: sealed keys, which archive continues which, demotions and upgrades. */
import type { Archive } from '../../state/archives.js';
import { orUndefined, UserError } from '../../lib/errors.js';
import { lineageFile, type LineArchive } from '../../state/lineage.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { answeringEngines } from '../../access/engines.js';
import { answerOf, runIn, type Command } from '../../access/image/client.js';
import { storeScripts } from '../../access/image/store-scripts.js';
import { archiveLines, wayToStore } from './backup-settings.js';
import type { LocateOptions } from './locate-archive.js';

/** The store of an archive; no `s3` means the cluster's volume. */
export type Store = Pick<Archive, 's3'>;

type Reader = Pick<LocateOptions, 'end'> & { readonly server: () => Promise<{ readonly image: string }> };

/** The system identifiers before and after a major upgrade. */
export interface Upgrade {
  readonly from: string;
  readonly to: string;
}

export interface StoreContent {
  /** Those of the cluster that have WAL, or a record of what they continue. */
  readonly archives: readonly LineArchive[];
  /** The text of each sealed key, and its archive. */
  readonly sealed: readonly { readonly name: string; readonly text: string }[];
  /** For each archive whose cluster is demoted, the one that took over. */
  readonly demoted: ReadonlyMap<string, string>;
  readonly upgrades: readonly Upgrade[];
}

/** Needs no archive's key. @throws UserError; InterruptedError */
export type ReadStore = (store: Store) => Promise<StoreContent>;

const deadline = 120_000;
/** Milliseconds for Docker to start and remove a temporary container. */
const containerStart = 30_000;

/** Has a running server write `files`, by name, beside `archive`. @param limit milliseconds @throws UserError */
export async function putBeside(
  archive: Archive,
  files: ReadonlyMap<string, string>,
  { container, docker }: { readonly container: string; readonly docker: Docker },
  limit = deadline,
): Promise<void> {
  const lines = [...files].map(([name, text]) => `file ${name}=${Buffer.from(text).toString('base64')}`);
  const input = [...storeLines(archive), ...lines].join('\n');
  await runInServer(container, storeScripts.put(archive.name), { input, deadline: limit }, docker);
}

/** @returns its output @throws UserError */
async function runInServer(
  container: string,
  command: Command,
  options: { readonly input: string; readonly deadline: number },
  docker: Docker,
): Promise<string> {
  const { ok, stdout, cause, timedOut } = await runIn(docker, container, command, options);
  if (ok) return stdout;
  // that problem quotes the whole script
  if (timedOut === true)
    throw new UserError(`${container}: the backup store has not answered within ${options.deadline / 1000} s`);
  throw new UserError(`${container}: ${cause}`);
}

interface StoreRun {
  readonly prefix: string;
  readonly image: string;
  /** Its first engine runs the container. */
  readonly docker: Docker;
  readonly access: 'ro' | 'rw';
  /** Milliseconds. */
  readonly deadline: number;
}

/** A temporary container that asks the store ends by itself, because one that is left keeps a destroy from removing the network. */
export function withinLimit(command: readonly string[], limit: number) {
  const limited = `timeout "$0" "$@" || { ended=$?; [ $ended != 124 ] || echo "pgraft-node: the backup store has not answered within $0 s" >&2; exit $ended; }`;
  return { entrypoint: 'tini', command: ['--', 'sh', '-c', limited, String(limit / 1000), ...command] };
}

/** Runs one of storeScripts in a temporary container. @returns its output @throws UserError */
export async function runAtStore(
  { s3 }: Store,
  command: readonly string[],
  { image, deadline: limit, ...reach }: StoreRun,
): Promise<string> {
  const { engine, ...way } = await wayToStore({ name: '', encryption: '', s3 }, reach);
  const container = { ...way, image, ...withinLimit(command, limit) };
  const options = { input: storeLines({ s3 }).join('\n'), deadline: limit + containerStart };
  const { ok, stdout, cause } = answerOf(await engine.runContainer(container, options));
  if (ok) return stdout;
  throw new UserError(`${engine.machine === undefined ? '' : `on ${engine.name}, `}${cause}`);
}

/** For putBeside(): what tells a standby cluster that upgraded data continues its own. */
export function upgradeFile({ name }: Archive, { from, to }: Upgrade): Map<string, string> {
  return new Map([[`${name}.upgraded`, `${from} ${to}\n`]]);
}

/** For putBeside(): the mark that keeps a restore from reviving a demoted cluster. Without a target it is lifted. */
export function demotionFile({ name }: Archive, target: string | undefined): Map<string, string> {
  return new Map([[`${name}.demoted`, `${target ?? ''}\n`]]);
}

/** Has a running server read that mark. @returns the cluster that took over, if any @throws UserError */
export async function readDemotion(
  archive: Archive,
  { container, docker }: { readonly container: string; readonly docker: Docker },
): Promise<string | undefined> {
  const options = { input: storeLines(archive).join('\n'), deadline: 20_000 };
  return (await runInServer(container, storeScripts.demotion(archive.name), options, docker)).trim() || undefined;
}

export interface Asking {
  /** A running server, which reads the store. */
  readonly container: string;
  readonly docker: Docker;
  readonly deadline: number;
}

/** Has a running server read the store of `archive`. @throws UserError */
export async function listBeside(
  archive: Archive,
  prefix: string,
  { container, docker, deadline: limit }: Asking,
): Promise<StoreContent> {
  const options = { input: storeLines(archive).join('\n'), deadline: limit };
  return parseListing((await runInServer(container, storeScripts.listInServer(prefix), options, docker)).split('\n'));
}

/** Reads each store once. @param asker the cluster that reads. @default - that of the archives */
export function openStores(prefix: string, reader: Reader, asker = prefix): ReadStore {
  const contents = new Map<string, Promise<StoreContent>>();
  return async (store) => {
    const lines = storeLines(store);
    const content =
      contents.get(lines.join()) ??
      follow(storeScripts.list(prefix), lines, { ...store, prefix: asker }, reader).then(parseListing);
    contents.set(lines.join(), content);
    return content;
  };
}

/** In PostgreSQL's format; undefined if its newest WAL has none. @throws UserError; InterruptedError */
export async function readLastCommit(archive: Archive, prefix: string, reader: Reader): Promise<string | undefined> {
  const [time] = await follow(storeScripts.lastCommit, archiveLines(archive), { ...archive, prefix }, reader);
  return time === '' ? undefined : time;
}

function parseListing(lines: readonly string[]): StoreContent {
  const archives = new Map<string, LineArchive>();
  const sealed: StoreContent['sealed'][number][] = [];
  const demoted = new Map<string, string>();
  const upgrades: Upgrade[] = [];
  for (const [file = '', value = ''] of lines.map((line) => line.split(' '))) {
    const [name = ''] = file.split('.');
    const text = () => Buffer.from(value, 'base64').toString();
    if (file.endsWith('.age')) sealed.push({ name, text: text() });
    else if (file.endsWith('.demoted')) {
      if (text().trim() !== '') demoted.set(name, text().trim());
    } else if (file.endsWith('.upgraded')) {
      const [from = '', to = ''] = text().trim().split(' ');
      upgrades.push({ from, to });
    } else if (file.endsWith('.json')) archives.set(name, { ...archives.get(name), name, continues: linkIn(text()) });
    else if (value !== '')
      archives.set(name, { ...archives.get(name), name, lastSegment: /([0-9A-F]{24})-/.exec(value)?.[1] });
  }
  return { archives: [...archives.values()], sealed, demoted, upgrades };
}

/** A damaged record counts as a new line, so that the user chooses. */
function linkIn(text: string): LineArchive['continues'] {
  const link = orUndefined(() => lineageFile.parse(JSON.parse(text)));
  return link === undefined ? null : link.continues;
}

/** The options for the store itself, whose files pgBackRest does not encrypt. */
function storeLines({ s3 }: Store): string[] {
  return archiveLines({ name: '', encryption: '', s3 })
    .filter((line) => !line.startsWith('repo1-cipher-'))
    .map((line) => line.replace(/^(repo1-path=.+)\/$/, '$1'));
}

async function follow(
  command: string[],
  input: string[],
  { s3, prefix }: Store & { readonly prefix: string },
  { server, end }: Reader,
) {
  const { image } = await server();
  const output: string[] = [];
  const docker = await answeringEngines(openDocker());
  const { engine, ...way } = await wayToStore({ name: '', encryption: '', s3 }, { prefix, docker, access: 'ro' });
  await engine.followContainer(
    { ...way, image, entrypoint: 'tini', command: ['--', ...command] },
    { input: input.join('\n'), onLine: (line) => output.push(line), end },
  );
  return output;
}
