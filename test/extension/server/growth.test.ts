/** A cluster of one server becomes one of two, and one again, while it is written to. */
import { expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { secrets } from '../../support/node-container.js';
import { shareServers } from '../../support/shared-servers.js';
import { WriteLoad } from '../../support/write-load.js';
import { findLost, isAcknowledged, rangesQuery, type Range } from '../../support/write-record.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';

const login = { user: 'postgres', password: secrets.superuser_password, database: 'postgres' };
const patience = { connect: 5_000, statement: 20_000 };
const changeDeadline = 30_000;
const warm = 200;
const names = 'SHOW synchronous_standby_names';

let group: ServerGroup;
let load: WriteLoad;
let isAdded: boolean;

shareServers(async ({ own, atEnd }) => {
  isAdded = false;
  group = own(await ServerGroup.create(['primary', 'replica1']));
  group.primary.configure();
  await group.initialize();
  await group.primary.query('SELECT pgraft_init()');
  await group.primary.shows({ role: 'primary', writable: true }, wide);
  const [newcomer] = group.standbys as [Server];
  newcomer.configure();
  group.clone(newcomer);
  await newcomer.reaches({ phase: 'running' }, wide);
  const endpoints = group.servers.map(({ ports }) => ({ host: '127.0.0.1', port: ports.postgres }));
  load = await WriteLoad.begin({ endpoints, login, clients: 8, patience });
  atEnd(async () => load.end());
});

const goesOn = async () => {
  const already = load.acknowledged;
  const enough = (now: number) => now >= already + warm;
  await eventually(`${warm} more acknowledged writes`, () => load.acknowledged, enough, wide);
};
const change = async (text: string, values: readonly unknown[]) => {
  const { rows } = await group.primary.query<{ done: boolean }>(text, values, undefined, changeDeadline);
  expect(rows).toEqual([{ done: true }]);
};
const add = async ({ id, hostname, raftPort }: Server) => {
  await change('SELECT pgraft_add_node($1, $2, $3) AS done', [id, hostname, raftPort]);
  isAdded = true;
};
const everyRowOn = async (server: Server) => {
  const acknowledged = load.writes.filter(isAcknowledged);
  const lost = async () => findLost(acknowledged, (await server.query<Range>(rangesQuery)).rows);
  await eventually(`every acknowledged row on ${server.name}`, lost, (rows) => rows.length === 0, wide);
};

it('asks the second server for each commit as soon as it is a voter, and no commit fails meanwhile', async () => {
  const [newcomer] = group.standbys as [Server];
  await goesOn();
  expect(await group.primary.value(names)).toBe('');
  await add(newcomer);
  await goesOn();
  expect(await group.primary.value(names)).toBe(`ANY 1 ("${newcomer.applicationName()}")`);
  expect((await serving(group, wide)).primary).toBe(group.primary);
  expect([...load.failures]).toEqual([]);
  await everyRowOn(newcomer);
});

it('asks no standby when the second server is removed, and drops its slot and its stream', async () => {
  const [removed] = group.standbys as [Server];
  if (!isAdded) await add(removed);
  await change('SELECT pgraft_remove_node($1) AS done', [removed.id]);
  await goesOn();
  expect(await group.primary.value(names)).toBe('');
  expect([...load.failures]).toEqual([]);
  const left = `SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_stat_replication)`;
  const looks = () => group.primary.value(left);
  await eventually('no slot and no stream to be left', looks, (count) => count === 0, wide);
  await removed.shows({ state: 'unavailable', role: 'waiting' }, wide);
  const slots = () => removed.value('SELECT count(*) FROM pg_replication_slots');
  await eventually('no slot to be left there', slots, (count) => count === 0, wide);
  await everyRowOn(group.primary);
});
