/**
 * What the scripts read of a server's volume. In a pass (lib/one-reading.ts) one command gives all of it. It works with
 * the images of all releases, because an upgrade reads the servers before it replaces them.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { isShared, shared } from '../../lib/one-reading.js';
import { outcomeOf } from '../../lib/shell.js';
import { singleQuoted } from '../../lib/single-quoted.js';
import { failureOf, type DockerOutcome } from '../docker-errors.js';
import type { Docker } from '../docker.js';
import { secretsCommand } from '../held-secrets.js';
import type { RunOptions } from '../transport.js';
import { protectionMarker, recordsDirectory, versionFile, volumeDirectory } from './paths.js';
import { answerOf, runIn, type ImageAnswer } from './client.js';

/**
 * The conditions under which a server keeps out of its Raft group: follow.sh, demotion.sh, fence.sh and upgrade.sh of
 * images/server/node. They are read with the records, so that a cluster's mode costs no further command.
 */
const markTests = {
  following: 'test -e "${1%/*}/follow/source"',
  demoted: 'test -e "${1%/*}/demoted"',
  fenced: 'grep -qs "^fence " "${1%/*}/demoted"',
  upgrade: `test -e "\${1%/*/*}/${newestVersion}/upgrade/marked" && ! test -e "\${1%/*/*}/${newestVersion}/main"`,
};

export type Mark = keyof typeof markTests;

export const marks = Object.keys(markTests) as Mark[];

/** The line of `records` for a volume that has the cluster's secrets. */
export const configured = 'configured';

const records =
  marks.map((mark) => `if ${markTests[mark]}; then echo ${mark}; fi; `).join('') +
  `! test -s "\${1%/*}/raft.key" || echo ${configured}; ` +
  'for file in "$1"/*.json; do ! test -e "$file" || { cat "$file" && echo; } || exit; done';

// The commit is asked for last, so that one which comes meanwhile is seen.
const dataVersion = `cd ${volumeDirectory} || exit
! test -e ${oldestVersion}/main/PG_VERSION || echo old
sed 's/^/marked /' ${newestVersion}/upgrade/marked 2>/dev/null
! test -e ${newestVersion}/upgrade/ready || echo ready
! test -e ${newestVersion}/main || echo new`;

/** Those that begin with `sh` also run in a temporary container. @param verifiersWait as for secretsCommand() */
export function partCommands(verifiersWait = 0) {
  return {
    records: ['sh', '-c', records, 'sh', recordsDirectory],
    version: ['sh', '-c', '! test -e "$1" || cat "$1"', 'sh', versionFile],
    dataVersion: ['sh', '-c', dataVersion],
    protection: ['sh', '-c', '! test -e "$1" || echo protected', 'sh', protectionMarker],
    backupSettings: ['pgraft-node', 'secret', 'backup'],
    tls: ['pgraft-node', 'secret', 'tls'],
    access: ['pgraft-node', 'access', 'show'],
    secrets: secretsCommand(verifiersWait),
  } satisfies Record<string, readonly string[]>;
}

export type Part = keyof ReturnType<typeof partCommands>;

export const together = Object.keys(partCommands()) as readonly Part[];

/** As runIn() of that part's command. `withVerifiers` is for the secrets, and takes 5 s if PostgreSQL hangs. */
export async function readPart(
  docker: Docker,
  container: string,
  part: Part,
  { withVerifiers = false, ...options }: Pick<RunOptions, 'deadline' | 'end'> & { readonly withVerifiers?: boolean },
): Promise<ImageAnswer> {
  const words = partCommands(withVerifiers ? 5 : 0)[part];
  const alone = async () => runIn(docker, container, { words, onlyReads: true }, options);
  if (!isShared()) return alone();
  // a signal of its own, because Node warns of many listeners on one
  const end = AbortSignal.any(options.end === undefined ? [] : [options.end]);
  const ask = async () =>
    end.aborted ? givenUp : docker.exec(container, ['bash'], { ...options, input: wholeScript });
  // `end` does not stop the command of another caller
  const ended = once(end, 'abort').then(() => givenUp);
  const whole = await Promise.race([shared('servers', container, ask, ({ ok }) => ok), ended]);
  if (!whole.ok) return answerOf({ ...whole, stdout: '' });
  const own = partOf(whole.stdout, part);
  return withVerifiers && /^roles $/m.test(own.stdout) ? alone() : answerOf(own);
}

const givenUp: DockerOutcome = { ok: false, stdout: '', problem: 'it was not waited for', failure: 'unanswered' };

/** No file has it, however damaged. */
const separator = randomUUID();

/** To start pgraft-node costs more than its answers do. In every release, sourcing it only defines its functions. */
const loading = 'source "$(command -v pgraft-node)"; set +e; pgraft-node() (set -e; main "$@")';

/** Prints the output, the status and the errors of each part. It needs no room on a disk. */
const wholeScript = [
  loading,
  ...together.map((part) => {
    // a PostgreSQL that hangs must not make the files miss their callers' deadlines
    const command = partCommands(0.5)[part].map(singleQuoted).join(' ');
    const ending = `printf '${separator}%s${separator}%s${separator}' $? "$part_errors"`;
    return `{ part_errors=$(${command} </dev/null 2>&1 >&3); } 3>&1; ${ending}`;
  }),
].join('\n');

function partOf(output: string, part: Part): DockerOutcome {
  const [stdout = '', status, stderr = '', next] = output.split(separator).slice(3 * together.indexOf(part));
  if (next === undefined)
    return { ok: false, stdout: '', problem: 'its answer has ended early', failure: 'unanswered' };
  const ended = { exitCode: Number(status), signal: null, stdout, stderr, duration: 0 };
  const outcome = outcomeOf(ended, `the reading of ${part}`, Infinity);
  const failure = outcome.ok ? undefined : failureOf(ended);
  return { ...outcome, ...(failure !== undefined && { failure }) };
}
