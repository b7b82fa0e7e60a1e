import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../../../scripts/lib/clock.js';
import { Traffic, type Connection } from '../../../../../scripts/operations/drill/traffic.js';
import { closely, eventually, wide } from '../../../../support/eventually.js';

/** A client whose statements `answer` decides, by the id of their row. */
function writing(answer: (id: number) => Promise<unknown>) {
  const connections = { opened: 0, closed: 0 };
  const connect = async (): Promise<Connection> => {
    connections.opened += 1;
    const broken = new AbortController();
    const ended = new Promise((_, reject) => {
      broken.signal.addEventListener('abort', () => {
        connections.closed += 1;
        reject(new Error('closed'));
      });
    });
    ended.catch(() => undefined);
    return Promise.resolve({
      query: async (text) => Promise.race([answer(Number(/\d+/.exec(text)?.[0])), ended]),
      close() {
        broken.abort();
      },
    });
  };
  const traffic = new Traffic([{ kind: 'servers', connect }], systemClock);
  onTestFinished(async () => traffic.stop());
  const until = async (id: number) =>
    eventually(
      `row ${id}`,
      () => traffic.acknowledged(),
      (ids) => ids.includes(id),
      wide,
      closely,
    );
  return { traffic, connections, until };
}

describe('a client of the drill', () => {
  it('counts no row that got an error, and never uses its id again', async () => {
    const { until, connections } = writing(async (id) => (id === 2 ? Promise.reject(new Error('lost')) : undefined));
    expect((await until(3)).slice(0, 2)).toEqual([1, 3]);
    expect(connections).toEqual({ opened: 2, closed: 1 });
  });

  it('goes on beside a late answer, and still counts that row when the answer comes', async () => {
    const late = new AbortController();
    const { traffic, until } = writing(async (id) =>
      id === 2 ? new Promise((resolve) => (late.signal.onabort = resolve)) : undefined,
    );
    expect(await until(3)).not.toContain(2);
    expect(traffic.waits()[0]?.milliseconds).toBeGreaterThanOrEqual(1_000);
    late.abort();
    await until(2);
  });

  it('is not served by an answer to a statement from before the fault, and closes all connections at the end', async () => {
    const { traffic, until, connections } = writing(async (id) => (id > 1 ? new Promise(() => undefined) : undefined));
    await until(1);
    const fault = systemClock.now();
    await eventually(
      'a second connection',
      () => connections.opened,
      (count) => count > 1,
      wide,
      closely,
    );
    expect(traffic.unservedSince(fault)).toEqual([expect.stringContaining('the URL of all servers is not served')]);
    await traffic.stop();
    expect(connections.closed).toBe(connections.opened);
  });
});
