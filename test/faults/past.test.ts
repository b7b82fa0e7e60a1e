/** A machine or a volume that returns from the past takes no part in the cluster. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { problemsOf } from '../../scripts/status/health.js';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { kill, restart, start, stop } from './verbs/containers.js';
import { split } from './verbs/network.js';
import { whole } from './verify.js';

const deadline = 60_000;
const notMember = 'this server is no longer a member of its cluster';

let cluster: FaultCluster;
let scripts: Scripts;

beforeAll(async () => {
  cluster = await FaultCluster.form(3);
  scripts = openScripts(cluster);
  await whole(cluster, deadline);
  await (await cluster.primary()).query('CREATE TABLE notes (note text)', [], application);
});
saveLogsOfFailed('past', () => cluster);
afterAll(() => {
  scripts.close();
  cluster.remove();
});

const write = async (server: FaultServer, note: string) =>
  server.query('INSERT INTO notes VALUES ($1)', [note], application, deadline);
/** Over the local socket, as an administrator reads a server that admits no application. */
const notesOn = async (server: FaultServer) =>
  server.exec('psql', '-XAt', '--dbname', 'app', '--command', 'SELECT note FROM notes').catch(String);
const incarnation = async (server: FaultServer) => server.exec('cat', `${major}/main/pgraft.incarnation`);

describe('R39: a volume that was put back from a snapshot', () => {
  it('gives no vote to a standby that has seen it since, so an acknowledged row stays', async () => {
    const primary = await cluster.primary();
    const [restored, behind] = cluster.others(primary) as [FaultServer, FaultServer];
    const before = await incarnation(restored);
    await stop(restored).inject();
    await restored.onVolume(`mkdir snapshot; cp -a ${major} pgraft cluster snapshot`);
    await start(restored);
    await whole(cluster, deadline);
    // a server stores what it has heard once a second
    await eventually(
      'five seconds since its start',
      async () => restored.query<{ up: boolean }>("SELECT now() - pg_postmaster_start_time() > '5 s' AS up"),
      ([row]) => row?.up === true,
      deadline,
    );
    await stop(behind).inject();
    await write(primary, 'after the snapshot');
    await kill(primary, restored).inject();
    await restored.onVolume(`rm -r ${major} pgraft cluster; mv snapshot/* .; rmdir snapshot`);

    await start(behind);
    await start(restored);
    const outcome = async () => {
      if ((await cluster.statuses()).some((status) => status?.writable === true)) return 'a primary without the row';
      return /its volume was put back/.exec(await restored.log())?.[0];
    };
    expect(await eventually('a verdict', outcome, Boolean, deadline)).toBe('its volume was put back');

    await start(primary);
    await whole(cluster, deadline);
    expect(await notesOn(await cluster.primary())).toContain('after the snapshot');
    expect(await incarnation(restored)).not.toBe(before);
    for (const server of cluster.others(restored)) expect(await server.log()).not.toContain('was put back');
  });
});

describe('R38: a majority that returns after a recovery', () => {
  let survivor: FaultServer;
  let old: FaultServer[];
  let incarnations: string[];

  const refusesApplications = async (server: FaultServer) => {
    const login = async () => server.query('SELECT 1', [], application).then(() => 'admitted', String);
    await eventually(`${server.name} to refuse applications`, login, (seen) => seen.includes(notMember), deadline);
  };
  const keepsData = async (server: FaultServer) =>
    eventually(
      `the data of ${server.name}`,
      async () => notesOn(server),
      (notes) => notes.includes('given up'),
      deadline,
    );

  it('stops serving, and keeps the writes that the recovery gave up', async () => {
    await whole(cluster, deadline);
    const primary = await cluster.primary();
    [survivor] = cluster.others(primary) as [FaultServer];
    old = cluster.others(survivor);
    incarnations = await Promise.all(old.map(incarnation));
    const outage = split(cluster, [survivor]);
    await outage.inject();
    await write(primary, 'given up');
    // refused for as long as it believes in its leader
    const recover = async () => survivor.exec('pgraft-node', 'recover').then(() => '', String);
    await eventually('the recovery to begin', recover, (refusal) => refusal === '', deadline);
    const isWritable = async () => (await survivor.status().catch(() => undefined))?.writable;
    await eventually('the survivor to accept writes', isWritable, Boolean, deadline);

    await outage.heal();
    for (const server of old) await refusesApplications(server);
    for (const server of old) await keepsData(server);
    await write(survivor, 'recovered');
    expect(await primary.log()).toMatch(/the cluster was recovered without this server.*pgraft-node forget/);
    const isStandby = async () => primary.exec('psql', '-XAtc', 'SELECT pg_is_in_recovery()').catch(String);
    await eventually('the old primary to be in recovery', isStandby, (seen) => seen === 't', deadline);
  });

  it('stays stopped after a restart that reaches no survivor, and recover does not add it', async () => {
    const outage = stop(survivor);
    await outage.inject();
    await Promise.all(old.map(async (server) => restart(server).inject()));
    for (const server of old) await refusesApplications(server);
    await outage.heal();
    expect(await cluster.primary(deadline)).toBe(survivor);
    expect(await scripts.plan(survivor)).toMatchObject({ kind: 'stop' });
    expect(problemsOf(await scripts.view()).join()).toContain('the cluster was recovered without this server');
    for (const server of old) await keepsData(server);
    expect(await Promise.all(old.map(incarnation))).toEqual(incarnations);
  });

  it('joins the recovered cluster once an operator gives those writes up', async () => {
    for (const server of old) await server.exec('pgraft-node', 'forget');
    for (const { node } of old) await node.reaches({ raft: 'none', phase: 'running' }, deadline);
    await scripts.recover(survivor);
    await whole(cluster, deadline);
    for (const server of old) {
      const isCurrent = (notes: string) => notes.includes('recovered') && !notes.includes('given up');
      await eventually(`the rows of ${server.name}`, async () => notesOn(server), isCurrent, deadline);
    }
  });
});
