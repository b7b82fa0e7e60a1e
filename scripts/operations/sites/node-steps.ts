/** Runs the steps of pgraft-node that concern sites. */
import { setTimeout } from 'node:timers/promises';
import type { Docker } from '../../access/docker.js';
import { isUnanswered, UnreachableError } from '../../access/docker-errors.js';
import { ofNode, runIn, type NodeCommand } from '../../access/image/client.js';
import { UserError } from '../../lib/errors.js';

/** Milliseconds. The replay of a long delay takes its time, and each step has its own limits. */
const deadline = 86_400_000;
/** Milliseconds. While a step runs, its server is asked so often whether it lives, and has so long to answer. */
const liveness = { every: 10_000, deadline: 60_000 };

/** @returns its output @throws UnreachableError if it is not known whether the step has run; UserError if it has failed */
export async function runStep(container: string, step: NodeCommand, docker: Docker, input = ''): Promise<string> {
  const end = new AbortController();
  const running = runIn(docker, container, ofNode(...step), { input, deadline, end: end.signal });
  const outcome = await Promise.race([running, awaitSilence(container, docker, end.signal)]).finally(() => {
    end.abort();
  });
  if (outcome.ok) return outcome.stdout.trim();
  const message = `${container}: ${outcome.cause}`;
  throw isUnanswered(outcome) || outcome.failure !== undefined ? new UnreachableError(message) : new UserError(message);
}

/** A server that hangs would hold a step up for its whole deadline. @throws UnreachableError; AbortError at `signal` */
async function awaitSilence(container: string, docker: Docker, signal: AbortSignal): Promise<never> {
  for (;;) {
    await setTimeout(liveness.every, undefined, { signal });
    const { timedOut } = await runIn(docker, container, ofNode('state'), { deadline: liveness.deadline, end: signal });
    if (timedOut === true)
      throw new UnreachableError(`${container} has not answered for ${liveness.deadline / 1000} s`);
  }
}

export interface Results<Server, Value> {
  readonly done: readonly (Server & { readonly value: Value })[];
  readonly failed: readonly (Server & { readonly error: UserError })[];
}

/** For work that a minority of the servers may miss. */
export async function onEach<Server extends object, Value>(
  servers: readonly Server[],
  work: (server: Server) => Promise<Value>,
): Promise<Results<Server, Value>> {
  const done: (Server & { value: Value })[] = [];
  const failed: (Server & { error: UserError })[] = [];
  const outcomes = await Promise.allSettled(servers.map(work));
  servers.forEach((server, index) => {
    const outcome = outcomes[index];
    if (outcome?.status === 'fulfilled') done.push({ ...server, value: outcome.value });
    else if (outcome?.reason instanceof UserError) failed.push({ ...server, error: outcome.reason });
    else throw outcome?.reason;
  });
  return { done, failed };
}

export function causesOf(failed: readonly { readonly error: Error }[]): string {
  return failed.map(({ error }) => error.message).join('; ');
}
