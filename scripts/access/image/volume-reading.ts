/**
 * What the scripts read of a server, in parts, and the one request that gives any number of them. It works with the
 * images of all releases, because an upgrade reads the servers before it replaces them.
 */
import { randomUUID } from 'node:crypto';
import { newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { outcomeOf } from '../../lib/shell.js';
import { singleQuoted } from '../../lib/single-quoted.js';
import { failureOf, type DockerOutcome } from '../docker-errors.js';
import { secretsCommand } from '../held-secrets.js';
import { answerOf, type ImageAnswer } from './client.js';
import {
  backupPlanFile,
  protectionMarker,
  recordsDirectory,
  settingsFile,
  versionFile,
  volumeDirectory,
} from './paths.js';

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

/** Succeeds only if images/server/node/volume/checksums.sh has the checksum of that file. */
const checksumFits = 'grep -qsxF "$(cksum <"$1") ${1##*/}" "${1%/*}/checks"';

/**
 * Prints `allowed` or `denied`, or nothing if its child has ended by itself. A child that survives holds none of the
 * request's pipes, for whose end Docker would wait.
 */
export const signalTest = `sleep 5 </dev/null >/dev/null 2>&1 3>&- &
if kill -KILL $! 2>/dev/null; then wait $! 2>/dev/null; echo allowed; elif test -e /proc/$!; then echo denied; fi`;

/** @param verifiersWait as for secretsCommand() */
export function partCommands(verifiersWait = 0) {
  return {
    records: ['sh', '-c', records, 'sh', recordsDirectory],
    version: ['sh', '-c', '! test -e "$1" || cat "$1"', 'sh', versionFile],
    dataVersion: ['sh', '-c', dataVersion],
    protection: ['sh', '-c', '! test -e "$1" || echo protected', 'sh', protectionMarker],
    settings: ['cat', settingsFile],
    settingsCheck: ['sh', '-c', checksumFits, 'sh', settingsFile],
    backupSettings: ['pgraft-node', 'secret', 'backup'],
    backupPlan: ['cat', backupPlanFile],
    tls: ['pgraft-node', 'secret', 'tls'],
    access: ['pgraft-node', 'access', 'show'],
    state: ['pgraft-node', 'state'],
    secrets: secretsCommand(verifiersWait),
    signal: ['sh', '-c', signalTest],
  } satisfies Record<string, readonly string[]>;
}

export type Part = keyof ReturnType<typeof partCommands>;

export const allParts = Object.keys(partCommands()) as readonly Part[];

/** The parts that a temporary container can read from a volume whose server does not answer. */
export const fileParts: readonly Part[] = ['records', 'version', 'dataVersion', 'protection', 'secrets'];

/** The command of a part has run to its end, and may have failed by itself. */
export interface KnownPart extends Omit<ImageAnswer, 'failure'> {
  readonly known: true;
}

/** The command of a part has not run, or not to its end. It has no output, so it cannot be taken for an empty file. */
export interface UnknownPart extends Pick<DockerOutcome, 'problem' | 'timedOut'> {
  readonly known: false;
  readonly ok: false;
  readonly failure: NonNullable<DockerOutcome['failure']>;
}

export type PartAnswer = KnownPart | UnknownPart;

export type PartAnswers<P extends Part> = Readonly<Record<P, PartAnswer>>;

export function unknownPart(problem: string, failure: UnknownPart['failure'] = 'unanswered'): UnknownPart {
  return { known: false, ok: false, problem, failure };
}

export function eachPart<P extends Part>(parts: readonly P[], answer: (part: P) => PartAnswer): PartAnswers<P> {
  return Object.fromEntries(parts.map((part) => [part, answer(part)])) as PartAnswers<P>;
}

export interface PartsRequest<P extends Part> {
  readonly words: readonly string[];
  readonly input?: string;
  readonly answersIn: (outcome: DockerOutcome) => PartAnswers<P>;
}

/** No file has it, however damaged. */
const separator = randomUUID();

/** To start pgraft-node costs more than its answers do. In every release, sourcing it only defines its functions. */
const loading = 'source "$(command -v pgraft-node)"; set +e; pgraft-node() (set -e; main "$@")';

/**
 * One command that gives all of `parts`. For several, that is a script on standard input, which prints the name, the
 * output, the status and the errors of each. It needs no room on a disk. Pure.
 *
 * @param verifiersWait as for secretsCommand()
 */
export function requestFor<P extends Part>(parts: readonly P[], verifiersWait = 0): PartsRequest<P> {
  const commands = partCommands(verifiersWait);
  const [first] = parts;
  if (first !== undefined && parts.length === 1)
    return { words: commands[first], answersIn: (outcome) => eachPart(parts, () => partAnswer(outcome)) };
  const lines = parts.map((part) => {
    const command = commands[part].map(singleQuoted).join(' ');
    const ending = `printf '${separator}%s${separator}%s${separator}' $? "$part_errors"`;
    return `printf '${part}${separator}'; { part_errors=$(${command} </dev/null 2>&1 >&3); } 3>&1; ${ending}`;
  });
  const needsNode = parts.some((part) => commands[part][0] === 'pgraft-node');
  return {
    words: [needsNode ? 'bash' : 'sh'],
    input: [...(needsNode ? [loading] : []), ...lines].join('\n'),
    answersIn: (outcome) =>
      eachPart(parts, (part) =>
        partAnswer(outcome.ok ? outcomeAt(outcome.stdout, parts.indexOf(part)) : { failure: 'unanswered', ...outcome }),
      ),
  };
}

function outcomeAt(output: string, index: number): DockerOutcome {
  const [part = '', stdout = '', status, stderr = '', next] = output.split(separator).slice(4 * index);
  if (next === undefined)
    return { ok: false, stdout: '', problem: 'its answer has ended early', failure: 'unanswered' };
  const ended = { exitCode: Number(status), signal: null, stdout, stderr, duration: 0 };
  const outcome = outcomeOf(ended, `the reading of ${part}`, Infinity);
  const failure = outcome.ok ? undefined : failureOf(ended);
  return { ...outcome, ...(failure !== undefined && { failure }) };
}

function partAnswer(outcome: DockerOutcome): PartAnswer {
  const { problem, failure, timedOut } = outcome;
  if (timedOut === true) return { ...unknownPart(problem), timedOut };
  return failure === undefined ? { ...answerOf(outcome), known: true } : unknownPart(problem, failure);
}
