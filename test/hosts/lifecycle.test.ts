/** From empty hosts to a cluster and back, in an unchanged checkout. The tests follow each other. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import { depth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { stackTrace } from '../support/shell.js';
import { Application, psql, withParameters } from './application.js';
import { issueCertificates } from './certificates.js';
import { answeringPorts, closedFor, installFirewall } from './firewall.js';
import { containersOn, objectsOn, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';

let rig: Rig;
let hosts: readonly TestHost[];
let operator: Operator;
let application: Application | undefined;

const closed = { firewall: [operatorAddress] };
const words = (some: readonly TestHost[]) => some.map(({ ssh }) => ssh).join(' ');
const ask = async (url: string, text: string) => psql((command) => rig.asOperator(command), url, text);

beforeAll(async () => {
  rig = await openRig(3, { disk: { megabytes: 8_192, holds: 'volumes' } });
  hosts = rig.hosts;
  for (const host of hosts) await installFirewall(host);
  operator = await Operator.open(rig, closed, { env: { PGRAFT_HOSTS: words(hosts) } });
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await application?.load.end();
  await rig.close();
  await operator.close();
});

describe('a deploy makes nothing, and names, at the full depth within 30 s,', () => {
  /** @returns what it has said */
  async function refusal(chosen = hosts): Promise<string> {
    const env = { PGRAFT_HOSTS: words(chosen) };
    const { status, output, milliseconds } = await operator.run(['node', 'scripts/run.mjs', 'start'], { env });
    expect(status, output).toBe(1);
    expect(output).not.toMatch(stackTrace);
    if (depth === 'full') expect(milliseconds, output).toBeLessThan(30_000);
    expect(await objectsOn(rig.hosts)).toEqual([]);
    expect(await closedFor(rig.hosts)).toEqual([]);
    for (const host of rig.hosts) expect(await host.docker('images', '--quiet')).toBe('');
    return output;
  }

  /** A pattern for one paragraph with all of these, in any order. */
  const naming = (...parts: string[]) => new RegExp(parts.map((part) => `(?=[^]{0,400}${part})`).join(''), 'i');

  it('a blocked port, with both ends', async () => {
    const [from, to] = [rig.host(3), rig.host(2)];
    const rule = ['INPUT', '--source', from.address, '-p', 'tcp', '--dport', '7001', '-j', 'DROP'];
    await to.run(['iptables', '-A', ...rule]);
    try {
      expect(await refusal()).toMatch(naming(from.address, to.address, '7001'));
    } finally {
      await to.run(['iptables', '-D', ...rule]);
    }
  });

  it('a key that a machine does not accept', async () => {
    const { directory, address } = rig.host(2);
    const file = join(directory, 'authorized_keys');
    const accepted = readFileSync(file);
    writeFileSync(file, readFileSync(join(directory, 'host_key.pub')));
    try {
      expect(await refusal()).toMatch(naming(address, '(permission denied|key)'));
    } finally {
      writeFileSync(file, accepted);
    }
  });

  it('a full disk', async () => {
    const full = await rig.addHost({ disk: { megabytes: 64, holds: 'engine' } });
    await full.run(['sh', '-c', 'cat /dev/zero >/var/lib/docker/filler; test -s /var/lib/docker/filler']);
    await installFirewall(full);
    expect(await refusal([rig.host(1), rig.host(2), full])).toMatch(naming(full.address, '(disk|free|space)'));
  });

  it('an address that is given twice', async () => {
    const twice = rig.host(2);
    expect(await refusal([rig.host(1), twice, twice])).toMatch(naming(twice.address, '(twice|same|both|already)'));
  });

  it('settings that do not mention backup', async () => {
    operator.configure({ ...closed, backup: undefined });
    try {
      expect(await refusal()).toMatch(naming('do not mention backup', 'PGRAFT_BACKUP=false'));
    } finally {
      operator.configure(closed);
    }
  });
});

