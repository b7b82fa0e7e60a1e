/** The life of one cluster with everything turned on, under writes. The tests follow each other. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { statePath } from '../../cluster/state-path.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureCompanionImage, ensureImage } from '../support/image.js';
import { storeKeys } from '../support/s3-store.js';
import { mustRun } from '../support/shell.js';
import { Application, eventuallyAsk, psql, withParameters } from './application.js';
import { issueCertificates } from './certificates.js';
import { answeringPorts, closedFor, installFirewall } from './firewall.js';
import { commandDeadline, containersOn, hostsSetting, objectsOn, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

/** None is the usual one, which a part might have kept for itself. */
const ports = { postgresPort: 15_432, raftPort: 17_001, healthPort: 18_008 };
const exporterPort = 19_187;

let rig: Rig;
let operator: Operator;
let colleague: Operator;
let application: Application;
/** The hosts that have a server. */
let members: readonly TestHost[];
let settings: Readonly<Record<string, unknown>>;

const on = (host: TestHost) => (command: readonly string[]) => host.inNetwork(command);
const primaryAddress = 'select host(inet_server_addr()) where not pg_is_in_recovery()';

function change(more: Readonly<Record<string, unknown>>): void {
  settings = { ...settings, ...more };
  for (const one of [operator, colleague]) one.configure(settings);
}

async function expectHealthy(): Promise<void> {
  await eventually(
    'a healthy cluster',
    async () => operator.npm('status'),
    ({ status }) => status === 0,
    120_000,
  );
  expect(await application.damageOn(members)).toEqual([]);
}

async function expectEmpty(host: TestHost): Promise<void> {
  // the lock ends a moment after Terraform
  const left = async () => objectsOn([host]);
  await eventually('an empty machine', left, (names) => names.length === 0, 30_000);
}

async function expectPoolersAtPrimary(hosts: readonly TestHost[]): Promise<void> {
  const { address } = await application.primary();
  for (const form of ['--session', '--pooler']) {
    const url = await operator.must('url', form);
    expect(url).toContain('sslmode=verify-full');
    for (const host of hosts) expect(await eventuallyAsk(on(host), url, primaryAddress)).toBe(address);
  }
}

beforeAll(async () => {
  rig = await openRig(4);
  members = rig.hosts.slice(0, 3);
  for (const host of rig.hosts) await installFirewall(host);
  // in place of a build there, which needs the internet
  await rig.host(1).load(ensureImage(), ensureCompanionImage('pooler'), ensureCompanionImage('exporter'));
  const services = { backup: await openStore(rig), pooler: true, exporter: { port: exporterPort } };
  settings = { ...ports, ...services, hosts: hostsSetting(members), firewall: [operatorAddress] };
  const withoutDocker = { env: { ...storeKeys, DOCKER_HOST: `unix://${join(rig.directory, 'no-engine')}` } };
  operator = await Operator.open(rig, settings, withoutDocker);
  colleague = await Operator.open(rig, settings, withoutDocker);
  await operator.deploy();
  application = await Application.begin(rig, await operator.must('url'));
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  try {
    await application.load.end();
  } finally {
    await rig.close();
    await Promise.all([operator.close(), colleague.close()]);
  }
});

