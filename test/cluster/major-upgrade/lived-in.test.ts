/**
 * The upgrade of a database with a past. The tests follow each other. They leave out pg_cron and pgvector, of which the
 * tests' PostgreSQL 18 has no package.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { expectWhole } from '../../support/lived-in/check.js';
import { fillLivedIn } from '../../support/lived-in/contents.js';
import { basicProps } from '../../support/lived-in/declaration.js';
import { docker, mustRun } from '../../support/shell.js';
import { followGuide, oldIndexSql } from './guide.js';
import { addLayer, imageOf } from './layer.js';
import { deployDeadline, servers } from './rolled-cluster.js';

vi.setConfig({ testTimeout: 3 * deployDeadline, hookTimeout: 4 * deployDeadline });

const upgrade = { ...basicProps, postgresVersion: 18, upgradeWithoutBackup: true };
const expected = { part: 'basic', ownsExtension: false } as const;

/** 2 GiB in segments that no row refers to. They pack to a third, as real ones do. */
const padding = String.raw`
  head --bytes 16M /dev/urandom | tr '\0-\377' '[a*64][b*64][c*64][d*]' >/tmp/seed
  for _ in $(seq 128); do cat /tmp/seed; done | split --bytes 256K --numeric-suffixes=1000 --suffix-length 4 - ./`;

let project: ClusterProject;

const inShop = async (text: string) => project.sqlAtPrimary(text, 'shop');
const started = async () =>
  docker('inspect', '--format', '{{.State.StartedAt}}', ...servers.map((name) => project.container(name)));

async function inMembers(server: string, version: number, script: string): Promise<string> {
  const place = ['--workdir', `/var/lib/postgresql/${version}/main/pg_multixact/members`, project.container(server)];
  const command = ['exec', ...place, 'bash', '-eo', 'pipefail', '-c', script];
  return (await mustRun('docker', command, { deadline: deployDeadline })).stdout;
}

/** @returns the error of a deploy that has touched no server */
async function refused(): Promise<string> {
  const before = await started();
  const { status, stderr, output } = await project.start({}, { deadline: deployDeadline });
  expect(status, output).toBe(1);
  expect(await started()).toBe(before);
  return stderr;
}

/** The most bytes that the project's hook Join, which attends the pause, has had in memory. 0 unless it runs. */
function peakOfJoin(): number {
  const peakOf = (pid: string) => {
    try {
      const isJoin = readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('run.mjs\0join');
      if (!isJoin || !readlinkSync(`/proc/${pid}/cwd`).startsWith(project.directory)) return 0;
      return 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
    } catch {
      return 0; // no process, or one that has ended
    }
  };
  return Math.max(...readdirSync('/proc').map(peakOf));
}

beforeAll(async () => {
  project = await ClusterProject.open({ ...basicProps, postgresVersion: 17 });
  addLayer(project);
  for (const postgresVersion of [17, 18]) imageOf(project, { postgresVersion });
  await project.mustStart();
  await fillLivedIn(inShop, 'basic');
  await inShop(oldIndexSql);
  await project.sqlAtPrimary('create table beats (at timestamptz default clock_timestamp())');
  project.configure(upgrade);
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

it('is refused for an index, and for a generated column, whose function names no schema', async () => {
  expect(await refused()).toMatch(/an index could not be rebuilt on public\.products in database shop.* a search_path/);
  await inShop('alter function util.fold set search_path from current');
  expect(await refused()).toMatch(/its rehearsal .*"slug" during inlining.* a search_path/);
  await followGuide(project.container(await project.primary()), 'Functions that name no schema', 'shop');
});

it('is refused with 2 GB of multixacts, with the remedy, and the review foretells that', async () => {
  for (const server of servers) await inMembers(server, 17, padding);
  const remedy = /2\.0 GiB of commit log and multixacts; to remove them, freeze all databases, template0 too/;
  expect((await project.npm('plan')).stdout).toMatch(remedy);
  expect(await refused()).toMatch(remedy);
});

it('keeps within 1.5 times its estimate once that is allowed, and the deploy within 300 MB', async () => {
  project.configure({ ...upgrade, maxUpgradePause: 900 });
  const estimate = Number(/Reads and writes pause for about (\d+) s/.exec((await project.npm('plan')).stdout)?.[1]);
  const beat = async () => project.sqlAtPrimary('insert into beats default values');
  await beat();
  let [hasEnded, peak] = [false, 0];
  const deploy = project.mustStart({}, { deadline: 2 * deployDeadline }).finally(() => (hasEnded = true));
  const watch = async () => {
    peak = Math.max(peak, peakOfJoin());
    await beat().catch(String);
    return hasEnded;
  };
  await Promise.all([deploy, eventually('the deploy to end', watch, Boolean, 3 * deployDeadline, 1_000)]);
  await beat();
  const gaps = 'select extract(epoch from at - lag(at) over (order by at)) as gap from beats';
  expect(Number(await project.sqlAtPrimary(`select max(gap) from (${gaps}) g`))).toBeLessThan(1.5 * estimate);
  expect(peak).toBeGreaterThan(0);
  expect(peak).toBeLessThan(300e6);
  const sums = new Set<string>();
  for (const server of servers) sums.add(await inMembers(server, 18, 'cat [1-9]??? | cksum'));
  expect([...sums]).toEqual([expect.stringContaining(` ${2 ** 31}`)]);
});

it('leaves the database whole, with its declared version of citext, also on a former standby', async () => {
  expect(await inShop('show server_version')).toMatch(/^18/);
  await inShop(['slug', 'fold', 'is_code'].map((name) => `alter function util.${name} reset search_path`).join(';'));
  await expectWhole(inShop, expected);
  const { status, output } = await project.npm('switchover', 'replica1');
  expect(status, output).toBe(0);
  await expectWhole(inShop, expected);
});
