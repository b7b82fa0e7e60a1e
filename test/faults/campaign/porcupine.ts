/** The verdict of Porcupine, a checker of linearizability, on the clients' history. Its model is in checker/main.go. */
import { join } from 'node:path';
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { mustRun } from '../../support/shell.js';
import { allowStale, byKey, describeOperations, type Operation } from './history.js';
import { findings, type Finding } from './totals.js';

const checkSeconds = 60;

/** Go keeps the program in its cache. @throws UserError when it cannot be built */
export async function buildChecker(): Promise<void> {
  await verdictsOn([], checkSeconds).catch((error: unknown) => {
    throw new UserError(`a campaign needs Go 1.25 and its module proxy, to build the checker: ${messageOf(error)}`);
  });
}

/** @param staleLimit as for `allowStale` */
export async function checkHistory(
  history: readonly Operation[],
  staleLimit: number,
  seconds = checkSeconds,
): Promise<Finding[]> {
  const keys = byKey(allowStale(history, staleLimit));
  const verdicts = await verdictsOn([...keys.values()], seconds);
  return [...keys].flatMap(([key, operations], index) => {
    if (verdicts[index] === 'Ok') return [];
    return verdicts[index] === 'Illegal'
      ? findings('untrue', [`no order explains the answers on key ${key}: ${describeOperations(operations)}`])
      : findings('unjudged', [`Porcupine has no verdict on key ${key} after ${seconds} s`]);
  });
}

async function verdictsOn(histories: readonly Operation[][], seconds: number): Promise<string[]> {
  const { stdout } = await mustRun('go', ['run', '-trimpath', '.', `-timeout=${seconds}s`], {
    cwd: join(import.meta.dirname, 'checker'),
    // as for the provider, so that the standard library is compiled once
    env: { ...process.env, CGO_ENABLED: '0' },
    input: JSON.stringify(histories),
  });
  return JSON.parse(stdout) as string[];
}
