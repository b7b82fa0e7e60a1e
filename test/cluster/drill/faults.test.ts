/** `drill --faults` on one machine, with poolers and backups, while an application writes. The tests follow each other. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DrillResult } from '../../../scripts/operations/drill/result.js';
import type { ClusterProject } from '../../support/cluster-project.js';
import { awaitUnlocked, holdersOf } from '../../support/docker-objects.js';
import { eventually, happensWithin, wide } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { lot } from '../../support/lots.js';
import { seed } from '../../support/seed.js';
import { docker, dockerLines } from '../../support/shell.js';
import { ctrlC, openTerminal } from '../../support/terminal.js';
import { WrittenCluster } from '../../support/written-cluster.js';

const context = { pooler: true, backup: { schedule: 'never' }, protectData: true };
/** It has the names of a drill's leftovers, and lacks their mark. */
const lookalike = 'drill_0123456789abcdef';
const deadline = 480_000;

let cluster: WrittenCluster;
let project: ClusterProject;

const command = (...flags: string[]) => ['scripts/run.mjs', 'drill', '--faults', ...flags];
const scratches = async () =>
  project.sqlAtPrimary(
    "select datname from pg_database where datname ~ 'drill' union all select rolname from pg_roles where rolname ~ 'drill'",
  );
const onlyLookalike = `pgraft_${lookalike}\n${lookalike}`;
const servers = () => cluster.names.map((name) => project.container(name));
const starts = async () => docker('inspect', '--format', '{{.State.StartedAt}}', ...servers());

