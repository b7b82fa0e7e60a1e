/** Runs the commands of our images, and reads their answers. docs/internals/interfaces.md describes both. */
import type { Companion } from '../../../cluster/image-tag.js';
import type { DockerOutcome } from '../docker-errors.js';
import type { Docker } from '../docker.js';
import { codeFor, releasedWordings } from '../../migrations/wordings.js';

/** Of `pgraft-node`, in a server's container. */
export type NodeCommand =
  | readonly ['state' | 'position' | 'configure' | 'settings' | 'tls' | 'raft-key' | 'initialize' | 'lower' | 'forget']
  | readonly ['backups' | 'backup-settings' | 'try-backups' | 'verify-archive' | 'store-passwords' | 'keep-passwords']
  | readonly ['keep-recovery-files']
  | readonly ['access', 'set' | 'close']
  | readonly ['finish-copy', 'new-passwords' | 'keep-passwords']
  | readonly ['fence', 'lift']
  | readonly ['follow', 'set' | 'poll' | 'status']
  | readonly ['takeover', 'measure' | 'status']
  | readonly ['promotion', 'hold' | 'resume' | 'find-drop' | 'end' | 'seed' | 'join', ...string[]]
  | readonly ['demotion', 'check' | 'stop' | 'archive' | 'lift', ...string[]]
  | readonly ['backup' | 'rehearsed' | 'sizing' | 'clone' | 'reinit' | 'recover', ...string[]];

/** Of `pgraft-node`, in a container of its own. */
export type TemporaryCommand =
  | readonly ['state' | 'try-settings' | 'try-tls' | 'try-backups' | 'restore' | 'serve-restored']
  | readonly ['list-archive' | 'list-passwords' | 'try-recovery']
  | readonly ['upgrade', 'rehearse'];

export type PoolerCommand =
  | readonly ['state' | 'access' | 'peers' | 'console' | 'reconnect' | 'release']
  | readonly ['hold' | 'backends' | 'spare', ...string[]];

export interface Command {
  readonly words: readonly string[];
}

function commandOf(program: 'node' | Companion, words: readonly string[]): Command {
  return { words: [`pgraft-${program}`, ...words] };
}

export const ofNode = (...words: NodeCommand) => commandOf('node', words);
export const ofTemporaryNode = (...words: TemporaryCommand) => commandOf('node', words);
export const ofPooler = (...words: PoolerCommand) => commandOf('pooler', words);
export const ofExporter = (word: 'poolers') => commandOf('exporter', [word]);
export const ofCompanion = (companion: Companion, word: 'state' | 'configure' | 'tls') => commandOf(companion, [word]);

/** The failures that an image tells apart. `unsupported`: it is older than the sub-command, or than one of its arguments. */
export const failureCodes = [
  'unsupported',
  'no-backups',
  'backup-running',
  'tls-damaged',
  'other-app-password',
  'other-superuser-password',
  'not-configured',
  'transaction-open',
] as const;

export interface ImageAnswer extends DockerOutcome {
  /** What the image has said last, without the name of its program; all of `problem` if it has said nothing. */
  readonly cause: string;
  /** Decide by this, never by the words. @default - no failure that a program tells apart */
  readonly code?: (typeof failureCodes)[number] | undefined;
}

/** @throws UnreachableError only when the engine itself does not answer */
export async function runIn(
  docker: Pick<Docker, 'exec'>,
  container: string,
  { words }: Command,
  options: Parameters<Docker['exec']>[2],
): Promise<ImageAnswer> {
  return answerOf(await docker.exec(container, words, options));
}

const codeLine = /(?<=^|; )pgraft-code: ([a-z-]+); /g;

export function answerOf(outcome: DockerOutcome): ImageAnswer {
  const given = [...outcome.problem.matchAll(codeLine)].at(-1)?.[1];
  const problem = outcome.problem.replace(codeLine, '');
  const code = given === undefined ? codeFor(releasedWordings, problem) : failureCodes.find((one) => one === given);
  const said = problem.replace(/^(.*; )?pgraft-(node|pooler|exporter): /, '');
  // Docker too can say "unknown command", but not under the name of an image's program
  const isOlder = code === 'unsupported' && said !== problem;
  const cause = isOlder ? `it has an older image (${said.replace(/; use .*/s, '')}); deploy first` : said;
  return { ...outcome, problem, cause, code };
}
