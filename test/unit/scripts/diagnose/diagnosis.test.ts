import { describe, expect, it } from 'vitest';
import { statusLimit } from '../../../../cluster/health-limits.js';
import { diagnosisOf } from '../../../../scripts/diagnose/diagnosis.js';
import { limits } from '../../../../scripts/diagnose/finding.js';
import { diagnosisPage } from '../../../../scripts/diagnose/page.js';
import type { Slot } from '../../../../scripts/diagnose/read-activity.js';
import type { Readings, ServerReading } from '../../../../scripts/diagnose/readings.js';
import { plain } from '../../../../scripts/status/format.js';
import { database, readings, server, session, standby, wait } from './readings.js';

const findingsOf = (more: Partial<Readings>) => diagnosisOf(readings(more)).findings;
const on = (...servers: ServerReading[]) => findingsOf({ servers });
const pageOf = (more: Partial<Readings>) => diagnosisPage(diagnosisOf(readings(more)), plain, 120);
const idle = { state: 'idle in transaction' };
const replay = session(9, {
  type: 'startup',
  role: null,
  database: null,
  seconds: null,
  beganAt: null,
  heldBack: null,
});

describe('locks', () => {
  const pids = Array.from({ length: 20 }, (_, index) => index + 2);
  const queue = server({
    sessions: [session(1, idle), ...pids.map((pid) => session(pid))],
    waits: pids.map((pid) => wait(pid, pid === 2 ? [1] : pids.filter((other) => other < pid))),
  });

  it('shows a queue of 20 as one finding with a short tree', () => {
    expect(
      pageOf({ servers: [queue] })
        .split('\n')
        .slice(0, 9),
    ).toEqual([
      '1 finding on 1 server and in 1 database.',
      '',
      '1. 20 sessions on primary have waited for a lock for up to 30s.',
      '   Cause: session 1 (app in shop, web) on primary has been idle for 1m 20s in a transaction that began 1m 30s ago',
      '   session 1 (app in shop, web): update t set v = 1',
      '   └─ session 2 (app in shop, web) waits 30s for a row: update t set v = 2',
      '      └─ session 3 (app in shop, web) and 18 more wait 30s for a row: update t set v = 3',
      '   End that session, which rolls its transaction back:',
      `     npm run psql -- primary -- -d postgres -c "select pg_terminate_backend(pid) from pg_stat_activity where pid in (1) and xact_start <= '2030-01-01 11:58:30.5+00'"`,
    ]);
  });

  it('names whatever the status points to', () => {
    expect(limits.wait).toBeLessThanOrEqual(statusLimit('PgraftClientsWait'));
  });

  it('passes over a short wait, and blames no short transaction for a long one', () => {
    const sessions = [session(1, { seconds: 0.01 }), session(2, { seconds: 8 })];
    expect(on(server({ sessions, waits: [wait(2, [1], { seconds: 1 })] }))).toEqual([]);
    expect(on(server({ sessions, waits: [wait(2, [1])] }))).toMatchObject([{ kind: 'lock', command: null }]);
  });

  it('puts a member of a cycle at the root, and not a session that only waits for it', () => {
    const waits = [wait(1, [2]), wait(2, [3]), wait(3, [2])];
    expect(on(server({ sessions: [1, 2, 3].map((pid) => session(pid)), waits }))).toMatchObject([{ tree: { pid: 2 } }]);
  });

  it("never advises ending a standby's replay", () => {
    const blocked = standby({ sessions: [replay, session(5)], waits: [wait(5, [9], { relation: '5/6' })] });
    expect(on(server(), blocked)).toMatchObject([{ command: 'npm run status' }]);
    const cycle = standby({ sessions: [replay, session(5)], waits: [wait(9, [5]), wait(5, [9])] });
    expect(on(server(), cycle)[0]?.command).toContain('pid in (5)');
  });

  it("blames the standby's reader while replay itself still waits for the lock", () => {
    const primary = server({
      sessions: [session(1, { seconds: 9 })],
      exclusiveLocks: [{ pid: 1, prepared: null, relations: ['5/6'] }],
    });
    const waits = [wait(9, [4], { relation: '5/6' }), wait(5, [9], { relation: '5/6' })];
    const findings = on(primary, standby({ sessions: [replay, session(4), session(5)], waits }));
    expect(findings).toMatchObject([{ tree: { pid: 4, blocks: [{ pid: 9, blocks: [{ pid: 5 }] }] } }]);
  });

  it('blames the oldest snapshot when replay waits to remove rows', () => {
    const sessions = [
      { ...replay, waitEvent: 'RecoveryConflictSnapshot' },
      session(4, { seconds: 20 }),
      session(5, { heldBack: 99 }),
    ];
    expect(on(server(), standby({ sessions, replaySeconds: 20 }))).toMatchObject([
      { kind: 'replay', tree: { pid: 5 } },
    ]);
  });
});

describe('a pool', () => {
  const pool = {
    pooler: 'p',
    user: 'app',
    database: 'shop',
    waiting: 4,
    longestWait: 9,
    busy: 1,
    processes: { primary: [1] },
  };

  it('ends only its own slow transactions', () => {
    const servers = [server({ sessions: [1, 2].map((pid) => session(pid, { seconds: 20 })) })];
    expect(findingsOf({ servers, pools: [pool] })[0]?.command).toContain('pid in (1) ');
  });

  it('ends a failed transaction only while it is one', () => {
    const failed = session(1, { state: 'idle in transaction (aborted)', seconds: null, beganAt: null });
    expect(findingsOf({ servers: [server({ sessions: [failed] })], pools: [pool] })[0]?.command).toContain(
      "and state = 'idle in transaction (aborted)'",
    );
  });

  it('points to the status if it has no server', () => {
    expect(findingsOf({ pools: [{ ...pool, busy: 0 }] })).toMatchObject([{ command: 'npm run status' }]);
  });
});