describe('three empty hosts with the firewall', () => {
  let url: string;

  /** One by one, since libpq gives up at the first such refusal. */
  async function expectRefusalAtEach(parameters: Record<string, string>, reason: string): Promise<void> {
    for (const { address } of hosts) {
      const single = withParameters(url, parameters).replace(/@[^/]+/, `@${address}`);
      expect((await ask(single, 'select 1')).stderr).toContain(reason);
    }
  }

  it('are a healthy cluster after one command, at the full depth within three minutes', async () => {
    const { status, output, milliseconds } = await operator.npm('start');
    console.info(`three empty hosts to healthy: ${(milliseconds / 1_000).toFixed(1)} s`);
    expect(status, output).toBe(0);
    expect(output).toMatch(/makes no backups[^]*Data protection: on[^]*Cluster is healthy: 3 of 3/);
    // four machines share the cores of this one, so on a shared runner the time is that of its neighbours
    if (depth === 'full') expect(milliseconds).toBeLessThan(180_000);
    for (const host of hosts) expect(await containersOn([host])).toHaveLength(1);
    expect(await operator.project.objects()).toEqual([]);
    url = await operator.must('url');
  });

  it('admit a client that verifies them, and none without TLS', async () => {
    expect(url).toContain('sslmode=verify-full');
    expect(await ask(url, 'select ssl from pg_stat_ssl where pid = pg_backend_pid()')).toMatchObject({ output: 't\n' });
    await expectRefusalAtEach({ sslmode: 'disable' }, 'no encryption');
  });

  it('answer each other, and no host outside the named networks', async () => {
    const [ports, outsider] = [[5432, 7001, 8008], rig.hosts[3] ?? (await rig.addHost())];
    const from = async (one: TestHost) => Promise.all(hosts.map(async (host) => answeringPorts(one, host, ports)));
    expect(await from(rig.host(1))).toEqual([ports, ports, ports]);
    expect(await from(outsider)).toEqual([[], [], []]);
  });

  it('are refused by a client that trusts another CA', async () => {
    const { authority } = await issueCertificates(rig);
    await expectRefusalAtEach({ sslrootcert: authority }, 'certificate verify failed');
  });

  it('are not changed by a second deploy', async () => {
    const [before, authority] = [await containersOn(hosts), operator.authority];
    expect(await operator.deploy()).toContain('No changes.');
    expect(await containersOn(hosts)).toEqual(before);
    expect(operator.authority).toBe(authority);
  });

  it("lose no write when the primary's machine dies, and take it back", async () => {
    application = await Application.begin(rig, url);
    const dead = await application.primary();
    const { load } = application;
    // after a failure, the destroy needs all machines
    onTestFailed(async () => {
      await load.end();
      await dead.powerOn();
    });
    await dead.powerOff();
    expect(await application.primary()).not.toBe(dead);
    const degraded = await operator.npm('status');
    expect(degraded.status, degraded.output).toBe(1);
    expect(degraded.stdout).toContain(dead.ssh);
    await dead.powerOn();
    await eventually(
      'a healthy cluster',
      async () => operator.npm('status'),
      ({ status }) => status === 0,
      120_000,
    );
    expect(await application.damageOn(hosts)).toEqual([]);
    await application.load.end();
  });

  it('refuse a destroy, and have nothing left after the way out that it names, not even a login', async () => {
    const refused = await operator.npm('destroy', '--yes');
    expect(refused.output).toContain('protectData is on, as it is by default with hosts');
    expect(refused.status).toBe(1);
    expect(await closedFor(hosts)).toEqual(hosts.map(() => operator.prefix));
    // the other way, a deploy, is that of upgrade.test.ts
    const [, byHand = 'false'] = /by hand: (.*)/.exec(refused.output) ?? [];
    expect(await operator.run(['bash', '-ec', byHand])).toMatchObject({ status: 0 });
    operator.configure({ ...closed, protectData: false });
    await operator.must('destroy', '--yes');
    expect(await objectsOn(hosts)).toEqual([]);
    expect(await closedFor(hosts)).toEqual([]);
    // that of Terraform's provider stays for half a minute
    const logins = async () => (await rig.run(['ss', '-Htn', 'state', 'established', 'dport', '22'])).output;
    await eventually('every ssh to end', logins, (open) => open === '', 60_000);
  });
});
