/** Chooses among the clusters or the stacks of a user's app. */
import { cut } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { ask } from '../lib/question.js';

export interface Choice<T> {
  /** Such as "cluster". */
  readonly noun: string;
  readonly nameOf: (one: T) => string;
  /** What the user types to choose `name` without a question. */
  readonly way: (name: string) => string;
}

/** The only one, or the user's answer. @throws UserError when there are several and no terminal; InterruptedError */
export async function choose<T>(all: readonly [T, ...T[]], { noun, nameOf, way }: Choice<T>): Promise<T> {
  const [first, ...others] = all;
  if (others.length === 0) return first;
  const names = all.map(nameOf).join(', ');
  const fix = `choose one, as with ${way(nameOf(first))}`;
  // the question goes to standard error, where it is seen although the output is redirected
  if (!process.stdin.isTTY || !process.stderr.isTTY)
    throw new UserError(`this app has several ${noun}s: ${names}; ${fix}`);
  const answer = await ask(`Which ${noun} (${names})? `, { output: process.stderr, interrupted: 'nothing was done' });
  const chosen = all.find((one) => nameOf(one) === answer);
  if (chosen !== undefined) return chosen;
  throw new UserError(`${JSON.stringify(cut(answer))} is none of the ${noun}s ${names}; ${fix}`);
}