async function drill(...flags: string[]): Promise<{ status: number; result: DrillResult; output: string }> {
  const { status, stdout, output } = await project.run('node', command('--yes', '--json', ...flags), { deadline });
  expect(stdout, output).toMatch(/^\{/);
  return { status, result: JSON.parse(stdout) as DrillResult, output };
}

beforeAll(async () => {
  cluster = await WrittenCluster.open(context, { clients: 1 });
  ({ project } = cluster);
  await project.sqlAtPrimary(`create role ${lookalike} login`);
  await project.sqlAtPrimary(`create database pgraft_${lookalike} owner ${lookalike}`);
  expect((await project.npm('backup')).status).toBe(0);
});
showLogsOfFailed(() => project);
afterAll(async () => {
  for (const holder of await holdersOf(project.prefix)) await docker('rm', '--force', holder);
  await cluster.close();
});

describe('before it changes anything', () => {
  it('names the connected application, and needs --yes without a terminal', async () => {
    const before = await starts();
    const { status, output } = await project.run('node', command());
    expect(output).toMatch(
      /These applications are connected:\n {2}- .*, as role app in database app \(\d+ connections?\)\n\n/,
    );
    expect(output).toContain('empties all unlogged tables');
    expect([status, output]).toEqual([1, expect.stringContaining('add --yes')]);
    expect([await starts(), await scratches()]).toEqual([before, onlyLookalike]);
  });

  it('asks on a terminal, and takes no for an answer', async () => {
    const before = await starts();
    const terminal = openTerminal(`node ${command().join(' ')}`, { cwd: project.directory, columns: 120, rows: 40 });
    try {
      await terminal.until('the question', (text) => text.includes('Run the drill? [y/N]'), wide);
      terminal.type('\r');
      expect(await terminal.end(wide)).toBe(1);
    } finally {
      terminal.close();
    }
    expect([await starts(), await scratches()]).toEqual([before, onlyLookalike]);
  });

  it('refuses a server that Docker would not start again', async () => {
    const [server = ''] = servers();
    await docker('update', '--restart', 'no', server);
    const { status, output } = await project.run('node', command('--yes'));
    await docker('update', '--restart', 'unless-stopped', server);
    expect([status, output]).toEqual([1, expect.stringContaining(`${server} has the restart policy "no"`)]);
  });
});

describe('a drill that is killed', () => {
  const ready = '✓ The cluster is ready for a fault';
  /** The step, the line after which it is killed, and the most milliseconds until then. */
  const moments = [
    ['kill-primary', ready, 1_500],
    ['hang-primary', ready, 10_000],
    ['kill-standby', ready, 1_500],
    ['switchover', ready, 1_500],
    ['restore', '✓ A restore has room', 3_000],
  ] as const;

  it.each(moments.map(([step, line, most]) => [step, lot(`${seed} ${step}`) % most, line] as const))(
    'in the step %s, after %i ms, leaves a cluster that is healthy within two minutes with no command',
    async (step, delay, line) => {
      let [pid, printed] = [0, ''];
      const running = project.run('node', command('--yes', '--step', step), {
        started: (own) => (pid = own),
        printed: (text) => (printed += text),
      });
      await eventually(
        `the line "${line}"`,
        () => printed,
        (text) => text.includes(line),
        2 * wide,
        20,
      );
      await sleep(delay);
      process.kill(-pid, 'SIGKILL');
      const { status, output } = await running;
      expect(status, output).toBe(128);
      const hasHealed = async () => {
        const processes = await Promise.all(
          servers().map(async (server) => docker('top', server).catch(() => 'kill -STOP')),
        );
        if (processes.some((list) => list.includes('kill -STOP'))) return false;
        const now = await project.npm('status');
        return now.status === 0 && now.stdout.includes('Failover safe now: yes');
      };
      await happensWithin('a healthy cluster', 120_000, hasHealed);
      await cluster.gapSince(performance.now());
      expect(await cluster.missing()).toEqual([]);
      expect(await scratches()).not.toBe(onlyLookalike);
      await awaitUnlocked(project.prefix);
    },
  );
});

it('passes at every address, finds its rows in a restore, and removes only what drills have made', async () => {
  // with this default, a standby refuses every statement
  await project.sqlAtPrimary("alter role all set default_transaction_isolation = 'serializable'");
  const { status, result, output } = await drill().finally(async () =>
    project.sqlAtPrimary('alter role all reset all'),
  );
  expect([status, result.outcome, result.problems], output).toEqual([0, 'passed', []]);
  expect(output).toContain('removed what an interrupted drill or restore had left');
  expect(result.steps.map(({ step, outcome }) => `${step} ${outcome}`)).toEqual([
    ...['kill-primary passed', 'hang-primary passed', 'kill-standby passed', 'switchover passed'],
    ...['reboot skipped', 'restore passed'],
  ]);
  const faults = result.steps.slice(0, 4);
  for (const { waits, acknowledged, missing } of faults) {
    expect(waits.map(({ kind }) => kind)).toEqual(['servers', 'session', 'pool', 'standbys', 'read-pool']);
    expect([Number(acknowledged) > 0, missing]).toEqual([true, 0]);
  }
  const [, hang] = faults;
  // the others need a second to notice a hang, and the hung server is away for 20 s
  expect(hang?.waits.find(({ kind }) => kind === 'servers')?.milliseconds).toBeGreaterThan(500);
  expect(hang?.safeAfterMilliseconds).toBeGreaterThan(20_000);
  const written = faults.reduce((sum, { acknowledged = 0 }) => sum + acknowledged, 0);
  expect(result.steps.at(-1)?.acknowledged).toBeGreaterThanOrEqual(written);
  expect(result.notTried.join('\n')).toMatch(/did not reboot a machine: all servers share one machine[^]*A cut cable/);
  expect(await scratches()).toBe(onlyLookalike);
  expect(await dockerLines('volume', 'ls', '--quiet', '--filter', `name=${project.prefix}-restoring`)).toEqual([]);
  expect(await cluster.missing()).toEqual([]);
});

it('removes its database after Ctrl-C, and says that the fault ends by itself', async () => {
  const flags = command('--yes', '--step', 'switchover').join(' ');
  const terminal = openTerminal(`node ${flags}`, { cwd: project.directory, columns: 200, rows: 40 });
  try {
    await terminal.until('the scratch database', (text) => /✓.*The scratch database is made/.test(text), wide);
    terminal.type(ctrlC);
    expect(await terminal.end(wide), terminal.output()).toBe(130);
    expect(terminal.output()).toContain('a fault that was begun ends by itself');
  } finally {
    terminal.close();
  }
  expect(await scratches()).toBe(onlyLookalike);
});

it('skips the addresses that allowFrom closes, and opens none', async () => {
  project.configure({ ...context, allowFrom: ['192.0.2.0/24'] });
  await project.mustStart();
  const rules = async () => project.sqlAtPrimary('select json_agg(r) from pg_hba_file_rules r');
  const before = await rules();
  const { status, result, output } = await drill('--step', 'kill-standby');
  expect([status, result.outcome], output).toEqual([0, 'passed']);
  expect(result.notTried[0]).toMatch(
    /skipped .*the session address.*the pool for reads.*allowFrom.*as the role postgres/,
  );
  expect(result.steps.flatMap(({ waits }) => waits.map(({ kind }) => kind))).toEqual(['servers']);
  expect(await rules()).toBe(before);
});
