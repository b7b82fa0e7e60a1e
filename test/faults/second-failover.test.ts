import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { byDepth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { everyStandbyReplayed } from '../support/missing-rows.js';
import { docker } from '../support/shell.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { during } from './fault.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill } from './verbs/containers.js';
import { partition } from './verbs/network.js';
import { unhurried, whole } from './verify.js';
import { asSuperuser, shareCheckpoint } from './write-alone.js';

const pairs = byDepth({ small: 1, full: 10 });
const dirtyMegabytes = 200;
/** Milliseconds from the beginning of one fault to that of the next, and of a fault. */
const apart = 20_000;
const faultLasts = 4_000;
const deadline = 180_000;
/** Each of the four pairs in turn. A cut under load always leaves WAL that no other server has. */
const kinds = ['kill', 'cut', 'cut', 'kill', 'cut', 'cut', 'kill', 'kill'];

/** Milliseconds of Unix time. */
interface Span {
  readonly from: number;
  readonly to: number;
}

interface Strike {
  readonly victim: FaultServer;
  readonly timeline: string;
  readonly at: number;
}

let cluster: FaultCluster;

beforeAll(async () => {
  const wal = "max_wal_size = '2GB'\nwal_keep_size = '256MB'\nmax_slot_wal_keep_size = '8GB'";
  cluster = await FaultCluster.form(3, { settings: `shared_buffers = '384MB'\n${wal}` });
  await whole(cluster, deadline);
  const primary = await cluster.primary();
  // a row on each page, so that little WAL dirties them all
  const ballast = `CREATE TABLE ballast WITH (fillfactor = 10, autovacuum_enabled = off) AS
    SELECT 0 AS n, repeat('x', 500) AS line FROM generate_series(1, ${dirtyMegabytes * 128})`;
  await asSuperuser(primary, 'CREATE EXTENSION pg_buffercache', 'CREATE EXTENSION pg_prewarm', ballast);
  await primary.exec('env', 'PGOPTIONS=-c role=app', 'pgbench', '--initialize', '--quiet', '--scale=2', 'app');
  await shareCheckpoint(primary);
}, 2 * deadline);
saveLogsOfFailed('second-failover', () => cluster);
afterAll(() => {
  cluster.remove();
});

/** Eight clients that follow the primary. @returns a function that ends them, and gives their transactions */
async function startPgbench(): Promise<() => Promise<Span[]>> {
  const hosts = cluster.endpoints.map(({ host, port }) => `${host}:${port}`).join();
  const url = `postgresql://app@${hosts}/app?target_session_attrs=primary&connect_timeout=2`;
  const loop = `until [ -e stop ]; do pgbench -n -N -c8 -T5 --log '${url}' || sleep 0.1; done; touch stopped; sleep infinity`;
  const options = ['--detach', '--no-healthcheck', '--network=host', '--workdir=/tmp', '--entrypoint=sh'];
  const id = await docker('run', ...options, `--env=PGPASSWORD=${application.password}`, ensureImage(), '-c', loop);
  onTestFinished(async () => {
    await docker('rm', '--force', '--volumes', id);
  });
  return async () => {
    await docker('exec', id, 'sh', '-c', 'touch stop; until [ -e stopped ]; do sleep 0.1; done');
    const log = await docker('exec', id, 'sh', '-c', 'cut -d " " -f 3,5,6 pgbench_log.*');
    return log.split('\n').map((line) => {
      const [took = NaN, seconds = NaN, microseconds = NaN] = line.split(' ').map(Number);
      const to = seconds * 1000 + microseconds / 1000;
      return { from: to - took / 1000, to };
    });
  };
}

/** Repeated if a restartpoint has written them meanwhile. */
async function dirtyBuffers(): Promise<void> {
  const measure = async (server: FaultServer) =>
    Number(await asSuperuser(server, 'SELECT buffers_dirty / 128 FROM pg_buffercache_summary()'));
  const dirty = async () => {
    const primary = await cluster.primary(deadline);
    // a scan of so large a table would reuse a few buffers
    await asSuperuser(primary, "SELECT pg_prewarm('ballast')", 'UPDATE ballast SET n = n + 1');
    await everyStandbyReplayed(primary, cluster.others(primary), deadline);
    return Math.min(...(await Promise.all(cluster.servers.map(measure))));
  };
  await eventually('dirty buffers on every server', dirty, (least) => least >= dirtyMegabytes, deadline);
}

