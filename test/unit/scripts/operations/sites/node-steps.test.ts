import type * as Timers from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { UnreachableError, type DockerOutcome } from '../../../../../scripts/access/docker-errors.js';
import { runStep } from '../../../../../scripts/operations/sites/node-steps.js';
import { dockerAnswering, failed, ok } from '../../fakes.js';

vi.mock('node:timers/promises', async (original) => {
  const real = await original<typeof Timers>();
  return { ...real, setTimeout: async (_: number, ...rest: [undefined, object]) => real.setImmediate(...rest) };
});

/** A step that ends only after its server has given all of `states`. */
function longStep(states: DockerOutcome[]) {
  let finish: (outcome: DockerOutcome) => void = () => undefined;
  let signal: AbortSignal | undefined;
  const exec: Docker['exec'] = async (_, words, { end }) => {
    if (!words.includes('state')) {
      signal = end;
      return new Promise((resolve) => (finish = resolve));
    }
    if (states.length === 0) finish(ok('done'));
    return states.shift() ?? ok();
  };
  const result = runStep('west-replica1', ['promotion', 'end'], { ...dockerAnswering(() => ''), exec });
  return { result, isEnded: () => signal?.aborted };
}

describe('a long step', () => {
  it('is waited for while its server answers, also with an error', async () => {
    expect(await longStep([ok(), failed('busy'), ok()]).result).toBe('done');
  });

  it('is given up, as one that may have run, when its server hangs', async () => {
    const { result, isEnded } = longStep([ok(), { ...failed('timed out'), timedOut: true }]);
    await expect(result).rejects.toThrow(new UnreachableError('west-replica1 has not answered for 60 s'));
    expect(isEnded()).toBe(true);
  });
});
