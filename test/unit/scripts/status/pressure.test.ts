import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../../../scripts/status/health.js';
import type { Pressure } from '../../../../scripts/access/view-details.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { healthyView } from '../fakes.js';

const mebibyte = 1024 ** 2;
const idle: Pressure = {
  id: 1,
  archiving: null,
  wal: { bytes: 64 * mebibyte, expected: 768 * mebibyte, maximum: 512 * mebibyte },
  slots: [],
  prepared: [],
  transaction: null,
  replay: null,
};

/** The healthy view, taken at 03:04:06, with something that builds up. */
const under = (changes: Partial<Pressure>): ClusterView => ({
  ...healthyView(3),
  pressures: [{ ...idle, ...changes }],
});
const since = (time: string) => `2026-01-02T${time}.000Z`;

describe('what builds up', () => {
  it('fills the disk only without backups, whose queue the servers drop', () => {
    const view = under({ archiving: { failedAt: since('03:04:00'), waitsSince: null, bytes: mebibyte } });
    const backups = { made: [], gaps: [], underWay: undefined, archivedAt: 0, failure: undefined, schedule: 'never' };
    expect(problemsOf(view).join()).toContain('grows until the disk is full');
    expect(problemsOf({ ...view, backups }).join()).toContain('dropped if a disk runs short of room');
  });

  it('is not told of while it is usual', () => {
    const usual = under({
      slots: [{ name: 'debezium', active: true, lost: false, bytes: 16 * mebibyte }],
      prepared: [{ gid: 'new', database: 'app', since: since('03:03:00') }],
      transaction: { pid: 7, user: 'app', state: 'active', since: since('02:50:00') },
    });
    expect(remarksOf(usual)).toEqual([]);
    expect(problemsOf(usual)).toEqual([]);
    const read = { pid: 7, user: 'app', writesToClient: true, since: since('03:04:00') };
    expect(remarksOf(under({ id: 2, replay: { paused: false, blocker: read } }))).toEqual([]);
  });

  it.each<[string, Partial<Pressure>, string]>([
    [
      'WAL beyond what is accounted for',
      { wal: { ...idle.wal, bytes: 3000 * mebibyte } },
      'pgraft-primary: pg_wal has 2.9 GiB, where max_wal_size and the slots account for 768.0 MiB: checkpoints do not keep up',
    ],
    [
      'a slot that nobody uses',
      { slots: [{ name: 'debezium', active: false, lost: false, bytes: 1024 * mebibyte }] },
      'pgraft-primary: the replication slot debezium holds 1.0 GiB of WAL: it is inactive; start its consumer, or drop it: ' +
        `npm run psql -- primary -- -c "select pg_drop_replication_slot('debezium')"`,
    ],
    [
      'a slot whose consumer lags',
      { slots: [{ name: 'debezium', active: true, lost: false, bytes: 1024 * mebibyte }] },
      'its consumer lags; check the consumer',
    ],
    [
      'a slot that is lost',
      { slots: [{ name: 'debezium', active: false, lost: true, bytes: 0 }] },
      'pgraft-primary: the replication slot debezium is lost: what it held back is gone',
    ],
    [
      'old prepared transactions',
      {
        prepared: [
          { gid: 'a', database: 'app', since: since('01:04:06') },
          { gid: 'b', database: 'app', since: since('02:04:06') },
        ],
      },
      "the oldest of 2 prepared transactions: 'a' is 2h old: it keeps its locks and holds vacuum back; commit it, or " +
        `npm run psql -- -- -d app -c "rollback prepared 'a'"`,
    ],
    [
      'a prepared transaction whose names a shell would run',
      { prepared: [{ gid: '$(id)', database: 'a;b', since: since('01:04:06') }] },
      "the prepared transaction '$(id)' is 2h old: it keeps its locks and holds vacuum back; commit it, or " +
        String.raw`npm run psql -- -- -d "a;b" -c 'rollback prepared '\''$(id)'\'''`,
    ],
    [
      'an old transaction',
      { transaction: { pid: 7, user: 'app', state: 'idle in transaction', since: since('02:04:06') } },
      'session 7 (app, idle in transaction) has had a transaction open for 1h, which holds vacuum back',
    ],
    [
      'a reader that has stopped reading',
      {
        id: 2,
        replay: { paused: false, blocker: { pid: 7, user: 'app', writesToClient: true, since: since('03:00:06') } },
      },
      'pgraft-replica1: replay waits for session 7 (app), whose client does not read its answer, for 4m, so that a failover ' +
        'would take longer; npm run psql -- replica1 -- -c "select pg_terminate_backend(7)" ends it',
    ],
    ['paused replay', { id: 2, replay: { paused: true, blocker: null } }, 'replay is paused'],
  ])('has a line with the figure, the cause and what helps: %s', (_, changes, line) => {
    const view = under(changes);
    expect(remarksOf(view)).toEqual([expect.stringContaining(line)]);
    expect(statusPage(view)).toContain(line);
    expect(JSON.parse(statusJson(view))).toMatchObject({ healthy: true, pressures: [changes] });
  });

  it.each([
    [since('03:03:06'), null, 'archiving fails, last 1m ago: 512.0 MiB of WAL wait in pg_wal, which grows'],
    [null, null, 'archive_mode is on without an archive_command: 512.0 MiB of WAL wait in pg_wal'],
    [null, since('02:54:06'), 'nothing has been archived for 10m: 512.0 MiB of WAL wait in pg_wal, which grows'],
  ])('makes a cluster unhealthy where WAL cannot be archived', (failedAt, waitsSince, problem) => {
    const view = under({
      archiving: { failedAt, waitsSince, bytes: 512 * mebibyte },
      // the cause is reported only once
      wal: { ...idle.wal, bytes: 5000 * mebibyte },
    });
    expect(problemsOf(view)).toEqual([expect.stringContaining(`pgraft-primary: ${problem}`)]);
    expect(remarksOf(view)).toEqual([]);
  });

  it('does not claim that a store has answered, since archiving also fails when the store hangs', () => {
    const failing = under({ archiving: { failedAt: since('03:03:06'), waitsSince: null, bytes: mebibyte } });
    const backups = { made: [], gaps: [], schedule: 'never' } as unknown as ClusterView['backups'];
    expect(problemsOf({ ...failing, backups })[0]).toContain('the backup store does not answer, or rejects it');
  });
});
