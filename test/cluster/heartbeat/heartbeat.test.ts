/** The heartbeat with its real thresholds. Most of the time is waiting, so five stories run side by side. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { dayMs, firstIn, namesOf } from '../../../cluster/certificates.js';
import { recordFile, volumeDirectory } from '../../../scripts/access/image/paths.js';
import type { HeartbeatView } from '../../../scripts/access/view-details.js';
import { readServerLines, serverLines, signerOf } from '../../../scripts/state/tls-state.js';
import { issued } from '../../support/certificates.js';
import { ClusterProject } from '../../support/cluster-project.js';
import { removeObjectsWith } from '../../support/docker-objects.js';
import { eventually } from '../../support/eventually.js';
import { filesWith, leaksIn, placesOf } from '../../support/leaks.js';
import { docker, mustRun, run } from '../../support/shell.js';
import { followNotes } from '../sites/notes.js';
import { TwoSites } from '../sites/two-sites.js';
import { Receiver } from './receiver.js';

const minute = 60_000;
vi.setConfig({ testTimeout: 30 * minute, hookTimeout: 10 * minute });

const receiver = new Receiver();
const [token, names] = [randomUUID(), ['primary', 'replica1', 'replica2']];
const variableOf = (prefix: string) => `${prefix.toUpperCase().replaceAll('-', '_')}_HEARTBEAT_URL`;
const calling = ({ prefix }: ClusterProject, path: string) => ({
  PGRAFT_HEARTBEAT: variableOf(prefix),
  [variableOf(prefix)]: receiver.url(path),
});
const lastLine = (text: string) => text.split('\n').at(-1);
const arrived = '✓ the first call of the heartbeat has arrived';
const inTurn = { concurrent: false };
/** The deploys of all stories share the processors. */
const patient = { deadline: 10 * minute };

let three: ClusterProject;
let two: ClusterProject;
let one: ClusterProject;
let pooled: ClusterProject;
let sites: TwoSites;
/** The mount point of a server's small disk. */
let mounted: string | undefined;

beforeAll(async () => {
  three = await ClusterProject.open({ backup: true }, '-three');
  two = await ClusterProject.open({ nodes: 2, backup: true }, '-two');
  one = await ClusterProject.open({ nodes: 1, backup: true }, '-one');
  pooled = await ClusterProject.open({ nodes: 1, pooler: true, tls: true }, '-pool');
  sites = await TwoSites.undeployed({ nodes: 1 });
  await receiver.open();
});

afterAll(async () => {
  await receiver.close();
  if (mounted !== undefined) await mustRun('umount', ['--lazy', mounted]);
  await removeObjectsWith(`name=${two.prefix}-copy`);
  await Promise.all([three, two, one, pooled, sites].map(async (opened) => opened.close()));
});

async function heartbeatOf(project: ClusterProject): Promise<HeartbeatView | undefined> {
  const { stdout } = await project.run('node', ['scripts/run.mjs', 'status', '--json']);
  return (JSON.parse(stdout) as { heartbeat?: HeartbeatView }).heartbeat;
}

/** Expects the calls to go on until `threshold` after `since`, and to have stopped two minutes later for `reasons` alone. */
async function expectStop(project: ClusterProject, path: string, since: number, threshold: number, reasons: string[]) {
  const end = since + threshold + 2 * minute;
  const newest = async () => (await receiver.calls(path)).at(-1)?.at ?? 0;
  const isOver = (last: number) => Date.now() - last > 1.5 * minute || last > end;
  const last = await eventually('the calls to stop', newest, isOver, end + 2 * minute - Date.now(), 5_000);
  console.info(`${reasons.join('; ')}: the last call came after ${Math.round((last - since) / 1000)} s`);
  // a call is due every minute, and the last check before the fault is a round old at most
  expect(last - since).toBeGreaterThan(threshold - 1.5 * minute);
  expect(last).toBeLessThan(end);
  const { stopped, lastCall } = (await heartbeatOf(project)) ?? {};
  expect(stopped).toEqual(reasons);
  expect(Math.abs(Date.parse(lastCall?.at ?? '') - last)).toBeLessThan(5_000);
}

