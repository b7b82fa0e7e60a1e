/**
 * A process knows one cluster, so a promotion reaches its source through another, the command `demote`. That holds the
 * source's lock, and answers one request after the other.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { settingNames, variableOf } from '../../../cluster/settings/schema.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import type { Source } from './demotion.js';

type Method = keyof Source;
type Answer = { readonly value?: unknown } | { readonly error: string };

export type AskSource = <M extends Method>(
  method: M,
  ...args: Parameters<Source[M]>
) => Promise<Awaited<ReturnType<Source[M]>>>;

export interface SourcePlace {
  /** That of its app or its checkout. @default - this project */
  readonly directory?: string | undefined;
  /** Variables of this process that are about the target alone. */
  readonly hidden: readonly string[];
}

/** @throws UserError with the source's own error */
export async function withSource<T>(
  prefix: string,
  place: SourcePlace,
  work: (ask: AskSource) => Promise<T>,
): Promise<T> {
  const cwd = resolve(place.directory ?? projectDirectory);
  const hidden = [...place.hidden, ...settingNames.map(variableOf)];
  const inherited = Object.entries(process.env).filter(([name]) => !hidden.includes(name));
  const env = { ...Object.fromEntries(inherited), PGRAFT_PREFIX: prefix };
  const program = place.directory === undefined ? join(programDirectory, 'scripts', 'run.mjs') : programIn(cwd);
  const child = fork(program, ['demote'], { cwd, env, execArgv: [], stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const ended = once(child, 'exit');
  const receive = async () => {
    const [answer] = (await Promise.race([once(child, 'message'), ended.then(() => [])])) as [Answer?];
    if (answer === undefined)
      throw new UserError(
        `cluster ${prefix} cannot be reached (see the error above); if that cluster is deployed from another directory, give that directory as --source-directory`,
      );
    if ('error' in answer) throw new UserError(answer.error);
    return answer.value;
  };
  try {
    await receive();
    return await work((async (method: Method, ...args: unknown[]) => {
      child.send({ method, args }, () => undefined);
      return receive();
    }) as AskSource);
  } finally {
    if (child.connected) child.disconnect();
    await ended;
  }
}

function programIn(directory: string): string {
  const program = [join('node_modules', 'pgraft-cluster'), '.']
    .map((root) => join(directory, root, 'scripts', 'run.mjs'))
    .find((path) => existsSync(path));
  if (program !== undefined) return program;
  throw new UserError(`--source-directory ${directory}: pgraft-cluster is not installed there; run npm ci in it`);
}

/** The other end. Returns when the promotion has gone, but not in the middle of a step. */
export async function answerRequests(source: Source): Promise<void> {
  const send = (answer: Answer) => process.send?.(answer, () => undefined);
  const gone = once(process, 'disconnect').then(() => []);
  send({});
  while (process.connected) {
    const [request] = (await Promise.race([once(process, 'message'), gone])) as [{ method: Method; args: never[] }?];
    if (request === undefined) return;
    try {
      const step: (...args: never[]) => Promise<unknown> = source[request.method].bind(source);
      send({ value: await step(...request.args) });
    } catch (error) {
      if (!isRefusal(error)) throw error;
      send({ error: error.message });
    }
  }
}
