/** R40: consumers get as many slots and senders as they may, and the servers get theirs all the same. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { docker, secrets } from '../../support/node-container.js';
import { ReplicationConnections } from '../../support/replication-connections.js';
import { ServerGroup, type Server } from './server-group.js';
import { answers, SlotGroup } from './slot-group.js';

vi.setConfig({ testTimeout: 150_000 });

const theirs = "FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'";
const names = `SELECT coalesce(string_agg(slot_name, ' ' ORDER BY slot_name), '') ${theirs}`;
const createMany = (count: number) =>
  `SELECT count(pg_create_physical_replication_slot('s' || i)) FROM generate_series(1, ${count}) i`;
const urlOf = ({ ports }: Server) =>
  `postgres://postgres:${secrets.superuser_password}@127.0.0.1:${ports.postgres}/postgres`;
const command = (server: Server, text: string, kind = 'database') =>
  server.attempt(['psql', '-U', 'postgres', '-d', `dbname=postgres replication=${kind}`, '-c', text]);

const connections = new ReplicationConnections();
afterEach(async () => connections.close());

describe('a server with a limit of 2', () => {
  let group: ServerGroup;
  let server: Server;
  const full = 'all 2 slots for consumers are in use';
  beforeAll(async () => {
    const env = ['--env', 'PGRAFT_MAX_CONSUMERS=2', '--env', 'PGRAFT_LOGICAL_REPLICATION=on'];
    group = await ServerGroup.create(['primary'], () => env);
    await group.form();
    server = group.primary;
  });
  afterAll(() => {
    group.remove();
  });
  beforeEach(async () => {
    group.showLogsOnFailure();
    await server.query(`SELECT pg_drop_replication_slot(slot_name) ${theirs}`);
  });

  it('refuses a third slot, however it is made', async () => {
    await server.query("SELECT pg_create_logical_replication_slot('a', 'pgoutput')");
    expect(command(server, 'CREATE_REPLICATION_SLOT b PHYSICAL RESERVE_WAL', 'true').status).toBe(0);
    for (const statement of [
      "SELECT pg_create_logical_replication_slot('c', 'pgoutput')",
      "SELECT * FROM pg_create_physical_replication_slot('c', temporary => true)",
      "SELECT pg_copy_logical_replication_slot('a', 'c')",
      "SELECT pg_copy_physical_replication_slot('b', 'c')",
      "DO $$ DECLARE r record; BEGIN r := pg_create_physical_replication_slot('c'); END $$",
      "DO $$ BEGIN PERFORM pg_create_physical_replication_slot('c'); END $$",
    ])
      await expect(server.query(statement), statement).rejects.toThrow(full);
    expect(command(server, 'CREATE_REPLICATION_SLOT c LOGICAL pgoutput').stderr).toContain(full);
    expect(command(server, 'CREATE_REPLICATION_SLOT c TEMPORARY PHYSICAL', 'true').stderr).toContain(full);
    expect(await server.value(names)).toBe('a b');
    expect(await server.value('SELECT count(*) FROM pgraft_lost_slots')).toBe(0);
  });

  it('keeps the rows that a replication session writes after its slot was refused', async () => {
    await server.query(createMany(2));
    await server.query('CREATE TABLE after_refusal (n int)');
    // a reader that took the open transaction for ended would mark its row as aborted
    const reader = "\\! psql -U postgres -c 'SELECT pg_current_xact_id()' -c 'TABLE after_refusal'";
    const steps = [
      'CREATE_REPLICATION_SLOT c LOGICAL pgoutput',
      'BEGIN',
      'INSERT INTO after_refusal VALUES (1)',
      reader,
      'COMMIT',
    ];
    const session = ['psql', '-U', 'postgres', '-d', 'dbname=postgres replication=database'];
    const { stdout, stderr } = server.attempt([...session, ...steps.flatMap((step) => ['-c', step])]);
    expect(stderr).toContain(full);
    expect(stdout).toMatch(/\(0 rows\)\s+COMMIT/);
    expect(await server.value('SELECT count(*) FROM after_refusal')).toBe(1);
  });

  it('refuses a third replication connection', async () => {
    expect(await connections.fill(urlOf(server))).toContain('all 2 replication connections for consumers are in use');
    expect(connections.count).toBe(2);
  });
});

describe('three servers without a declared limit', () => {
  let site: SlotGroup;
  beforeAll(async () => {
    site = await SlotGroup.create([]);
    await site.form();
  });
  afterAll(() => {
    site.group.remove();
  });
  beforeEach(() => {
    site.group.showLogsOnFailure();
  });

  it('give consumers every sender that the standbys leave, but not the one of a standby that is down', async () => {
    const { primary } = site;
    const [standby] = site.standbys as [Server];
    expect(await connections.fill(urlOf(primary))).toContain('exceeds "max_wal_senders" (currently 20)');
    expect(connections.count).toBe(18);
    docker(['stop', standby.hostname]);
    await answers(primary, 'SELECT count(*) FROM pg_stat_replication', 19, 20_000);
    expect(await connections.fill(urlOf(primary))).toContain('the last replication connection is kept for the servers');
    docker(['start', standby.hostname]);
    await site.settle();
    expect(primary.log()).not.toContain('the servers need its sender');
    expect(connections.count).toBe(18);
  });

  it('clone a standby while consumers have all slots and all senders', async () => {
    const { primary, group } = site;
    const [standby] = site.standbys as [Server];
    await primary.query(createMany(20), [], undefined, 60_000);
    await expect(primary.query(createMany(1))).rejects.toThrow('all 20 slots for consumers');
    await connections.fill(urlOf(primary));
    standby.dispose();
    await answers(primary, 'SELECT count(*) FROM pg_stat_replication', 19, 20_000);
    standby.create();
    await standby.reaches({ phase: 'waiting' });
    standby.configure();
    group.clone(standby);
    await standby.reaches({ phase: 'running' }, 90_000);
    expect(primary.log()).toContain('the servers need its sender');
    expect(await primary.value(`SELECT count(*) ${theirs}`)).toBe(20);
  });
});
