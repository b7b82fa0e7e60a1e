import { describe, expect, it } from 'vitest';
import { spareStandby, withClientsHeld } from '../../../../../scripts/operations/clients/hold-clients.js';
import type { Pooler } from '../../../../../scripts/access/docker.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { container, fakeClock, fakeDocker, healthyView, ok, silentReport } from '../../fakes.js';

const pooler = (leads: Pooler['leads']): Pooler => ({
  container: leads === 'primary' ? 'pgraft-rw' : 'pgraft-ro',
  leads,
  status: 'running',
  postgres: undefined,
  address: '172.18.0.9',
  connections: 20,
});

/**
 * @param sessions the results of successive queries for the pooler's sessions; the last one repeats
 * @param holds what the first holds print; later ones print drained
 */
function clusterWith(poolers: readonly Pooler[], sessions: readonly (readonly string[])[], holds: string[] = []) {
  const done: string[] = [];
  let asked = 0;
  const live: Live = {
    prefix: 'pgraft',
    clock: fakeClock(),
    secrets: undefined,
    close: () => undefined,
    docker: fakeDocker(
      [container(1)],
      (name, [, ...words]) => {
        done.push(`${name} ${words.join(' ')}`);
        return ok(words[0] === 'hold' ? `${holds.shift() ?? 'drained'}\n` : '');
      },
      { poolers },
    ),
    sql: {
      query: async () => {
        const rows = sessions[Math.min(asked, sessions.length - 1)] ?? [];
        asked += 1;
        return Promise.resolve(rows.map((who) => ({ who })));
      },
      close: () => undefined,
    },
  };
  const [primary] = healthyView(3).nodes;
  if (primary === undefined) throw new Error('no node');
  const change = async () => {
    done.push('change');
    return Promise.resolve('changed');
  };
  const objects = { containers: [], volumes: [], networks: [], poolers };
  return { done, live, primary, hold: withClientsHeld(live, { primary, objects, report: silentReport() }, change) };
}

describe('a planned change of the primary', () => {
  it('starts immediately without poolers', async () => {
    const { done, hold } = clusterWith([], []);
    expect(await hold).toBe('changed');
    expect(done).toEqual(['change']);
  });

  it('has clients of the pooler wait until it is done', async () => {
    const { done, hold } = clusterWith([pooler('primary')], [[]]);
    expect(await hold).toBe('changed');
    expect(done).toEqual(['pgraft-rw hold 15', 'change', 'pgraft-rw release']);
  });

  it('waits for an open transaction and names it, without holding other clients', async () => {
    const { done, hold } = clusterWith(
      [pooler('primary')],
      [['app (report) has a transaction open for 40 s, process 7']],
    );
    await expect(hold).rejects.toThrow(/process 7.*end it, then run this again; nothing was changed/s);
    expect(done).toEqual(['pgraft-rw release']);
  });

  it('releases the clients and retries when a new transaction takes too long', async () => {
    const { done, hold } = clusterWith([pooler('primary')], [[]], ['busy']);
    expect(await hold).toBe('changed');
    expect(done).toEqual(['pgraft-rw hold 15', 'pgraft-rw hold 15', 'change', 'pgraft-rw release']);
  });
});

describe('a standby that is about to stop', () => {
  it('gets no new clients, and those that it has may end', async () => {
    const { done, live, primary } = clusterWith([pooler('standby')], [['app'], ['app'], []]);
    await spareStandby(live, primary);
    expect(done.filter((line) => line !== 'change')).toEqual(['pgraft-ro spare pgraft-primary 120']);
  });
});