describe('on three machines, from a computer without Docker', () => {
  it('the cluster is healthy and protected, and a plan finds nothing to do', async () => {
    await expectHealthy();
    expect(await operator.must('status')).toMatch(/Data protection: on[^]*Cluster is healthy.*$/);
    expect(await operator.must('plan')).toContain('**No change**');
  });

  it("each machine's session address and pool lead to the primary, also after a switchover", async () => {
    await expectPoolersAtPrimary(members);
    await operator.must('switchover', 'replica2');
    expect(await application.primary()).toBe(rig.host(3));
    await expectPoolersAtPrimary(members);
  });

  it.each(['--session', '--pooler'])('url %s verifies the CA, and admits no plaintext', async (form) => {
    const [url, { authority }] = [await operator.must('url', form), await issueCertificates(rig)];
    const ask = async (values: Record<string, string>) =>
      psql(on(rig.host(2)), withParameters(url, values), 'select 1');
    expect((await ask({ sslrootcert: authority })).stderr).toContain('certificate verify failed');
    expect((await ask({ sslmode: 'disable' })).stderr).toMatch(/FATAL:.*(SSL|TLS|encryption)/);
  });

  it('each machine has the metrics of its own server', async () => {
    const probe = async (host: TestHost, { address }: TestHost) => {
      const read = `fetch('http://127.0.0.1:${exporterPort}/probe?target=${address}').then((r) => r.text()).then(console.log)`;
      const [program, ...args] = host.inNetwork([process.execPath, '--eval', read]);
      return (await mustRun(program, args)).stdout;
    };
    for (const host of members) expect(await probe(host, host)).toMatch(/^pg_up\S* 1$/m);
    expect(await probe(rig.host(1), rig.host(2))).toContain('the target is none of');
  });

  it('psql, logs, drill, backups and verify work', async () => {
    expect(await operator.must('psql', '--', '-At', '-c', 'select 6 * 7')).toBe('42');
    const logs = await operator.must('logs', '--tail', '5');
    for (const name of ['primary', 'replica1', 'replica2']) expect(logs).toContain(name);
    await operator.must('drill');
    await operator.must('backup', '--full');
    expect(await operator.must('backups')).toContain('full');
    await operator.must('backup', '--rehearse');
    await operator.must('verify');
    await expectHealthy();
  });

  it('a restore makes a second cluster on the same machines, whose destroy leaves the first', async () => {
    const [copy, before] = [`${operator.prefix}-copy`, await containersOn(members)];
    const onCopy = async (...args: string[]) =>
      operator.run(['node', 'scripts/run.mjs', ...args], { env: { PGRAFT_PREFIX: copy } });
    const made = await operator.npm('restore', '--to', 'latest', '--as', copy);
    expect(made.status, made.output).toBe(0);
    const restored = await onCopy('psql', '--', '-At', '-d', 'app', '-c', 'select count(*) > 0 from writes');
    expect(restored).toMatchObject({ status: 0, stdout: 't\n' });
    const ofCopy = Object.values(ports).map((port) => port + 100);
    expect(await answeringPorts(rig.host(1), rig.host(2), ofCopy)).toEqual(ofCopy);
    expect(await answeringPorts(rig.host(4), rig.host(2), ofCopy)).toEqual([]);
    expect(await onCopy('destroy', '--yes')).toMatchObject({ status: 0 });
    expect(await closedFor(members)).toEqual(members.map(() => operator.prefix));
    expect(await containersOn(members)).toEqual(before);
  });

  it('rotate-tls keeps the CA and ends no session, and rotate-key keeps the cluster', async () => {
    const served = async ({ address }: TestHost) => {
      const client = `openssl s_client -starttls postgres -connect ${address}:${ports.postgresPort}`;
      const { status, stdout } = await rig.run(['sh', '-c', `${client} | openssl x509 -noout -serial`]);
      expect(status).toBe(0);
      return stdout;
    };
    await application.primary();
    const { failures } = application.load;
    const before = { authority: operator.authority, serial: await served(rig.host(1)), failures: new Map(failures) };
    await operator.must('rotate-tls');
    for (const host of members) expect(await served(host)).not.toBe(before.serial);
    expect(operator.authority).toBe(before.authority);
    await expectPoolersAtPrimary(members);
    expect(failures).toEqual(before.failures);
    // the first operator is not told, and later gives a new machine its key
    await colleague.must('rotate-key');
    await expectHealthy();
  });

  it('a second operator changes nothing while the first maintains a server', async () => {
    const [begun, done] = [join(rig.directory, 'begun'), join(rig.directory, 'done')];
    const work = ['timeout', '240', 'sh', '-c', 'touch "$0"; until [ -e "$1" ]; do sleep 0.2; done', begun, done];
    const maintenance = operator.npm('maintain', 'replica1', '--', ...work);
    try {
      await eventually('the maintenance', () => existsSync(begun), Boolean, 120_000);
      for (const { status, output } of [
        await colleague.npm('switchover'),
        await colleague.npm('adopt'),
        await colleague.tryDeploy(),
      ]) {
        expect(output).toMatch(new RegExp(`maintain.* is under way.* on ${hostname()}`));
        expect(status).toBe(1);
      }
    } finally {
      writeFileSync(done, '');
      await maintenance;
    }
    expect(await maintenance).toMatchObject({ status: 0 });
    const before = await application.primary();
    await colleague.must('switchover');
    expect(await application.primary()).not.toBe(before);
  });

  it('a deploy replaces the servers one by one, and keeps the second operator out', async () => {
    change({ postgresSettings: { shared_buffers: '48MB' } });
    const deploy = operator.deploy();
    const locks = async () => rig.host(1).docker('ps', '--format', '{{.Label "pgraft.lock"}}');
    const isOfTerraform = (holders: string) => holders.includes('"a deploy"');
    const refused = eventually('the lock', locks, isOfTerraform, 240_000).then(async () => colleague.npm('switchover'));
    const [{ status, output }] = await Promise.all([refused, deploy]);
    expect(output).toMatch(/deploy.* is under way/);
    expect(status).toBe(1);
    await expectHealthy();
    for (const host of members)
      expect(await application.server(host).query('show shared_buffers')).toEqual([{ shared_buffers: '48MB' }]);
  });

  it('two machines that are marked lost while they run are neither recovered from nor forgotten', async () => {
    const primary = await application.primary();
    const last = members.find((host) => host !== primary) ?? primary;
    const hosts = members.map((host) => [host.id, { ssh: host.ssh, ...(host !== last && { state: 'lost' }) }]);
    const state = () => readFileSync(statePath(operator.project.directory, operator.prefix), 'utf8');
    const before = state();
    operator.configure({ ...settings, hosts: Object.fromEntries(hosts) });
    const [recovery, deploy] = [await operator.npm('recover', String(last.id)), await operator.tryDeploy()];
    operator.configure(settings);
    expect(recovery.output).toContain('other servers follow it');
    expect(deploy.output).toContain('is marked lost, but its server runs');
    expect([recovery.status, deploy.status]).toEqual([1, 1]);
    expect(state()).toBe(before);
    expect(await application.primary()).toBe(primary);
  });
});

