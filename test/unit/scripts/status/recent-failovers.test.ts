import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readFailovers } from '../../../../scripts/status/recent-failovers.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import type { Sql } from '../../../../scripts/access/sql.js';
import { failed, fakeDocker, healthyView, ok } from '../fakes.js';

const view = healthyView(3);
const ago = (minutes: number) => Date.parse(view.takenAt) - minutes * 60_000;
const event = (type: string, node: number, term: number, minutes: number, detail = '') => {
  return { type, node, term, at: ago(minutes), detail };
};
/** Nodes 1, 2, 3 and 1 again become the primary, ten minutes apart. */
const promotions = [1, 2, 3, 1].map((node, index) => event('promoted', node, index + 1, 40 - 10 * index));
const withEvents = (...more: typeof promotions) => [...promotions, ...more].sort((a, b) => a.at - b.at);
const crash = (started: number, ended: number, cause: string) => `${ago(started)} ${ago(ended)} ${cause}\n`;

/** @param crashes the file of each container that has one */
async function read(events: typeof promotions, crashes: Readonly<Record<string, string>> = {}) {
  const sql: Sql = { query: () => Promise.resolve(events), close: () => undefined };
  const docker = fakeDocker([], (name) => (name in crashes ? ok(crashes[name]) : failed('No such file or directory')));
  return { ...view, failovers: await readFailovers({ docker, sql }, view, 1_000) };
}

const causesOf = async (...args: Parameters<typeof read>) => (await read(...args)).failovers?.map(({ cause }) => cause);

describe('repeated failovers', () => {
  it('are a remark with their causes, the most frequent first, and leave the cluster healthy', async () => {
    const seen = await read(promotions, {
      'pgraft-primary': crash(50, 30, '1 server process (PID 7) was terminated by signal 11: Segmentation fault'),
      'pgraft-replica1': crash(50, 20, 'memory'),
      'pgraft-replica2': crash(50, 9.9, 'memory'),
    });
    expect(problemsOf(seen)).toEqual([]);
    expect(remarksOf(seen)).toEqual([
      '3 failovers since 2026-01-02 02:34:06 UTC, the last 10m ago: 2 because the primary ran out of memory, and the ' +
        "kernel killed a process (raise the setting memory, or without it the machine's memory; npm run logs has the " +
        'statement); 1 because PostgreSQL ended on the primary (server process was terminated by signal 11: Segmentation fault)',
    ]);
  });

  it('are not blamed on a crash of another run, or on one that came later', async () => {
    const seen = await read(promotions, {
      'pgraft-primary': crash(60, 50, 'memory') + crash(29.9, 29.8, 'memory'),
      'pgraft-replica1': crash(50, 15, 'memory'),
    });
    expect(remarksOf(seen)).toEqual([expect.stringContaining('ago: 3 without a recorded cause') as string]);
  });

  it('have the cause that the former primary has put into the Raft log', async () => {
    const events = withEvents(
      event('majority_lost', 1, 1, 30.1),
      event('gave_up', 2, 2, 20.1, 'the disk of pg_wal hangs'),
      event('majority_lost', 3, 2, 15),
    );
    expect(await causesOf(events, { 'pgraft-replica2': crash(50, 10, '137 ') })).toEqual([
      expect.stringContaining('no majority answered the primary'),
      'the primary could not accept commits (the disk of pg_wal hangs)',
      'PostgreSQL ended on the primary (status 137)',
    ]);
  });

  it('include no switchover, and two failovers are no remark', async () => {
    const seen = await read(withEvents(event('leadership_transfer', 3, 2, 20.1)));
    expect(seen.failovers).toMatchObject([
      { from: 1, to: 2 },
      { from: 3, to: 1 },
    ]);
    expect(remarksOf(seen)).toEqual([]);
  });

  it('include one after a switchover that was given up', async () => {
    const givenUp = [event('leadership_transfer', 3, 2, 25), event('leadership_transfer', 2, 2, 24.9)];
    expect(await causesOf(withEvents(...givenUp))).toHaveLength(3);
  });

  it('include neither restarts of the same primary nor those of more than a day ago', async () => {
    expect(await causesOf(promotions.map((one) => ({ ...one, node: 1 })))).toEqual([]);
    expect(await causesOf(promotions.map((one) => ({ ...one, at: one.at - 86_400_000 })))).toEqual([]);
  });

  it('are unknown, not absent, when no server answers', async () => {
    const sql: Sql = { query: () => Promise.reject(new Error('no answer')), close: () => undefined };
    expect(await readFailovers({ docker: fakeDocker([], () => ok()), sql }, view, 1_000)).toBeUndefined();
  });
});
