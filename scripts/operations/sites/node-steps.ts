/** Runs the steps of pgraft-node that concern sites. */
import type { Docker } from '../../access/docker.js';
import { isUnanswered, UnreachableError } from '../../access/docker-errors.js';
import { ofNode, runIn, type NodeCommand } from '../../access/image/client.js';
import { UserError } from '../../lib/errors.js';

/** Milliseconds. The replay of a long delay takes its time, and each step has its own limits. */
const deadline = 86_400_000;

/** @returns its output @throws UnreachableError if it is not known whether the step has run; UserError if it has failed */
export async function runStep(container: string, step: NodeCommand, docker: Docker, input = ''): Promise<string> {
  const outcome = await runIn(docker, container, ofNode(...step), { input, deadline });
  if (outcome.ok) return outcome.stdout.trim();
  if (outcome.code === 'unsupported') throw new UserError(`${container} has an older image; deploy first`);
  const message = `${container}: ${outcome.cause}`;
  throw isUnanswered(outcome) || outcome.failure !== undefined ? new UnreachableError(message) : new UserError(message);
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