describe('when the first machine dies with the primary', () => {
  let dead: TestHost;
  let alive: readonly TestHost[];
  /** The setting `hosts` as the status prints it. */
  let advised: object;

  beforeAll(async () => {
    [dead, alive] = [rig.host(1), members.slice(1)];
    if ((await application.primary()) !== dead) await operator.must('switchover', 'primary');
    await dead.powerOff();
  });

  it('writes go on, also through the poolers of the others', async () => {
    expect(await application.damageOn(alive)).toEqual([]);
    await expectPoolersAtPrimary(alive);
  });

  it('the status names it, with the line to write', async () => {
    const { status, stdout, output } = await operator.npm('status');
    expect(status, output).toBe(1);
    expect(stdout).toContain(`${dead.ssh}, does not answer`);
    advised = JSON.parse(/a new machine as 4: (.*)$/m.exec(stdout)?.[1] ?? stdout) as object;
    expect(advised).toEqual({ ...hostsSetting(members), 1: { ssh: dead.ssh, state: 'lost' } });
  });

  it('backups and the review go on', async () => {
    await operator.must('backup');
    await operator.must('backups');
    const { status, stdout, output } = await operator.npm('plan');
    expect([0, 2], output).toContain(status);
    expect(stdout).toContain(dead.ssh);
  });

  it('logs and verify go on and say what they lack, and recover finds nothing to do', async () => {
    const logs = await operator.npm('logs', '--tail', '5');
    expect(logs.stderr).toMatch(/the log of primary is missing: machine 1 .* does not answer/);
    for (const name of ['replica1 |', 'replica2 |']) expect(logs.stdout).toContain(name);
    const [verify, recovery] = await Promise.all([operator.npm('verify'), operator.npm('recover', 'replica1')]);
    expect(verify.output).toContain(dead.ssh);
    expect(recovery.output).toContain('accepts writes: the cluster repairs lost servers by itself');
    expect([logs.status, verify.status, recovery.status]).toEqual([0, 3, 1]);
  });

  it('a switchover goes on, although the other two servers need each other', async () => {
    const before = await application.primary();
    expect(await operator.must('switchover')).toContain('is its standby again');
    expect(await application.primary()).not.toBe(before);
    expect(await application.damageOn(alive)).toEqual([]);
  });

  it('a new machine whose firewall rejects a port is named with both ends, and gets nothing but the image', async () => {
    const [from, to] = [rig.host(2), rig.host(4)];
    const rule = ['INPUT', '--source', from.address, '-p', 'tcp', '--dport', String(ports.raftPort), '-j', 'REJECT'];
    await to.run(['iptables', '-A', ...rule]);
    change({ hosts: { ...advised, 4: to.ssh } });
    const { status, output } = await operator.tryDeploy();
    await to.run(['iptables', '-D', ...rule]);
    expect(output).toContain(
      `machine 2 (${from.ssh}) does not reach machine 4 (${to.ssh}) at ${to.address}, port ${ports.raftPort}`,
    );
    expect(status).toBe(1);
    await expectEmpty(to);
    expect(await closedFor([to])).toEqual([]);
  });

  it('one plain deploy replaces it by a fourth, and touches no other server', async () => {
    const servers = async () => (await containersOn(alive)).filter((line) => /-replica\d /.test(line));
    const before = await servers();
    expect(before).toHaveLength(2);
    await operator.deploy();
    members = [...alive, rig.host(4)];
    await expectHealthy();
    expect(await servers()).toEqual(before);
    await expectPoolersAtPrimary([rig.host(4)]);
    expect(await operator.must('url')).not.toContain(`${dead.address}:`);
  });

  it('a switchover goes on then, to the new machine', async () => {
    await operator.must('switchover', 'replica3');
    expect(await application.primary()).toBe(rig.host(4));
  });

  it('it serves nobody when it comes back, whether or not it reaches the others', async () => {
    const logsIn = async (host: TestHost) =>
      application
        .server(host)
        .query('select 1')
        .then(Boolean, () => false);
    const admittedWithin = async (milliseconds: number) => {
      const end = performance.now() + milliseconds;
      const look = async () => (await logsIn(dead)) || (performance.now() >= end && 'never');
      return (await eventually('a login or the end of the wait', look, Boolean, 2 * milliseconds, 100)) === true;
    };
    const wall = async (action: '-A' | '-D') => {
      for (const host of members) await host.run(['iptables', action, 'INPUT', '--source', dead.address, '-j', 'DROP']);
    };
    expect(await logsIn(rig.host(4))).toBe(true);
    await wall('-A');
    await dead.powerOn();
    expect(await admittedWithin(20_000)).toBe(false);
    const container = operator.project.container('primary');
    expect(await dead.docker('inspect', '--format', '{{.State.Running}}', container)).toBe('true');
    await wall('-D');
    expect(await answeringPorts(dead, rig.host(2), Object.values(ports))).toEqual([ports.raftPort]);
    expect(await admittedWithin(20_000)).toBe(false);
    await expectHealthy();
    await dead.powerOff();
  });
});

