import { describe, expect, it } from 'vitest';
import type { FaultServer } from '../fault-cluster.js';
import { kill, start, stop } from '../verbs/containers.js';
import { whole } from '../verify.js';
import { holdCopies, patient } from './held-copy.js';
import { becomesTrue, logs, ownCluster } from './own-cluster.js';

const three = ownCluster('finished-copy', { settings: patient });

const asks = {
  // a promotion by hand is the quickest way to a clone
  rejoin: async (server: FaultServer) => server.query('SELECT pg_promote(false)'),
  reinit: async (server: FaultServer) => server.exec('pgraft-node', 'reinit'),
};

const startedCopy = 'starting backup recovery with redo LSN';
const count = (log: string, text: string) => log.split(text).length - 1;

describe('R31: a finished copy', () => {
  it('is kept by a rejoin and by a reinit when the next primary has all of it', async () => {
    const { cluster, one } = three();
    for (const [index, ask] of Object.values(asks).entries()) {
      const primary = await cluster.primary();
      const [next] = cluster.others(primary).filter((server) => server !== one) as [FaultServer];
      const since = new Date();
      const held = await holdCopies(primary);
      await ask(one);
      const goOn = await held.finish(one);
      await primary.query('INSERT INTO note VALUES ($1)', [index]);
      await primary.query('SELECT pgraft_transfer_leadership($1)', [next.id], undefined, 30_000);
      await becomesTrue(next, 'NOT pg_is_in_recovery()', 60_000);
      await goOn();
      await whole(cluster, 90_000);
      await becomesTrue(one, `(SELECT count(*) = ${index + 1} FROM note)`);
      const log = await one.log(since);
      expect(log).toMatch(/the copy from the primary of term \d+ is kept/);
      expect(log).not.toMatch(/starts over|pg_rewind/);
      expect(count(log, startedCopy)).toBe(1);
    }
  });

  it('is made again, and never started, if it ends after the fork', async () => {
    const { cluster, primary, one, other } = three();
    await primary.query('INSERT INTO note VALUES (1)');
    for (const standby of [one, other]) await becomesTrue(standby, 'EXISTS (SELECT FROM note)');
    const since = new Date();
    const held = await holdCopies(primary);
    await asks.rejoin(one);
    await held.begun(one);
    await primary.query('INSERT INTO note VALUES (2)');
    await stop(other).inject();
    await primary.query('SET synchronous_commit = local; INSERT INTO note VALUES (-1)');
    const goOn = await held.finish(one);
    await kill(primary).inject();
    await start(other);
    await cluster.primary(60_000);
    await goOn();
    await logs(one, "lacks the copy's last writes; the copy starts over", 30_000);
    await start(primary);
    await whole(cluster, 90_000);
    await becomesTrue(one, "(SELECT array_agg(id ORDER BY id) = '{1,2}' FROM note)");
    const log = await one.log(since);
    expect(log).not.toContain('pg_rewind');
    expect(count(log, startedCopy)).toBe(1);
  });
});