/** Expects no gap that a receiver with a grace time of a minute and a half would notice. */
async function expectCallsThrough(path: string, work: () => Promise<void>): Promise<void> {
  const since = (await receiver.calls(path)).at(-1)?.at;
  await work();
  await receiver.next(path);
  const times = (await receiver.calls(path, since)).map(({ at }) => at);
  const longest = Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? 0)));
  console.info(`the longest gap between calls was ${Math.round(longest / 1000)} s`);
  expect(longest).toBeLessThan(2.5 * minute);
}

async function addressOf(container: string): Promise<string> {
  return docker('inspect', '--format', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', container);
}

describe('one server', { concurrent: true }, () => {
  const path = `/one/${token}`;

  it('stops its calls while the archive takes no WAL, and resumes them', inTurn, async () => {
    await one.mustStart({}, patient);
    await receiver.join(one.prefix);
    await one.mustStart(calling(one, path), patient);
    await receiver.first(path);
    // the store stays readable, so no other condition fails
    const allow = async (mode: string) =>
      docker('exec', one.container('primary'), 'sh', '-c', `chmod -R ${mode} /var/lib/pgbackrest/*/archive/pgraft/*/`);
    await allow('u-w');
    const since = Date.now();
    await one.sql('primary', 'create table notes (); select pg_switch_wal()');
    await expectStop(one, path, since, 15 * minute, ['the primary is late in archiving its WAL']);
    await allow('u+w');
    await receiver.next(path);
  });
});

describe('one server with poolers and TLS', { concurrent: true }, () => {
  const path = `/pool/${token}`;
  const shortStatus = async () => {
    const { status, output } = await pooled.run('node', ['scripts/run.mjs', 'status', '--short']);
    expect(output).not.toContain(token);
    return { status, output };
  };

  it('is deployed although its calls fail, and the deploy and the short status say so', inTurn, async () => {
    const failed = 'warning: the first call of the heartbeat has failed: ';
    // the receiver is not on the cluster's network yet
    expect((await pooled.mustStart(calling(pooled, path), patient)).output).toContain(failed);
    await receiver.join(pooled.prefix);
    const { output } = await pooled.mustStart(calling(pooled, `/unknown/${token}`), patient);
    const reason = 'the receiver answers "not found", with HTTP status 200';
    expect(output).toContain(failed + reason);
    expect(output).not.toContain(token);
    const short = await shortStatus();
    expect(short.output).toContain(`Warning: no call of the heartbeat arrives at present: ${reason}\n`);
    expect(short.status).toBe(0);
    expect((await pooled.mustStart(calling(pooled, path), patient)).output).toContain(arrived);
  });

  it('calls while its pools are idle, and stops while only the pool for reads reaches it', inTurn, async () => {
    await receiver.next(path);
    // its session stays open on the primary
    await docker('pause', `${pooled.prefix}-rw`);
    await expectStop(pooled, path, Date.now(), 2 * minute, [
      'no pooler for writes reaches the primary, or the primary has no free connection',
    ]);
    const watches = "select application_name from pg_stat_activity where application_name ~ '^pgraft-watch' order by 1";
    const look = async () => pooled.sql('primary', watches);
    await eventually('both pools', look, (names) => names === 'pgraft-watch\npgraft-watch-reads', minute);
    await docker('unpause', `${pooled.prefix}-rw`);
    await receiver.next(path);
  });

  it('stops when its certificate has six days left, and calls again when start has renewed it', inTurn, async () => {
    const server = pooled.container('primary');
    const state = readServerLines(await docker('exec', server, 'pgraft-node', 'secret', 'tls')) ?? expect.unreachable();
    const order = { prefix: pooled.prefix, names: namesOf(firstIn(state.certificate)), signer: signerOf(state) };
    const input = serverLines({ ...state, ...(await issued({ ...order, now: Date.now() - 724 * dayMs })) });
    await mustRun('docker', ['exec', '--interactive', server, 'pgraft-node', 'tls'], { input });
    const isStopped = ({ output }: { output: string }) =>
      output.includes('no call of the heartbeat arrives at present: the TLS certificate is about to expire');
    await eventually('the calls to stop', shortStatus, isStopped, 2 * minute, 5_000);
    await pooled.mustStart(calling(pooled, path), patient);
    await receiver.next(path);
  });
});

describe('three servers', { concurrent: true }, () => {
  const path = `/three/${token}?status=up&msg=OK`;
  const context = () => ({ backup: true, heartbeat: variableOf(three.prefix) });
  const withUrl = (to = path) => ({ [variableOf(three.prefix)]: receiver.url(to) });
  const ids = async () => docker('inspect', '--format', '{{.Id}}', ...names.map((name) => three.container(name)));
  const holders = async () => Promise.all(names.map(async (name) => filesWith(three.container(name), [token])));
  const outputs: string[] = [];

  it('refuse the setting without a URL, and get it without being replaced', inTurn, async () => {
    await three.mustStart({}, patient);
    await receiver.join(three.prefix);
    const before = await ids();
    three.configure(context());
    const refused = await three.start({}, patient);
    expect(refused.output).toContain('no server was changed: the URL of the heartbeat is not known');
    expect(refused.status).toBe(1);
    outputs.push((await three.mustStart(withUrl(), patient)).output);
    await receiver.first(path);
    expect(await ids()).toBe(before);
    const { output } = await three.npm('status');
    outputs.push(output);
    expect(output).toMatch(/=== Heartbeat ===\nLast call: .* ago\), by \S+\nCalls: every minute\n/);
  });

  it('call through a roll, in a shell without the variable', inTurn, async () => {
    const before = (await ids()).split('\n');
    three.configure({ ...context(), maxCopyRate: 1000 });
    await expectCallsThrough(path, async () => {
      await three.mustStart({}, patient);
    });
    expect((await ids()).split('\n').filter((id) => before.includes(id))).toEqual([]);
  });

  it('call through a failover, stop while the former primary stays dead, and resume', inTurn, async () => {
    // by the next call, the standbys have seen the cluster well since the roll
    await receiver.next(path);
    const dead = three.container(await three.primary());
    const since = Date.now();
    await expectCallsThrough(path, async () => {
      await docker('kill', dead);
    });
    const caller = await addressOf(three.container(await three.primary()));
    expect((await receiver.calls(path)).at(-1)?.from).toBe(caller);
    const reasons = [`${dead} is down, or does not answer at its health port`, 'a failover is not safe'];
    await expectStop(three, path, since, 2 * minute, reasons);
    await docker('start', dead);
    await receiver.next(path);
  });

  it('have the URL in one file each, and it shows nowhere else', inTurn, async () => {
    const places = await placesOf(three, '');
    places.set('the output of the commands', outputs.join('\n'));
    expect([...places.keys()].filter((place) => place.endsWith('.tfstate'))).not.toEqual([]);
    expect(leaksIn(places, [token])).toEqual([]);
    // this searches the backup store too. What is encrypted there comes back in the copy of the next story
    expect(await holders()).toEqual(names.map(() => [`600 ${recordFile('heartbeat')}`]));
  });

  it('take a new URL, stay healthy while its receiver hangs, and delete it with the setting', inTurn, async () => {
    await three.mustStart(withUrl(`/hangs/${token}`), patient);
    const stopped = async () => (await heartbeatOf(three))?.stopped.join();
    const isTimeout = (text?: string) => text === 'the receiver has not answered within 10 s';
    await eventually('a timeout', stopped, isTimeout, 2 * minute, 5_000);
    expect((await three.npm('status')).status).toBe(0);
    three.configure({ backup: true, maxCopyRate: 1000 });
    await three.mustStart(withUrl(), patient);
    expect(await holders()).toEqual([[], [], []]);
    expect(await heartbeatOf(three)).toBeUndefined();
  });
});

