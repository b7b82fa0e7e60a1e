import { afterAll, describe, expect, it } from 'vitest';
import { againstCheckpoints } from '../support/checkpoints.js';
import { eventually } from '../support/eventually.js';
import { everyStandbyReplayed } from '../support/missing-rows.js';
import { major } from '../support/postgres-version.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, restart, start, stop } from './verbs/containers.js';
import { whole } from './verify.js';
import { asSuperuser } from './write-alone.js';

const wal = `${major}/main/pg_wal`;
const deadline = 60_000;

let cluster: FaultCluster;
/** Removed late, because the logs of a failed test are saved after its afterEach. */
const formed: FaultCluster[] = [];
function removeFormed(): void {
  for (const one of formed.splice(0)) one.remove();
}
saveLogsOfFailed('linked-wal', () => cluster);
afterAll(removeFormed);

async function form(servers: number, settings = ''): Promise<FaultServer> {
  removeFormed();
  cluster = await FaultCluster.form(servers, {
    settings: `shared_buffers = '32MB'\nmax_wal_size = '512MB'\n${settings}`,
  });
  formed.push(cluster);
  await whole(cluster, deadline);
  const primary = await cluster.primary();
  await asSuperuser(primary, 'CREATE TABLE t (id serial)');
  return primary;
}

/** Commits a row in each of so many segments. @returns their names */
async function fillSegments(server: FaultServer, count: number): Promise<string[]> {
  const one = ['INSERT INTO t DEFAULT VALUES', 'SELECT pg_walfile_name(pg_switch_wal())'];
  return (await asSuperuser(server, ...Array.from({ length: count }, () => one).flat())).split('\n');
}

const rowsOf = async (server: FaultServer) => Number(await asSuperuser(server, 'SELECT count(*) FROM t'));
const sharedFiles = async (server: FaultServer) =>
  server.exec('find', wal, '-ignore_readdir_race', '-type', 'f', '-links', '+1');

describe('R27: no two names in pg_wal share a file', () => {
  it('so a server that has recycled its WAL several times loses no row when it is killed', async () => {
    const server = await form(1, "wal_keep_size = 0\nmin_wal_size = '64MB'");
    for (let round = 0; round < 4; round += 1) {
      await fillSegments(server, 6);
      await asSuperuser(server, 'CHECKPOINT');
    }
    expect.soft(await sharedFiles(server)).toBe('');
    // through all recycled segments, and too few for a checkpoint
    await fillSegments(server, 24);
    await kill(server).inject();
    await start(server);
    await whole(cluster, deadline);
    expect(await rowsOf(server)).toBe(48);
  });

  it('and a standby that missed two promotions in one segment still follows', async () => {
    const first = await form(3);
    const [away] = cluster.others(first) as [FaultServer];
    await fillSegments(first, 1);
    await asSuperuser(first, 'INSERT INTO t DEFAULT VALUES');
    await everyStandbyReplayed(first, [away], deadline);
    await kill(away).inject();
    for (let promotion = 0; promotion < 2; promotion += 1) {
      const primary = await cluster.primary(deadline);
      await kill(primary).inject();
      await start(primary);
      await asSuperuser(await cluster.primary(deadline), 'INSERT INTO t DEFAULT VALUES');
    }
    const primary = await cluster.primary();
    const history = await primary.exec('sh', '-c', `cat "$(ls ${wal}/*.history | tail -n 1)"`);
    const forks = (history.match(/\w+\/\w+/g) ?? []).slice(-2);
    const segments = await asSuperuser(primary, ...forks.map((fork) => `SELECT pg_walfile_name('${fork}')`));
    expect(forks).toHaveLength(2);
    expect(new Set(segments.split('\n')).size).toBe(1);

    const since = new Date();
    await start(away);
    await whole(cluster, deadline);
    await everyStandbyReplayed(primary, [away], deadline);
    expect(await rowsOf(away)).toBe(4);
    expect(await away.log(since)).not.toMatch(/has to be (rewound|cloned)|has already been removed/);
    for (const server of cluster.servers) expect(await sharedFiles(server), server.name).toBe('');
  });

  it('and a standby whose recovery needs an overwritten segment lets no server with less be promoted', async () => {
    const primary = await form(3);
    const [holed, behind] = cluster.others(primary) as [FaultServer, FaultServer];
    await kill(behind).inject();
    const [, overwritten = '', , later = ''] = await fillSegments(primary, 5);
    await kill(holed, primary).inject();
    await holed.onVolume(`cd ${wal} && ln -f ${later} ${overwritten}`);
    const since = new Date();
    await start(holed);
    await start(behind);
    const elected = async () => (await holed.log(since)) + (await behind.log(since));
    await eventually('an election', elected, (log) => /node \d leads, in term/.test(log), deadline);
    await start(primary);
    await whole(cluster, deadline);
    await everyStandbyReplayed(await cluster.primary(), cluster.others(await cluster.primary()), deadline);
    expect(await Promise.all(cluster.servers.map(rowsOf))).toEqual([5, 5, 5]);
    expect(await holed.log(since)).toContain('recovery needs it: the data is copied');
  });

  it('and the only server does not give up the writes behind such a segment until it is told to', async () => {
    const server = await form(1);
    await asSuperuser(server, 'CHECKPOINT');
    await server.onVolume(`touch ${major}/main/${againstCheckpoints}`);
    const [, overwritten = '', , later = ''] = await fillSegments(server, 5);
    await kill(server).inject();
    await server.onVolume(`rm ${major}/main/${againstCheckpoints} && cd ${wal} && ln -f ${later} ${overwritten}`);
    await start(server);
    await server.node.reaches({ phase: 'rejoining', reason: 'searching' }, deadline);
    const [, file = ''] = /remove (\S+) and restart the container/.exec(await server.log()) ?? [];
    await server.exec('rm', file);
    await restart(server).inject();
    await whole(cluster, deadline);
    expect(await rowsOf(server)).toBe(1);
  });

  it('after a start on a volume where they did, and all WAL that is left can be read', async () => {
    const server = await form(1);
    const [, overwritten = '', oldest = '', , later = '', last = ''] = await fillSegments(server, 6);
    await stop(server).inject();
    await server.onVolume(`cd ${wal} && ln -f ${later} ${overwritten} && ln ${last} ${last.slice(0, -2)}40`);
    await start(server);
    await whole(cluster, deadline);
    expect.soft(await sharedFiles(server)).toBe('');
    const first = "SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}'";
    expect(await asSuperuser(server, first)).toBe(oldest.slice(8));
    await server.exec('pg_waldump', '--quiet', '--path', wal, oldest, last);
    expect(await rowsOf(server)).toBe(6);
  });
});