describe('in the end', () => {
  const others = () => ({ 2: rig.host(2).ssh, 3: rig.host(3).ssh });

  it('the line of the lost machine is deleted, and a live machine leaves nothing behind', async () => {
    const leaving = rig.host(4);
    change({ hosts: { ...others(), 4: { ssh: leaving.ssh, state: 'leaving' } } });
    await operator.deploy();
    members = members.filter((host) => host !== leaving);
    await expectEmpty(leaving);
    expect(await closedFor([leaving])).toEqual([]);
    expect(await answeringPorts(leaving, rig.host(2), Object.values(ports))).toEqual([]);
    await expectHealthy();
  });

  it('a destroy is refused while the data is protected', async () => {
    const { status, output } = await operator.npm('destroy', '--yes');
    expect(output).toContain('protectData');
    expect(status).toBe(1);
    change({ hosts: others(), protectData: false });
    await operator.deploy();
    await expectHealthy();
  });

  it('the second operator adopts the cluster, and destroys it', async () => {
    const before = await containersOn(members);
    expect(await colleague.must('adopt')).toContain('No change');
    expect(await containersOn(members)).toEqual(before);
    expect(await application.damageOn(members)).toEqual([]);
    await application.load.end();
    await colleague.must('destroy', '--yes');
    expect(await objectsOn(members)).toEqual([]);
    expect(await closedFor(members)).toEqual([]);
  });
});