describe('two servers', { concurrent: true }, () => {
  const path = `/two/${token}`;

  it("stop while the standby's disk is nearly full, and resume; a restored copy makes no calls", inTurn, async () => {
    await two.mustStart({}, patient);
    await receiver.join(two.prefix);
    const standby = two.container('replica1');
    await giveSmallDisk(standby);
    await two.mustStart(calling(two, path), patient);
    // the restart has caused an election
    if ((await two.primary()) === 'replica1') expect((await two.npm('switchover')).status).toBe(0);
    await receiver.next(path);
    // 8 % stay, which is more than the reserve that would refuse writes
    const free = Number(await docker('exec', standby, 'df', '--output=avail', '-B1', volumeDirectory).then(lastLine));
    const filler = `${volumeDirectory}/filler`;
    await docker('exec', standby, 'fallocate', '--length', String(Math.round(free - 0.08 * diskBytes)), filler);
    const since = Date.now();

    const copy = `${two.prefix}-copy`;
    const restore = ['scripts/run.mjs', 'restore', '--to', 'latest', '--as', copy];
    const restored = await two.run('node', restore, { ...patient, env: { ...calling(two, path), PGRAFT_NODES: '1' } });
    expect(restored.status, restored.output).toBe(0);
    expect(restored.output).toContain(`cluster ${copy} makes no calls`);
    await receiver.join(copy);

    await expectStop(two, path, since, 5 * minute, [`the disk of ${standby} has less than 10 % left`]);
    await docker('exec', standby, 'rm', filler);
    await receiver.next(path);
    expect((await receiver.calls(path)).map(({ from }) => from)).not.toContain(await addressOf(`${copy}-primary`));
    expect(await filesWith(`${copy}-primary`, [token])).toEqual([]);
  });
});

