import { describe, expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Outcome } from '../../../../../scripts/lib/shell.js';
import { findServerObstacles } from '../../../../../scripts/operations/checks/obstacles.js';
import type { ServerFacts } from '../../../../../scripts/access/server-facts.js';
import { failed, fakeDocker, ok } from '../../fakes.js';
import { alterSystemFile, declare, deployed, entry, facts, reloadableFile, running } from '../server-facts.js';

const before = declare();
const rolled = declare({ postgresSettings: { shared_buffers: '64MB' } });

const find = async (cluster: HookCluster, answer: (program: string) => Outcome) =>
  findServerObstacles(
    [deployed(before)],
    cluster,
    fakeDocker([], (_, [program = '']) => answer(program)),
  );
const findWith = async (cluster: HookCluster, changes: Partial<ServerFacts>) =>
  find(cluster, () => ok(JSON.stringify(facts(changes))));
const refusals = async (cluster: HookCluster, changes: Partial<ServerFacts>) =>
  (await findWith(cluster, changes)).refusals.join('\n');

describe('a deploy is refused', () => {
  it('when a server has a logical slot, with which it would not start', async () => {
    const slot = { logicalSlots: ['debezium'] };
    expect(await refusals(rolled, slot)).toContain('pgraft-primary has logical replication slots (debezium)');
    expect(await refusals(declare({ postgresSettings: { wal_level: 'logical' } }), slot)).toBe('');
  });

  it('when logicalReplication is turned off while a slot exists, and not when it is turned on', async () => {
    const on = declare({ logicalReplication: true });
    const turnedOff = async (cluster: HookCluster, logicalSlots: string[]) => {
      const docker = fakeDocker([], () => ok(JSON.stringify(facts({ logicalSlots }))));
      return (await findServerObstacles([deployed(on)], cluster, docker)).refusals.join('\n');
    };
    for (const off of [before, declare({ postgresSettings: { wal_level: 'logical' } })]) {
      expect(await turnedOff(off, ['debezium'])).toContain('slots (debezium), which need logicalReplication');
      expect(await turnedOff(off, [])).toBe('');
    }
    expect(await refusals(on, { logicalSlots: ['debezium'] })).toBe('');
  });

  it('when its switchover would lose a slot', async () => {
    const on = { logicalReplication: true };
    const servers = [1, 2].map((node) => deployed(declare(on), node));
    const refused = async (slot: object, { cluster = declare(on, 'i:2'), copied = false, count = 2 } = {}) => {
      const validSlots = [{ name: 'cdc', failover: true, active: true, ...slot }];
      const standby = facts({ standby: true, validSlots: copied ? validSlots : [] });
      const docker = fakeDocker([], (name) =>
        ok(JSON.stringify(name === 'pgraft-primary' ? facts({ validSlots }) : standby)),
      );
      return (await findServerObstacles(servers.slice(0, count), cluster, docker)).refusals.join('\n');
    };
    expect(await refused({ failover: false })).toContain('would lose the slot cdc: it was made without failover');
    expect(await refused({ active: false })).toMatch(/would lose the slot cdc: .* none is connected/);
    expect(await refused({})).toBe('');
    expect(await refused({ active: false }, { copied: true })).toBe('');
    expect(await refused({ failover: false }, { count: 1 })).toBe('');
    expect(await refused({ failover: false }, { cluster: declare({ ...on, nodes: 5 }) })).toBe('');
  });

  it('when a server that is replaced has data outside its volume', async () => {
    const outside = { tablespaces: ['fast in /fast'] };
    expect(await refusals(rolled, outside)).toContain('has tablespaces outside of its volume (fast in /fast)');
    expect(await refusals(declare({ nodes: 5 }), outside)).toBe('');
  });

  it('when more transactions are prepared than the lowered limit allows', async () => {
    const held = { running: { max_prepared_transactions: running('10') }, prepared: ["'x' in database app"] };
    expect(await refusals(rolled, held)).toContain("from 10 to 0 while it has prepared transactions ('x' in database");
    expect(await refusals(declare({ postgresSettings: { max_prepared_transactions: 1 } }), held)).toBe('');
  });

  it.each([
    ['two servers', [1, 2], 2, 'primary', true],
    ['a shrink to one server', [1, 2], 1, 'primary', true],
    ['a shrink away from the leader', [1, 2], 1, 'replica1', true],
    ['one server', [1], 1, 'primary', false],
    ['a growth from one server', [1], 3, 'primary', false],
    ['a standby cluster', [1, 2], 2, 'none', false],
  ])('when one limit is raised and another lowered, if a primary has a standby: %s', async (...row) => {
    const [, ids, nodes, leader, isRefused] = row;
    const tuned = declare({ nodes, postgresSettings: { max_connections: 200, max_worker_processes: 8 } });
    const limits = { max_connections: running('100'), max_worker_processes: running('9') };
    const docker = fakeDocker([], (name) =>
      ok(JSON.stringify(facts({ standby: name !== `pgraft-${leader}`, running: limits }))),
    );
    const servers = ids.map((id) => deployed(before, id));
    const found = await findServerObstacles(servers, tuned, docker);
    expect(found.refusals).toEqual(isRefused ? [expect.stringContaining('in two deploys: first with')] : []);
  });

  it('for such limits also if the standby is stopped, but not if an interrupted deploy has only added it', async () => {
    const tuned = declare({ nodes: 2, postgresSettings: { max_connections: 200, max_worker_processes: 8 } });
    const limits = { max_connections: running('100'), max_worker_processes: running('9') };
    const docker = fakeDocker([], () => ok(JSON.stringify(facts({ running: limits }))));
    const beside = async (madeBy: HookCluster) => {
      const second = { ...deployed(madeBy, 2), status: 'exited' as const };
      return (await findServerObstacles([deployed(before), second], tuned, docker)).refusals;
    };
    expect(await beside(before)).toEqual([expect.stringContaining('in two deploys')]);
    expect(await beside(tuned)).toEqual([]);
  });

  it('when ALTER SYSTEM overrides a declared setting with another value', async () => {
    const cluster = declare({ postgresSettings: { work_mem: '8MB' } });
    const overridden = async (value: string) =>
      refusals(cluster, {
        running: { work_mem: running('8192', { unit: 'kB', context: 'user' }) },
        files: [entry('work_mem', value, alterSystemFile), entry('jit', 'on', alterSystemFile)],
      });
    expect(await overridden('16MB')).toContain('run "ALTER SYSTEM RESET work_mem" there');
    expect(await overridden('8192')).toBe('');
  });
});

