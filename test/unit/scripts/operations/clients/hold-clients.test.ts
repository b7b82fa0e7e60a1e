import { readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Pooler } from '../../../../../scripts/access/docker.js';
import type { Live } from '../../../../../scripts/access/open.js';
import {
  longTransactionSeconds,
  spareStandby,
  withClientsHeld,
} from '../../../../../scripts/operations/clients/hold-clients.js';
import { container, failed, fakeClock, fakeDocker, healthyView, ok, silentReport } from '../../fakes.js';

const pooler = (leads: Pooler['leads']): Pooler => ({
  container: leads === 'primary' ? 'pgraft-rw' : 'pgraft-ro',
  leads,
  status: 'running',
  postgres: undefined,
  addresses: ['172.18.0.9'],
  connections: 20,
});

interface Given {
  readonly poolers?: readonly Pooler[];
  /** For each process, the second at which its open transaction began; undefined if it has none. */
  readonly began?: (second: number) => Readonly<Record<number, number | undefined>>;
  /** What the first holds print; later ones print drained. */
  readonly holds?: string[];
  /** Why the pooler does not list its sessions. */
  readonly problem?: string;
  /** A terminated client repeats its transaction at once, unless clients are held. */
  readonly retries?: boolean;
  /** Milliseconds until the server answers a termination, which it carries out in any case. */
  readonly ending?: number;
  /** Where the poolers lead. */
  readonly target?: string;
  /** Whether a migration runs outside the pool. */
  readonly migrates?: (second: number, isHeld: boolean) => boolean;
}

function clusterWith(given: Given) {
  const { poolers = [pooler('primary')], began = () => ({}), holds = [], problem, retries = false, ending = 0 } = given;
  let held = false;
  const readWhileHeld: boolean[] = [];
  const done: string[] = [];
  const filters: unknown[] = [];
  const ended = new Set<string>();
  const clock = fakeClock();
  const start = clock.now();
  const second = () => (clock.now() - start) / 1000;
  const sessions = () =>
    Object.entries<number | undefined>(began(second()))
      .filter(([pid]) => !ended.has(pid))
      .map(([pid, at]) => ({
        pid,
        key: `${pid} ${String(at)}`,
        who: `process ${pid}`,
        seconds: at === undefined ? null : second() - at,
      }));
  const live: Live = {
    prefix: 'pgraft',
    clock,
    secrets: undefined,
    close: () => undefined,
    docker: {
      ...fakeDocker([container(1)], () => ok(), { poolers }),
      exec: async (_, [, ...words]) => {
        if (words[0] === 'backends') return problem === undefined ? ok('7 8\n') : failed(problem);
        if (words[0] === 'state')
          return nextTurn(ok(`target=${given.target ?? 'pgraft-replica1'}\nheld=${held ? 'yes' : 'no'}\n`));
        if (words[0] === 'release') held = false;
        if (words[0] !== 'hold') return ok(void done.push(words.join(' ')));
        // a hold takes a while to be in force, and another to answer
        for (let turn = 0; turn < 6; turn += 1) {
          await nextTurn();
          if (turn !== 2) continue;
          held = true;
          done.push(words.join(' '));
        }
        const isBlocked = sessions().some(({ seconds }) => seconds !== null && seconds >= 5);
        const answer = holds.shift() ?? (isBlocked ? 'busy' : 'drained');
        if (answer === 'busy') await clock.sleep(5_000);
        return ok(`${answer}\n`);
      },
    },
    sql: {
      query: async (_, text, { values = [], deadline }) => {
        if (text.includes('marks_migrations')) {
          const runs = given.migrates?.(second(), held);
          return runs === true ? [{ who: 'a migration', seconds: 60, ended: true }] : [];
        }
        filters.push(values.slice(0, 2));
        if (!text.includes('pg_terminate_backend')) {
          readWhileHeld.push(held);
          return Promise.resolve(sessions());
        }
        const old = sessions().filter(({ seconds }) => seconds !== null && seconds >= Number(values[2]));
        if (held || !retries) for (const { pid } of old) ended.add(pid);
        done.push(...old.map(({ pid }) => `terminate ${pid}`));
        if (ending > deadline) throw new Error('no answer');
        return old.map((row) => ({ ...row, ended: true }));
      },
      close: () => undefined,
    },
  };
  const [primary] = healthyView(3).nodes;
  if (primary === undefined) throw new Error('no node');
  const objects = { containers: [], volumes: [], networks: [], poolers };
  const report = { ...silentReport(), note: (line: string) => void done.push(line) };
  const change = async (force = false) =>
    withClientsHeld(live, { primary, objects, report, force }, async () => Promise.resolve(void done.push('change')));
  return { done, filters, readWhileHeld, live, primary, second, change };
}

