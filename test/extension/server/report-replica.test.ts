/** R44: three voters and a report replica. The tests build on each other. */
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker, secrets } from '../../support/node-container.js';
import { releasedImage } from '../../support/released-image.js';
import { newPrimary, replayWaits } from './rules/terms.js';
import { Server, ServerGroup, streams } from './server-group.js';
import { answers } from './slot-group.js';

vi.setConfig({ testTimeout: 180_000 });

let group: ServerGroup;
let voters: Server[];
let primary: Server;
let replica: Server;

const votingIds = "SELECT string_agg(node_id::text, ',' ORDER BY node_id) FROM pgraft_get_nodes() WHERE voter";
const replicaStream = "SELECT max(sync_state) FROM pg_stat_replication WHERE application_name ~ '^replica3_[0-9a-f]+$'";
const report = "FROM pg_stat_activity WHERE application_name = 'report'";
const standbys = () => voters.filter((server) => server !== primary);

async function settles(): Promise<void> {
  await answers(primary, streams, 2, 60_000);
  await answers(primary, replicaStream, 'async', 60_000);
  await group.write(primary);
  await group.everyRowThere(30_000);
  expect(await primary.value(votingIds)).toBe('1,2,3');
}

async function switchOver(to: Server): Promise<void> {
  // the answer may be lost when the former primary stops
  await primary.value('SELECT pgraft_transfer_leadership($1)', [to.id]).catch(() => undefined);
  primary = await newPrimary([to], 10_000);
  await answers(primary, streams, 2, 60_000);
}

beforeAll(async () => {
  group = await ServerGroup.create(['primary', 'replica1', 'replica2', 'replica3'], (_, { id }) =>
    // as with hosts, where a server that has heard no leader ends the sessions of applications (R32)
    id === 4 ? ['--env', 'PGRAFT_IS_REPORT_REPLICA=yes', '--env', 'PGRAFT_CONFIRM_MEMBERSHIP=yes'] : [],
  );
  [primary, voters, replica] = [group.primary, group.servers.slice(0, 3), group.servers[3] as Server];
  const initial = voters.map(({ member }) => member).join(',');
  for (const voter of voters) voter.configure({ initial_cluster: initial, formation_token: 'f0'.repeat(16) });
  await group.initialize();
  for (const standby of standbys()) group.clone(standby);
  await answers(primary, streams, 2, 60_000);
  await primary.shows({ writable: true }, 10_000);
  await primary.query('CREATE TABLE kept (id int PRIMARY KEY); CREATE TABLE sales AS SELECT 1 AS id');
  await primary.query('GRANT SELECT ON sales TO app');
  replica.configure({ initial_cluster: group.initialCluster });
  await replica.reaches({ phase: 'running' }, 60_000);
}, 180_000);
afterAll(() => {
  group.remove();
});
beforeEach(() => {
  group.showLogsOnFailure();
});

it('forms no group, is added without a vote, and is refused as a leader', async () => {
  await expect(replica.query('SELECT pgraft_init()')).rejects.toThrow('this server is a report replica');
  const values = [replica.id, replica.hostname, replica.raftPort];
  await primary.query('SELECT pgraft_add_node($1, $2, $3)', values, undefined, 30_000);
  await settles();
  await expect(primary.query('SELECT pgraft_transfer_leadership(4)')).rejects.toThrow('node 4 is a report replica');
});

it('confirms no commit', async () => {
  const senders = "SELECT array_agg(pid::text) FROM pg_stat_replication WHERE sync_state = 'quorum'";
  const pids = (await primary.value(senders)) as string[];
  primary.exec(['kill', '-STOP', ...pids]);
  const commit = primary.query('INSERT INTO sales VALUES (2)', [], undefined, 30_000);
  try {
    await answers(replica, 'SELECT count(*) FROM sales', 2);
    expect(await primary.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).toBe(1);
  } finally {
    primary.exec(['kill', '-CONT', ...pids]);
  }
  await commit;
});

it('keeps a query that blocks its replay through a switchover and a failover, and then catches up', async () => {
  const text = "SET application_name = 'report'; SELECT count(*), pg_sleep(170) FROM sales";
  const login = { user: 'app', password: secrets.application_password };
  const ended = replica.query(text, [], login, 180_000).catch((error: unknown) => error);
  await answers(replica, `SELECT count(*) ${report} AND wait_event = 'PgSleep'`, 1);
  await primary.query('TRUNCATE sales');
  await replayWaits(replica, 'relation', 10_000);

  await switchOver(standbys()[0] as Server);
  await group.write(primary);
  const killed = primary;
  docker(['kill', killed.hostname]);
  primary = await newPrimary(standbys(), 10_000);
  await group.write(primary);
  docker(['start', killed.hostname]);

  const { current_term: term } = await primary.status();
  const message = 'replay waits for a query, or is paused: it streams again when that has ended';
  await replica.shows({ current_term: term, message }, 10_000);
  const started = await replica.value('SELECT pg_postmaster_start_time()');
  await replica.query(`SELECT pg_cancel_backend(pid) ${report}`);
  expect(await ended).toMatchObject({ message: 'canceling statement due to user request' });
  await settles();
  expect(await replica.value('SELECT pg_postmaster_start_time()')).toEqual(started);
  await replica.shows({ role: 'standby', message: null }, 5_000);
});

it('is added again without a vote when it has new data', async () => {
  const before = replica.applicationName();
  replica.exec(['pgraft-node', 'reinit']);
  await eventually(
    'new data',
    () => replica.applicationName(),
    (name) => name !== before,
    60_000,
  );
  await settles();
});

it('gets no vote from a leader of a released version', { timeout: 600_000 }, async () => {
  const [older] = standbys() as [Server];
  const place = { ...group.place, image: await releasedImage('7b03924') };
  const { current_term: term } = await primary.status();
  docker(['stop', older.hostname]);
  docker(['rm', older.hostname]);
  new Server(place, older.name, older.id, older.ports, () => []).create();
  await older.shows({ role: 'standby', current_term: term }, 60_000);
  await settles();
  const newer = primary;
  await switchOver(older);

  // this gives the leader more time, and more barriers, than it needs to make a voter of a standby
  const [other] = standbys().filter((server) => server !== newer) as [Server];
  await primary.query('SELECT pgraft_remove_node($1)', [other.id], undefined, 30_000);
  const add = async () =>
    primary.query('SELECT pgraft_add_node($1, $2, $3)', [other.id, other.hostname, other.raftPort], undefined, 30_000);
  await eventually('the voter to be added again', add, Boolean, 60_000);
  await answers(primary, streams, 2, 60_000);
  expect(await primary.value(votingIds)).toBe('1,2,3');

  await switchOver(newer);
  await settles();
});