describe('transactions and slots', () => {
  it("are no findings if they are the cluster's own, maintenance, or a report replica's queries", () => {
    const sessions = [
      session(1, { role: 'postgres', application: 'pgBackRest [backup]' }),
      session(2, { role: 'postgres', application: 'pgraft-cluster scripts' }),
      session(3, { role: 'pgraft_replication', type: 'walsender' }),
      session(4, { role: null, type: 'autovacuum worker' }),
      session(5, { isMaintenance: true }),
    ];
    expect(on(server({ sessions }), standby({ isReportReplica: true, sessions: [session(6)] }))).toEqual([]);
  });

  it("do not pass for the cluster's own by their application's name", () => {
    expect(on(server({ sessions: [session(1, { application: 'pgBackRest' })] }))).toHaveLength(1);
  });

  it('hold vacuum back from a standby only through its feedback, and then in every database', () => {
    const holders = (sendsFeedback: boolean) =>
      diagnosisOf(
        readings({ database: 'other', servers: [server(), standby({ sendsFeedback, sessions: [session(1)] })] }),
      );
    expect(holders(false)).toMatchObject({ vacuumHolders: [], findings: [] });
    expect(holders(true)).toMatchObject({
      vacuumHolders: [{ server: 'replica1' }],
      findings: [{ server: 'replica1' }],
    });
  });

  it('of one leaking application are one finding, whose command covers the youngest', () => {
    const sessions = [session(1, idle), session(2, { ...idle, beganAt: '2030-01-01 11:58:30.55+00' })];
    expect(on(server({ sessions })).map(({ command }) => command)).toEqual([
      expect.stringContaining("pid in (1, 2) and xact_start <= '2030-01-01 11:58:30.55+00'"),
    ]);
  });

  const slot: Slot = { name: 'cdc', idleSeconds: null, heldBack: null, catalogsHeldBack: 9e6 };

  it.each<[string, Partial<Slot>, string[]]>([
    ['a consumer that lags', {}, ['pg_drop_replication_slot']],
    ['a consumer that keeps up', { catalogsHeldBack: 200_000 }, []],
    ['a consumer that restarts', { idleSeconds: 5 }, []],
    ["a member that repeats a consumer's horizon", { name: 'pgraft_node_2', heldBack: 3 }, []],
    ['a member that is away', { name: 'pgraft_node_2', heldBack: 9e6, idleSeconds: 600 }, ['npm start']],
  ])('judges the slot of %s', (_, more, commands) => {
    expect(on(server({ slots: [{ ...slot, ...more }] })).map(({ command }) => command)).toEqual(
      commands.map((text) => expect.stringContaining(text) as string),
    );
  });

  it('does not blame a consumer for the transaction that holds its slot back', () => {
    expect(on(server({ slots: [slot], sessions: [session(1, { heldBack: 9e6 })] }))).toMatchObject([
      { kind: 'long-transaction' },
    ]);
  });
});

it.each([
  ['that autovacuum keeps up with', {}, [], []],
  ['that no vacuum has visited lately', { wasVacuumed: false }, [], ['dead-rows']],
  ['without autovacuum', { hasAutovacuum: false }, [], ['dead-rows']],
  ['whose vacuum is held back', {}, [session(1, idle)], ['idle-transaction', 'dead-rows']],
])('judges the dead rows of a queue %s', (_, more, sessions, kinds) => {
  const vacuum = { isVacuumed: false, wasVacuumed: true, hasAutovacuum: true, ...more };
  const tables = [{ name: 'public.jobs', bytes: 2 ** 20, rows: 50, deadRows: 30_000, ...vacuum }];
  const findings = findingsOf({ servers: [server({ sessions })], databases: [database({ tables })] });
  expect(findings.map(({ kind }) => kind)).toEqual(kinds);
});

it('lists an unused index at once, and advises dropping it only after a week', () => {
  const after = (days: number) => {
    const index = { name: 'public.i', bytes: 2 ** 30, isPartitioned: false, seconds: days * 86_400 };
    return diagnosisOf(readings({ databases: [database({ unusedIndexes: [index] })] }));
  };
  expect(after(1)).toMatchObject({ outcome: 'clear', unusedIndexes: [{ since: '2029-12-31T12:00:00.000Z' }] });
  expect(after(8).findings[0]?.command).toContain('drop index concurrently public.i');
});

it('stays on one screen with 100 databases in the same trouble, and says what it leaves out', () => {
  const names = Array.from({ length: 100 }, (_, index) => `shop${index}`);
  const invalidIndexes = [{ name: 'public.i', bytes: 1, isNeeded: false }];
  const page = pageOf({
    databases: names.map((name) => database({ name, invalidIndexes })),
    unchecked: names.map((name) => ({
      check: 'unused-indexes',
      database: name,
      server: 'replica1',
      problem: 'it is down',
    })),
  });
  expect(page.split('\n').length).toBeLessThan(25);
  expect(page).toContain('There are 97 more');
  expect(page).toContain('- unused indexes in 100 databases on replica1: it is down');
});

it('does not call a cluster clear if a check is missing', () => {
  expect(diagnosisOf(readings()).outcome).toBe('clear');
  expect(diagnosisOf(readings({ unchecked: [{ check: 'pools', problem: 'no answer' }] })).outcome).toBe('incomplete');
});
