import { describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { superuser, type FaultServer } from '../fault-cluster.js';
import { kill, restart } from '../verbs/containers.js';
import { terminateProcess } from '../verbs/processes.js';
import { whole } from '../verify.js';
import { becomesTrue, ownCluster, replaced, setOn } from './own-cluster.js';

const writesBackWithin = 10_000;
const three = ownCluster('replay-waits');

const write = async (server: FaultServer) =>
  server.query('INSERT INTO note VALUES (1) RETURNING id', [], superuser, writesBackWithin);
const replayWaitsFor = async (standby: FaultServer, event: string) =>
  becomesTrue(standby, `(SELECT wait_event = '${event}' FROM pg_stat_activity WHERE backend_type = 'startup')`);

describe('a standby that commits need does not let replay wait', () => {
  it('for recovery_min_apply_delay after a failover, and is delayed again once it streams', async () => {
    const { cluster, primary, one, other } = three();
    for (const standby of [one, other]) await setOn(standby, 'recovery_min_apply_delay', '1h');
    await write(primary);
    for (const standby of [one, other]) await replayWaitsFor(standby, 'RecoveryApplyDelay');
    await kill(primary).inject();
    const successor = await cluster.primary();
    expect(await write(successor)).toEqual([{ id: 1 }]);

    const delayed = successor === one ? other : one;
    const lacksNewRow = async () => {
      const [row] = await successor.query<{ id: number }>('INSERT INTO note SELECT max(id) + 1 FROM note RETURNING id');
      await replayWaitsFor(delayed, 'RecoveryApplyDelay');
      return (await delayed.query('SELECT FROM note WHERE id = $1', [row?.id])).length === 0;
    };
    await eventually('the delay to apply again', lacksNewRow, Boolean, 30_000);
  });

  it('in a pause, or for a query, after its stream broke', async () => {
    const { primary, one, other } = three();
    await kill(other).inject();
    await one.query('SELECT pg_wal_replay_pause()');
    await write(primary);
    await replayWaitsFor(one, 'RecoveryPause');
    await terminateProcess(one, 'WAL receiver or sender');
    expect(await write(primary)).toEqual([{ id: 1 }]);

    await setOn(one, 'max_standby_streaming_delay', '-1');
    const reader = one.query('SELECT pg_sleep(60) FROM note', [], superuser, 60_000).catch(String);
    await becomesTrue(one, "EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep')");
    await primary.query('TRUNCATE note');
    await replayWaitsFor(one, 'relation');
    await terminateProcess(one, 'WAL receiver or sender');
    expect(await write(primary)).toEqual([{ id: 1 }]);
    expect(await reader).toContain('conflict with recovery');
  });
});

it('a server starts with a tablespace that a session has made in place', async () => {
  const { cluster, primary, one } = three();
  const statements = ['SET allow_in_place_tablespaces = on', "CREATE TABLESPACE inside LOCATION ''"];
  await primary.exec('psql', ...statements.flatMap((statement) => ['-c', statement]));
  await becomesTrue(one, "EXISTS (SELECT FROM pg_tablespace WHERE spcname = 'inside')");
  await restart(one).inject();
  await whole(cluster, 20_000);
  expect(await one.log()).not.toContain(replaced);
});