async function strike(earlier: readonly Strike[]): Promise<Strike> {
  const last = earlier.at(-1)?.at;
  await sleep(Math.max(0, (last ?? 0) + apart - Date.now()));
  const victim = await cluster.primary(deadline);
  const timeline = await asSuperuser(victim, 'SELECT promotion_timeline FROM pgraft_get_cluster_status()');
  const fault =
    kinds[earlier.length % kinds.length] === 'kill' ? kill(victim) : partition(cluster, victim, 'to and from');
  const at = Date.now();
  console.info(
    `${fault.what}${last === undefined ? '' : `, ${((at - last) / 1000).toFixed(1)} s after the last fault`}`,
  );
  await during(fault, async () => sleep(faultLasts));
  return { victim, timeline, at };
}

/** From the opening of commits to the end of the first checkpoint, or of the requested one unless PostgreSQL skips that. */
function hurriedIn(log: string): (Span & { readonly megabytes: number })[] {
  const timeOf = (line: string) => Date.parse(line.slice(0, line.indexOf(' ')));
  return log.split(/^(?=.*(?:commits are accepted|entering standby mode))/m).flatMap((run) => {
    if (!run.includes('commits are accepted')) return [];
    const count = /checkpoint complete[^]*checkpoint starting: immediate$/m.test(run) ? 2 : 1;
    const ends = [...run.matchAll(/^.*checkpoint complete: wrote (\d+)/gm)].slice(0, count);
    const last = ends.at(-1)?.[0];
    const megabytes = ends.reduce((sum, [, buffers]) => sum + Number(buffers) / 128, 0);
    return last === undefined ? [] : { from: timeOf(run), to: timeOf(last), megabytes };
  });
}

function p99(commits: readonly Span[]): string {
  const times = commits.map(({ from, to }) => to - from).sort((one, other) => one - other);
  return `${times[Math.ceil(times.length * 0.99) - 1]?.toFixed(1) ?? 'unknown'} ms (n = ${times.length})`;
}

it(
  `R19: no former primary is cloned for lack of a checkpoint, in ${pairs} pairs of faults under pgbench`,
  async () => {
    const since = new Date();
    const stopPgbench = await startPgbench();
    const strikes: Strike[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      await dirtyBuffers();
      strikes.push(await strike(strikes));
      strikes.push(await strike(strikes));
      await whole(cluster, deadline, unhurried);
    }
    const commits = await stopPgbench();
    const logs = await Promise.all(cluster.servers.map(async (server) => server.log(since)));
    const linesWith = (text: string) => logs.flatMap((log) => log.split('\n')).filter((line) => line.includes(text));
    const hurried = logs.flatMap(hurriedIn);
    const isHurried = (commit: Span) => hurried.some(({ from, to }) => commit.to > from && commit.from < to);
    console.info(
      [
        `hurried checkpoints: ${hurried.map(({ from, to, megabytes }) => `${megabytes.toFixed()} MB in ${to - from} ms`).join(', ')}`,
        `p99 of the transactions during them: ${p99(commits.filter(isHurried))}`,
        `p99 of the others: ${p99(commits.filter((commit) => !isHurried(commit)))}`,
        `rewinds: ${linesWith('pg_rewind: Done!').length}; clones for any reason:`,
        ...linesWith('pg_rewind: error'),
        ...linesWith('clones instead'),
        ...linesWith('has to be cloned'),
      ].join('\n'),
    );

    // a diverged standby says the same, but of a timeline that was not its own
    const lacking = strikes.filter(({ victim, timeline }) =>
      logs[cluster.servers.indexOf(victim)]?.includes(`no checkpoint as the primary of timeline ${timeline},`),
    );
    expect(lacking.map(({ victim, timeline }) => `${victim.name} on timeline ${timeline}`)).toEqual([]);
    expect(linesWith('has not finished the last common checkpoint')).toEqual([]);
    expect(linesWith('pg_rewind: Done!')).not.toEqual([]);
    expect(commits.some(isHurried)).toBe(true);
  },
  pairs * 2 * deadline,
);