describe('a standby cluster', { concurrent: true }, () => {
  const [east, west] = [`/east/${token}`, `/west/${token}`];

  it('calls a URL of its own, and only while it follows', inTurn, async () => {
    const own = (site: 'east' | 'west') => ({ heartbeat: variableOf(sites.prefix(site)) });
    await sites.mustDeploy('east', {});
    await receiver.join(sites.prefix('east'));
    sites.app.env[own('east').heartbeat] = receiver.url('/former');
    await sites.mustDeploy('east', own('east'));
    // the plan is empty
    sites.app.env[own('east').heartbeat] = receiver.url(east);
    expect(await sites.must('east', 'deploy')).toContain(arrived);
    await receiver.first(east);

    await followNotes(sites);
    await receiver.join(sites.prefix('west'));
    const refused = await sites.deploy('west', { ...sites.standby('west'), ...own('east') });
    expect([refused.status, refused.output]).toEqual([1, expect.stringContaining('the variable of another cluster')]);
    expect(await filesWith(sites.server('west', 'primary'), [token])).toEqual([]);
    sites.app.env[own('west').heartbeat] = receiver.url(west);
    await sites.mustDeploy('west', { ...sites.standby('west'), ...own('west') });
    await receiver.first(west);
    expect(await sites.must('west', 'status')).toContain('Calls: every minute');
    expect((await run('grep', ['-rlF', token, sites.store.bucket])).status).toBe(1);
    expect(readFileSync(`${sites.app.directory}/terraform.platform.tfstate`, 'utf8')).not.toContain(token);

    // the source is demoted, and leaves the note that its archive ends
    await sites.stopDemoted('east');
    const demotedAt = Date.now();
    await docker('exec', sites.server('east', 'primary'), 'pgraft-node', 'end-archive', 'off');
    const newest = async () => (await receiver.calls(west)).at(-1)?.at ?? 0;
    await eventually('the calls to stop', newest, (last) => Date.now() - last > 1.5 * minute, 9 * minute, 5_000);
    expect((await sites.command('west', 'status')).output).toContain(
      `Calls: none at present\n- ${sites.server('west', 'primary')} does not follow the source\n`,
    );
    expect(await receiver.calls(east, demotedAt)).toEqual([]);
  });
});

const diskBytes = 2 ** 31;

/** Terraform has made the volume, so the disk is mounted over it. */
async function giveSmallDisk(server: string): Promise<void> {
  const place = await docker('volume', 'inspect', '--format', '{{.Mountpoint}}', `${server}-data`);
  await docker('stop', server);
  // the shell stays in the directory that the mount hides
  const script = `mount -t tmpfs -o size=${diskBytes} tmpfs "$0" && cp -a . "$0"`;
  mounted = place;
  await mustRun('sh', ['-c', script, place], { cwd: place });
  await docker('start', server);
}