/** Two clients that repeat a transaction of `length` seconds, half of that apart. */
const overlapping = (length: number) => (second: number) => ({
  7: second - (second % length),
  8: second - ((second + length / 2) % length),
});

describe('a planned change of the primary', () => {
  it('starts immediately without poolers', async () => {
    const { done, change } = clusterWith({ poolers: [] });
    await change();
    expect(done).toEqual(['change']);
  });

  it('has clients of the pooler wait until it is done', async () => {
    const { done, second, change } = clusterWith({ began: () => ({ 7: undefined }) });
    await change();
    expect(done).toEqual(['hold 15', 'change', 'release']);
    expect(second()).toBe(0);
  });

  it('holds once for short transactions that always overlap', async () => {
    const { done, change } = clusterWith({ began: overlapping(3) });
    await change();
    expect(done).toEqual(['hold 15', 'change', 'release']);
  });

  it('waits for a long transaction without a hold', async () => {
    const { done, second, change } = clusterWith({ began: (now) => ({ 7: now < 20 ? 0 : undefined }) });
    await change();
    expect(done).toEqual(['hold 15', 'change', 'release']);
    expect(second()).toBeGreaterThanOrEqual(20);
  });

  it.each([
    ['one that has only just begun', () => ({ 7: 0 })],
    ['long ones that overlap', overlapping(8)],
    ['long ones in a row', (second: number) => ({ 7: second - (second % 7) })],
  ])('refuses, names the transaction and --force, and holds nobody: %s', async (_, began) => {
    const { done, change } = clusterWith({ began });
    await expect(change()).rejects.toThrow(
      /process [78]; end that transaction .* npm run switchover -- --force; nothing was changed/,
    );
    expect(done).toEqual(['release']);
  });

  it('holds a second time when a new transaction took too long, and no third time', async () => {
    const once = clusterWith({ holds: ['busy'] });
    await once.change();
    expect(once.done).toEqual(['hold 15', 'release', 'hold 15', 'change', 'release']);
    const twice = clusterWith({ holds: ['busy', 'busy'] });
    await expect(twice.change()).rejects.toThrow(
      /^the poolers could not pause all their clients: .*--force; nothing was changed$/,
    );
    expect(twice.done).toEqual(['hold 15', 'release', 'hold 15', 'release', 'release']);
  });

  it('releases the clients of a failed hold before it asks who was in the way', async () => {
    const began = (now: number) => ({ 7: now < 10 ? undefined : 5, 8: now < 10 ? undefined : now });
    const { readWhileHeld, change } = clusterWith({ began, holds: ['busy', 'busy'] });
    await expect(change()).rejects.toThrow('their clients: process 7; end that transaction');
    expect(readWhileHeld).not.toContain(true);
  });

  it.each([
    ['the processes that the pooler lists', undefined, [[['7', '8'], null]]],
    ['the address of an older pooler', "pgraft-pooler: unknown command 'backends'", [[[], '172.18.0.9']]],
    ['nothing if the pooler does not answer', 'it took too long', []],
  ])('looks for %s', async (_, problem, expected) => {
    const { done, filters, change } = clusterWith(problem === undefined ? {} : { problem });
    await change();
    expect(filters).toEqual(expected);
    expect(done).toContain('change');
  });
});