describe('a server that gives no answer', () => {
  const timedOut: Outcome = { ...failed('took too long'), timedOut: true };

  it.each([
    ['its query times out', timedOut, ok('accepting connections')],
    ['its query fails', failed('out of memory'), ok('accepting connections')],
    ['its answer is cut off', ok('{"standby": fa'), ok('accepting connections')],
    ['every command times out', timedOut, timedOut],
  ])('stops the deploy if %s', async (_, query, ready) => {
    const { unanswered } = await find(rolled, (program) => (program === 'pg_isready' ? ready : query));
    expect(unanswered).toEqual([expect.stringContaining('pgraft-primary could not be checked')]);
  });

  it('is left unchecked if its PostgreSQL is down, so that the deploy can repair it', async () => {
    const found = await find(rolled, () => ({ ...failed('no socket'), stdout: '/run:5432 - no response' }));
    expect(found).toMatchObject({ refusals: [], unanswered: [], unchecked: [expect.stringContaining('primary')] });
  });
});

describe('a setting of a library', () => {
  const postgresSettings = { 'auto_explain.log_min_duratio': '1s' };
  const untried = [expect.stringContaining('libraries accept auto_explain.log_min_duratio')];
  const added = { preloadLibraries: ['pg_stat_statements', 'auto_explain'] };

  it.each([
    ['a library is added', declare({ postgresSettings, ...added })],
    ['a library is removed', declare({ postgresSettings, preloadLibraries: [] })],
    ['the image changes', declare({ postgresSettings }, 'i:2')],
  ])('is unchecked when %s', async (_, cluster) => {
    expect((await findWith(cluster, {})).unchecked).toEqual(untried);
  });

  it('is unchecked before there is a server', async () => {
    const docker = fakeDocker([], () => ok(''));
    expect((await findServerObstacles([], declare({ postgresSettings }), docker)).unchecked).toEqual(untried);
  });

  it('leaves no doubt if a server has tried it, or if there is none', async () => {
    expect((await findWith(declare({ postgresSettings }), {})).unchecked).toEqual([]);
    expect((await findWith(declare({ ...added, backup: {} }, 'i:2'), {})).unchecked).toEqual([]);
  });
});

describe('a restart is foreseen', () => {
  const name = 'timescaledb.max_background_workers';
  const restarts = async (postgresSettings: object, file: string) =>
    (await findWith(declare({ postgresSettings }), { running: { [name]: running('16', { file }) } })).restarts;
  const foreseen = [{ container: 'pgraft-primary', settings: [name] }];

  it('when a setting that a library reads at a start is changed or withdrawn, and only then', async () => {
    expect(await restarts({ [name]: 32 }, '')).toEqual(foreseen);
    expect(await restarts({}, reloadableFile)).toEqual(foreseen);
    expect(await restarts({ [name]: 16 }, '')).toEqual([]);
    expect(await restarts({ work_mem: '8MB' }, '')).toEqual([]);
  });

  it('not in a standby cluster, whose deploy makes none, but once that is promoted', async () => {
    const cluster = { ...declare({ postgresSettings: { [name]: 32 } }), standbyOf: { cluster: 'east' } };
    const withRole = async (standby: boolean) =>
      (await findWith(cluster, { standby, running: { [name]: running('16', { file: '' }) } })).restarts;
    expect([await withRole(true), await withRole(false)]).toEqual([[], foreseen]);
  });
});
