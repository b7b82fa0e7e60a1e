/** The commands for runIn() that are none of an image's own, and yet know what it has where. They work with every release. */
import { versionInShell } from '../../../cluster/postgres-version.js';
import type { Command } from './client.js';
import { protectionMarker, recordFile, reinitRequest, volumeDirectory } from './paths.js';

const command = (...words: string[]): Command => ({ words });

/** `pgraft-node configure` refuses to replace a secret, so this uses its functions and its lock. */
const replaceFiles = `source "$(command -v pgraft-node)"
  declare -A given=()
  read_settings given
  exec {lock}<"$cluster_dir"
  flock -w 10 "$lock" || fail "pgraft-node configure has not finished in 10 s"
  for key in "\${!given[@]}"; do write_checked "\${secret_files[$key]}" "\${given[$key]}"$'\\n'; done`;

const touchOperation = `touch /dev/shm/pgraft-node.operation; grep -qs '"preferredPrimary"' "$1" && echo yes || echo no`;
const versionDirectory = `${volumeDirectory}/${versionInShell}`;
const freeSpaceOf = (path: string) => command('sh', '-c', `stat --file-system --format '%i %a %S' ${path}`);
const linkedWal = `find ${versionDirectory}/main/pg_wal -ignore_readdir_race -maxdepth 1 -type f -links +1 -printf '%f '`;
const packages =
  "dpkg-query --show --showformat='${db:Status-Status} ${Package} ${Version}\\n' | sed -n 's/^installed //p'";

/** The second line of images/pooler/lookup/reach.c, which an older pooler lacks. */
const poolerQueue = `bash -c '{ read -t 0.5 && read -t 0.5 && echo "$REPLY"; } </dev/tcp/127.0.0.1/5434; true' 2>/dev/null`;
const poolerState = `pgraft-pooler state && cat /var/lib/pgraft-pooler/pgpass && ${poolerQueue}`;
/** Takes seconds as $0, and addresses. It sends nothing, because PostgreSQL would log that. 124: the time is over. */
const tryPorts = `timeout "$0" bash -c 'for one; do
    (true <>"/dev/tcp/\${one%:*}/\${one#*:}" && echo "reached=$one") 2>/dev/null &
  done; wait' bash "$@" || [ $? = 124 ]`;

/** `kill -1` spares process 1 and the caller. Outside a container of its own, it would hit processes of the machine. */
const inOwnContainer =
  'grep -qxE "tini|docker-init" /proc/1/comm || { echo "process 1 is not that of the container" >&2; exit 1; }';
/** Takes seconds as $0, and as $1 the command that started it, which must end first or `docker exec` would hang too. */
const hangOthers = `trap "" HUP INT TERM
  while kill -0 "$1"; do sleep 0.01; done
  kill -STOP -1; sleep "$0"; kill -CONT -1`;
const startDetached = 'setsid --fork bash -c "$0" "$1" $$ </dev/null >/dev/null 2>&1';

export const snippets = {
  file: (path: string) => command('cat', path),
  replaceSecrets: command('bash', '-c', replaceFiles),
  openArchive: command('bash', '-c', 'source "$(command -v pgraft-node)"; ! has_store || open_archive'),
  annotateBackup: (backup: string, note: string) =>
    command('pgbackrest', '--stanza=pgraft', `--set=${backup}`, `--annotation=${note}`, 'annotate'),
  protect: (isOn: boolean) => command(...(isOn ? ['touch'] : ['rm', '--force']), protectionMarker),
  /** Prints whether the applied declaration has a preference. */
  noteOperation: command('sh', '-c', touchOperation, 'sh', recordFile('declaration')),
  hasReinitBegun: command('sh', '-c', `test -e ${reinitRequest} || echo begun`),
  /** Prints the id of the disk, its free blocks, and their size. */
  freeSpace: freeSpaceOf(versionDirectory),
  /** The same for a container without a volume, which has no directory of a version yet. */
  freeSpaceInLayer: freeSpaceOf(volumeDirectory),
  linkedWal: command('sh', '-c', linkedWal),
  /** Ends the container as a crash does, after which Docker starts it again. */
  killAll: command('bash', '-c', `${inOwnContainer}; kill -KILL -1`),
  /** Stops every process of the container. A detached process resumes them, whatever becomes of the caller. */
  hangAll: (seconds: number) => command('bash', '-c', `${inOwnContainer}; ${startDetached}`, hangOthers, `${seconds}`),
  /** Prints `<package> <version>` for each. */
  packages: command('sh', '-c', packages),
  filesOf: (names: readonly string[]) => command('dpkg-query', '--listfiles', ...names),
  /** In a pooler. One command, because that is what takes the time. */
  poolerStateAndPassword: command('sh', '-c', poolerState),
  /** Prints `reached=<host>:<port>` for each of `addresses` that accepts a connection within `seconds`. */
  tryPorts: (addresses: readonly string[], seconds: number) =>
    command('sh', '-c', tryPorts, `${seconds}`, ...addresses),
  /** poolerStateAndPassword, and tryPorts() meanwhile. Its status is that of the former. */
  poolerStateAndPorts: (addresses: readonly string[], seconds: number) =>
    command('sh', '-c', `${tryPorts} & ${poolerState}; status=$?; wait; exit $status`, `${seconds}`, ...addresses),
};

/** In the data directory: the commit log and the multixacts. */
export const historyFolders = ['pg_xact', 'pg_multixact/members', 'pg_multixact/offsets'];

/** For relay(): up to 32 MB of those, packed like the catalog of an upgrade. A vacuum may remove a file meanwhile. */
const sample = `cd ${versionDirectory}/main && find ${historyFolders.join(' ')} -type f | shuf -n 128 | xargs cat | gzip --fast`;
export const historySample = {
  send: ['sh', '-c', sample],
  receive: ['bash', '-o', 'pipefail', '-c', 'gzip --decompress | wc --bytes'],
};

/** For changeVolume(). */
export const decideUpgrade = (step: 'abandon' | 'commit' | 'undo') => ['-c', `pgraft-node upgrade ${step}`];