describe('a migration outside the pool', () => {
  it('is waited for without a hold', async () => {
    const { done, change } = clusterWith({ migrates: () => true });
    await expect(change()).rejects.toThrow('last seen: a migration');
    expect(done).toEqual([]);
  });

  it('has the clients released if it has begun meanwhile, and is then waited for', async () => {
    let hasBegun = false;
    const { done, second, change } = clusterWith({ migrates: (now, isHeld) => (hasBegun ||= isHeld) && now < 10 });
    await change();
    expect(done).toEqual(['hold 15', 'release', 'hold 15', 'change', 'release']);
    expect(second()).toBeGreaterThan(10);
  });

  it('is refused if that happens twice', async () => {
    const { done, change } = clusterWith({ migrates: (_, isHeld) => isHeld });
    await expect(change()).rejects.toThrow(
      'has found this: a migration; nothing was changed. Let the migration finish',
    );
    expect(done).toEqual(['hold 15', 'release', 'hold 15', 'release']);
  });

  it('is ended by --force only when the clients are held', async () => {
    const { done, change } = clusterWith({ migrates: () => true });
    await change(true);
    expect(done).toEqual(['hold 15', 'ended by --force: a migration', 'change', 'release']);
  });
});

describe('a forced change of the primary', () => {
  it('ends a long transaction, names it, and lets a short one finish', async () => {
    const { done, change } = clusterWith({ began: (second) => ({ 7: 0, 8: second < 2 ? 0 : undefined }) });
    await change(true);
    expect(done).toEqual(['hold 15', 'terminate 7', 'ended by --force: process 7', 'change', 'release']);
  });

  it('ends a client that would retry only once, and lets nobody wait for it', async () => {
    const { done, second, change } = clusterWith({ began: () => ({ 7: -60 }), retries: true });
    await change(true);
    expect(done).toEqual(['hold 15', 'terminate 7', 'ended by --force: process 7', 'change', 'release']);
    expect(second()).toBeLessThan(1);
  });

  it('gives a busy server some seconds to end a transaction', async () => {
    const { done, change } = clusterWith({ began: () => ({ 7: -60 }), ending: 2_000 });
    await change(true);
    expect(done).toContain('ended by --force: process 7');
  });

  it.each([
    ['a long transaction', { began: () => ({ 7: -60 }) }, 'process 7'],
    ['what outlasts the hold', { began: overlapping(3), holds: ['busy'] }, 'the open transactions of the pool'],
  ])('goes on and says so when the server does not confirm the end of %s', async (_, given, who) => {
    const { done, change } = clusterWith({ ...given, ending: Infinity });
    await change(true);
    const note = `possibly ended by --force (not confirmed: no answer): ${who}`;
    expect(done.slice(-3)).toEqual([note, 'change', 'release']);
  });

  it('ends what outlasts the hold, and keeps holding', async () => {
    const { done, change } = clusterWith({ began: overlapping(3), holds: ['busy'] });
    await change(true);
    const named = ['ended by --force: process 7', 'ended by --force: process 8'];
    expect(done).toEqual(['hold 15', 'terminate 7', 'terminate 8', ...named, 'change', 'release']);
  });
});

describe('a standby that is about to stop', () => {
  it('gets no new clients, and those that it has may end', async () => {
    const began = (second: number) => (second < 2 ? { 7: undefined } : {});
    const { done, live, primary, second } = clusterWith({ poolers: [pooler('standby')], began });
    await spareStandby(live, primary);
    expect(done).toEqual(['spare pgraft-primary 120']);
    expect(second()).toBeCloseTo(2, 0);
  });

  it.each(['', 'pgraft-primary'])('waits only for transactions while the pool leads to "%s"', async (target) => {
    const began = (second: number) => ({ 7: undefined, 8: second < 2 ? 0 : undefined });
    const { live, primary, second } = clusterWith({ poolers: [pooler('standby')], began, target });
    await spareStandby(live, primary);
    expect(second()).toBeCloseTo(2, 0);
  });
});

it('calls a transaction long when the pooler gives up waiting for it', () => {
  const pooler = readFileSync(new URL('../../../../../images/pooler/pgraft-pooler', import.meta.url), 'utf8');
  expect(/^readonly drain_limit=(\d+)/m.exec(pooler)?.[1]).toBe(String(longTransactionSeconds));
});
