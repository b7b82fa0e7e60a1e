/** An upgrade under writes, with a fault at each of its steps (safety.md R42). */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { readSecrets } from '../../../scripts/state/secrets.js';
import { depth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { seed } from '../../support/seed.js';
import { docker, mustRun } from '../../support/shell.js';
import { WriteLoad } from '../../support/write-load.js';
import { findDuplicated, findLost, rangesQuery } from '../../support/write-record.js';
import { OwnDisks } from './own-disks.js';
import { deployDeadline, RolledCluster, servers, type Running, type Server } from './rolled-cluster.js';

vi.setConfig({ testTimeout: deployDeadline, hookTimeout: 4 * deployDeadline });

interface Step {
  readonly name: string;
  /** Of layer.sh, and where the upgrade is held there. @default - nothing is held, and pg_upgrade is restoring the schema */
  readonly hold?: readonly [point: string, ...servers: Server[]];
  /** `undone`: by the servers; `ready`: only a deploy decides; `committed`: on the primary at least. */
  readonly stage: 'undone' | 'ready' | 'committed';
}

const steps: readonly Step[] = [
  { name: 'prepared', hold: ['prepare', 'primary'], stage: 'undone' },
  { name: 'the standbys are stopped', hold: ['stop', 'replica1', 'replica2'], stage: 'undone' },
  { name: 'the servers run without pgraft', hold: ['lead', 'primary'], stage: 'undone' },
  { name: 'pg_upgrade runs', stage: 'undone' },
  { name: 'pg_upgrade has ended', hold: ['convert', 'primary'], stage: 'undone' },
  { name: 'the standbys are ready', hold: ['link', 'replica1', 'replica2'], stage: 'ready' },
  { name: 'the primary has committed', hold: ['commit', 'primary'], stage: 'committed' },
  { name: 'the new group is formed', hold: ['forming', 'primary'], stage: 'committed' },
  { name: 'the follow-up begins', hold: ['follow-up', 'primary'], stage: 'committed' },
];

const faults = ['the deploy is killed', 'the primary is killed', 'a standby is killed', 'all lose power'] as const;

type Fault = (typeof faults)[number];

const victims: Partial<Record<Fault, Server>> = {
  'the primary is killed': 'primary',
  'a standby is killed': 'replica2',
};

let cluster: RolledCluster;
let disks: OwnDisks | undefined;
let load: WriteLoad;
/** The cluster serves with 17, and can take the next fault as it is. */
let isReusable = false;

beforeAll(async () => {
  cluster = await RolledCluster.open({ logicalReplication: true });
  await cluster.roll();
  await cluster.save();
  disks = new OwnDisks(cluster);
});
showLogsOfFailed(() => cluster.project);
afterAll(async () => {
  await disks?.remove();
  await cluster.close();
});

beforeEach(async () => {
  await (isReusable ? cluster.leadByFirst() : cluster.reset());
  isReusable = false;
  const { project } = cluster;
  const endpoints = servers.map((_, index) => ({ host: '127.0.0.1', port: project.ports.postgres + index }));
  const password = readSecrets(project.file('secrets.json'))?.application_password ?? '';
  const login = { user: 'app', database: 'app', password };
  load = await WriteLoad.begin({ endpoints, login, clients: 2, pace: 20, retry: 400 });
  await writesGoOn();
});
afterEach(async () => {
  cluster.release();
  await load.end();
});

async function writesGoOn(): Promise<void> {
  const before = load.acknowledged;
  await eventually(
    'acknowledged writes',
    () => load.acknowledged,
    (count) => count >= before + 20,
    120_000,
  );
}

async function must(script: string, ...args: string[]): Promise<string> {
  const { status, output } = await cluster.project.npm(script, ...args);
  expect(status, output).toBe(0);
  return output;
}

async function wrongRows(server: Server, database = 'app'): Promise<number> {
  const lines = (await cluster.project.sql(server, rangesQuery, database)).split('\n').filter(Boolean);
  const ranges = lines
    .map((line) => line.split('|').map(Number))
    .map(([first = 0, last = 0, rows = 0]) => ({ first, last, rows }));
  return findLost(load.acknowledgedWrites(), ranges).length + findDuplicated(ranges).length;
}

/** @throws Error unless every server has that version and every acknowledged row, and so has a restore */
async function expectWhole(version: number): Promise<void> {
  const { project } = cluster;
  await cluster.awaitStreams(servers.length - 1);
  await writesGoOn();
  await load.end();
  const end = await project.sqlAtPrimary('select pg_current_wal_lsn()');
  for (const name of servers) {
    const replayed = async () =>
      project.sql(name, `select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '${end}'`);
    await eventually(`${name} to replay`, replayed, (answer) => answer === 't', 60_000);
    expect(await project.sql(name, 'show server_version')).toMatch(new RegExp(`^${version}\\.`));
    expect(await wrongRows(name), `rows that are wrong on ${name}`).toBe(0);
    expect(existsSync(cluster.pathOn(name, version === 17 ? '18/main' : '17'))).toBe(false);
  }
  await must('verify');
  await must('restore', '--database', 'app', '--to', 'latest', '--into', 'restored');
  expect(await wrongRows((await project.primary()) as Server, 'restored'), 'rows that are wrong in a restore').toBe(0);
  await project.sqlAtPrimary('drop database restored');
  isReusable = version === 17;
}

async function pauseAt({ hold: [point, ...held] = [''] }: Pick<Step, 'hold'>): Promise<Running> {
  for (const name of held) cluster.control(name, 'stop-at', point);
  const deploy = cluster.pause('follow-up');
  const isRestoring = () => {
    const output = cluster.pathOn('primary', '18/upgrade/main/pg_upgrade_output.d');
    const [run] = existsSync(output) ? readdirSync(output) : [];
    return existsSync(join(output, `${run}/log/pg_upgrade_dump_1.log`));
  };
  const isHeld = () => held.every((name) => existsSync(cluster.pathOn(name, 'for-tests/reached')));
  await cluster.reaches(deploy, held.length === 0 ? isRestoring : isHeld);
  return deploy;
}

/** Every fault at the full depth; otherwise one a step. */
const cases = steps.flatMap((step, index) =>
  faults.flatMap((fault, which) =>
    depth === 'full' || (seed + index) % faults.length === which ? [{ ...step, fault }] : [],
  ),
);

it.each(cases)('$name: $fault', async ({ fault, ...step }) => {
  const deploy = await pauseAt(step);
  const victim = victims[fault];
  if (victim !== undefined) await docker('kill', cluster.project.container(victim));
  else if (fault === 'all lose power') await disks?.cutPower(deploy.kill);
  else deploy.kill();
  if (victim === undefined) await deploy.ended;
  cluster.release();
  // a new group promotes only its first server
  const needsVictim = victim === 'primary' && step.stage === 'committed' && step.hold?.[0] !== 'follow-up';
  if (victim !== undefined && !needsVictim) {
    if (step.stage !== 'committed') expect((await deploy.ended).status).toBe(1);
    await writesGoOn();
  }
  await docker('start', ...cluster.containers);
  await deploy.ended;
  // a deploy that lives decides at once
  if (step.stage === 'undone' || (step.stage === 'ready' && victim !== undefined)) {
    await expectWhole(17);
    return;
  }
  const waits = victim === undefined && (step.stage === 'ready' || step.hold?.[0] === 'commit');
  if (waits) {
    const status = async () => (await cluster.project.npm('status')).output;
    await eventually(
      'the advice',
      status,
      (said) => said.includes('the next one finishes or undoes the upgrade'),
      60_000,
    );
  } else if (victim === undefined) {
    await cluster.awaitStreams(servers.length - 1);
    expect((await cluster.project.npm('status')).output).toContain('the upgrade to PostgreSQL 18 still lacks');
  }
  const { output } = await cluster.project.mustStart({}, { deadline: deployDeadline });
  if (waits) expect(output).toContain(step.stage === 'ready' ? 'upgrade is undone' : 'PostgreSQL 18 is finished');
  await expectWhole(18);
});

it('gives a server that has lost its data the version of the others', async () => {
  const container = cluster.project.container('replica1');
  await docker('exec', container, 'rm', '-rf', '/var/lib/postgresql/17');
  await docker('restart', '--time', '0', container);
  await expectWhole(17);
});

describe('a standby that lags', () => {
  /** The other standby stops later, so that commits are acknowledged which this one lacks. */
  async function pauseWithLag() {
    cluster.control('replica2', 'lags');
    const deploy = await pauseAt({ hold: ['before-stop', 'replica1'] });
    await writesGoOn();
    cluster.control('replica1', 'stop-at');
    return deploy;
  }

  it('has the upgrade undone', async () => {
    const { status, output } = await (await pauseWithLag()).ended;
    expect(output).toMatch(/the upgrade is undone.*replica2 has not stopped at the primary's last checkpoint/);
    expect(status).toBe(1);
    await expectWhole(17);
  });

  it('control: loses rows without the comparison of the checkpoints', async () => {
    const file = join(cluster.project.directory, 'scripts/operations/upgrade/convert.ts');
    const source = readFileSync(file, 'utf8');
    writeFileSync(file, source.replace(/function expectSameCheckpoint.*\{$/m, '$& return;'));
    const deploy = await pauseWithLag().finally(() => {
      writeFileSync(file, source);
    });
    const isCommitted = () => servers.every((name) => existsSync(cluster.pathOn(name, '18/main')));
    await cluster.reaches(deploy, isCommitted);
    deploy.kill();
    await deploy.ended;
    const wrong = async () =>
      wrongRows('replica2').catch((error: unknown) => (/does not exist|could not read/.test(String(error)) ? 1 : -1));
    expect(await eventually('replica2 to answer', wrong, (count) => count >= 0, 60_000)).toBeGreaterThan(0);
  });
});

describe("the first server's volume is lost", () => {
  async function loseAt(hold: NonNullable<Step['hold']>): Promise<void> {
    const deploy = await pauseAt({ hold });
    if (hold[0] === 'forming') {
      const isCommitted = () => servers.every((name) => existsSync(cluster.pathOn(name, '18/main')));
      await cluster.reaches(deploy, isCommitted);
    }
    deploy.kill();
    await deploy.ended;
    await docker('kill', cluster.project.container('primary'));
    await mustRun('find', [cluster.pathOn('primary'), '-mindepth', '1', '-delete']);
    cluster.release();
    await docker('start', cluster.project.container('primary'));
  }

  it('before its promotion: the last resort has every row, and names the slot as lost', async () => {
    const { project } = cluster;
    await project.sqlAtPrimary("select pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)", 'app');
    let isLost = false;
    const losing = loseAt(['forming', 'primary']).finally(() => (isLost = true));
    const advance = "select pg_replication_slot_advance('cdc', pg_current_wal_lsn())";
    const consume = async () =>
      project
        .sql('primary', advance, 'app')
        .catch(String)
        .then(() => isLost);
    await Promise.all([losing, eventually('the loss', consume, Boolean, deployDeadline)]);
    await must('recover', 'replica1');
    const acknowledge = async () =>
      project.sqlAtPrimary('delete from pgraft_lost_slots returning slot_name').catch(String);
    await eventually('the record of the slot', acknowledge, (said) => said.startsWith('cdc'), 60_000);
    await project.mustStart({}, { deadline: deployDeadline });
    await expectWhole(18);
  });

  // last, because it replaces the containers
  it('while the standbys are ready: the reverted line brings 17 back', async () => {
    const { project } = cluster;
    await loseAt(['link', 'replica1', 'replica2']);
    project.configure(project.context);
    const { output } = await project.mustStart({}, { deadline: deployDeadline });
    expect(output).toContain('upgrade is undone');
    await expectWhole(17);
  });
});
