/**
 * The files beside the archives in a backup store: sealed keys, which archive continues which, demotions and upgrades.
 * The scripts use the functions of pgraft-node, and get the store's keys by standard input.
 */
import type { Archive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { lineageFile, type LineArchive } from '../../state/lineage.js';
import { openDocker, type Docker } from '../../access/docker.js';
import { answeringEngines } from '../../access/engines.js';
import { archiveLines, wayToStore } from './backup-settings.js';
import type { LocateOptions } from './locate-archive.js';

/** The store of an archive; no `s3` means the cluster's volume. */
export type Store = Pick<Archive, 's3'>;

type Reader = Pick<LocateOptions, 'server' | 'end'>;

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
/** An idle cluster's last segments may have only the checkpoints of its backups. */
const searchedSegments = 100;

const opening = String.raw`
  source /usr/local/bin/pgraft-node
  work="$(mktemp -d)"
  trap 'rm -r "$work"' EXIT
  read_store
  mkdir "$work/store"
  write_store "$work/store/store.conf" "$work/certificate"
  in_store() {
    pgbackrest --config-include-path="$work/store" --log-level-stderr=warn "$@" 2>"$work/error" ||
      fail "the backup store cannot be used: $(store_problem "$(cat "$work/error")")"
  }
  # segments <path of an archive's WAL> <number>: the newest first
  segments() {
    local id directory files found=''
    id="$(in_store repo-ls --filter='^[0-9]+-[0-9]+$' "$1" | sort -V | tail -n 1)" || exit
    [[ -n "$id" ]] || return 0
    files="$(in_store repo-ls --sort=desc --filter='^[0-9A-F]{16}$' "$1/$id")" || exit
    for directory in $files; do
      found+="$(in_store repo-ls --sort=desc --filter='^[0-9A-F]{24}-[0-9a-f]{40}\.lz4$' "$1/$id/$directory" | sed "s|^|$1/$id/$directory/|") " || exit
      (($(wc -w <<<"$found") < $2)) || break
    done
    printf '%s\n' $found | sed -n "1,$2p"
  }`;

// a store that lacks the archive in use may be the mount point of a disk that is missing
const putting = `
  if grep -qs "^repo1-path=.*/$1$" "$store_file"; then
    names="$(in_store repo-ls)"
    grep -qxF "$1" <<<"$names" || fail "the backup store does not have archive $1"
  fi
  for line in "\${others[@]}"; do
    file="\${line#file }"
    base64 -d <<<"\${file#*=}" | in_store repo-put "\${file%%=*}"
  done`;

const listing = String.raw`
  expect_store "$work/store"
  names="$(in_store repo-ls --filter="^$1-[0-9]{8}-[0-9]{6}(\.json|\.demoted|\.upgraded|\.[0-9a-f]+\.age)?$")"
  for name in $names; do
    if [[ "$name" == *.* ]]; then
      value="$(in_store repo-get "$name" | base64 -w 0)"
    else
      value="$(segments "$name/archive/pgraft" 1)"
    fi
    echo "$name $value"
  done`;

// archive-get needs a data directory, and apt's helper is the image's only other program that unpacks lz4
const findingCommit = String.raw`
  files="$(segments archive/pgraft ${searchedSegments})"
  for file in $files; do
    segment="$work/$(basename "$file" | cut -c 1-24)"
    in_store repo-get "$file" >"$work/packed.lz4"
    /usr/lib/apt/apt-helper cat-file "$work/packed.lz4" >"$segment"
    time="$(TZ=UTC pg_waldump --rmgr=Transaction "$segment" 2>/dev/null | sed -nE 's/.*desc: COMMIT ([0-9: .-]+ UTC).*/\1/p' | tail -n 1)" || true
    rm "$segment"
    [[ -z "$time" ]] || break
  done
  [[ -z "$files" ]] || echo "$time"`;

/** Has a running server write `files`, by name, beside `archive`. @throws UserError */
export async function putBeside(
  archive: Archive,
  files: ReadonlyMap<string, string>,
  { container, docker }: { readonly container: string; readonly docker: Docker },
): Promise<void> {
  const lines = [...files].map(([name, text]) => `file ${name}=${Buffer.from(text).toString('base64')}`);
  const input = [...storeLines(archive), ...lines].join('\n');
  await runInServer(container, shell(putting, archive.name), { input, deadline }, docker);
}

/** @returns its output @throws UserError */
async function runInServer(
  container: string,
  command: readonly string[],
  options: { readonly input: string; readonly deadline: number },
  docker: Docker,
): Promise<string> {
  const { ok, stdout, problem, timedOut } = await docker.exec(container, command, options);
  if (ok) return stdout;
  // that problem quotes the whole script
  if (timedOut === true)
    throw new UserError(`${container}: the backup store has not answered within ${options.deadline / 1000} s`);
  throw new UserError(`${container}: ${problem.replace(/^.*pgraft-node: /, '')}`);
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
  const reading = `\n  [[ -z "$(in_store repo-ls --filter="^$1[.]demoted$" || echo unknown)" ]] || in_store repo-get "$1.demoted"`;
  const options = { input: storeLines(archive).join('\n'), deadline: 20_000 };
  return (await runInServer(container, shell(reading, archive.name), options, docker)).trim() || undefined;
}

/** Reads each store once. @param asker the cluster that reads. @default - that of the archives */
export function openStores(prefix: string, reader: Reader, asker = prefix): ReadStore {
  const contents = new Map<string, Promise<StoreContent>>();
  return async (store) => {
    const lines = storeLines(store);
    const content =
      contents.get(lines.join()) ??
      follow(shell(listing, prefix), lines, { ...store, prefix: asker }, reader).then(parseListing);
    contents.set(lines.join(), content);
    return content;
  };
}

/** In PostgreSQL's format; undefined if its newest WAL has none. @throws UserError; InterruptedError */
export async function readLastCommit(archive: Archive, prefix: string, reader: Reader): Promise<string | undefined> {
  const [time] = await follow(shell(findingCommit), archiveLines(archive), { ...archive, prefix }, reader);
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
  try {
    return lineageFile.parse(JSON.parse(text)).continues;
  } catch {
    return null;
  }
}

/** The options for the store itself, whose files pgBackRest does not encrypt. */
function storeLines({ s3 }: Store): string[] {
  return archiveLines({ name: '', encryption: '', s3 })
    .filter((line) => !line.startsWith('repo1-cipher-'))
    .map((line) => line.replace(/^(repo1-path=.+)\/$/, '$1'));
}

function shell(script: string, ...args: string[]): string[] {
  return ['bash', '-c', `${opening}${script}`, 'store', ...args];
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
