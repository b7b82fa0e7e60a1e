/**
 * A year on three machines, as a company has them: a login that is not root, a bastion, DNS names, a wildcard certificate
 * and a role for S3. One application writes throughout, with the URL that it got first. The tests follow each other.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { companionTag, imageTag } from '../../cluster/image-tag.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import type { TargetGroup } from '../../scripts/status/prometheus-targets.js';
import { companyCertificate } from '../support/certificates.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureCompanionImage, ensureImage } from '../support/image.js';
import { addressFormat, run } from '../support/shell.js';
import { askAsApplication, installPools, PooledApplication } from './applications/pooled.js';
import { installFirewall } from './firewall.js';
import { commandDeadline, containersOn, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const clusterName = 'pool.db.example.test';
const subnet = '172.30.7.0/24';
const metadataPort = '8169';
const [poolerImage, exporterImage] = (['pooler', 'exporter'] as const).map((name) =>
  companionTag(name, projectDirectory),
);

let rig: Rig;
let bastion: TestHost;
let members: readonly TestHost[];
let operator: Operator;
let settings: Readonly<Record<string, unknown>>;
let metadata: ChildProcess;
let application: PooledApplication | undefined;
let url: string;

const nameOf = (id: number) => `db${id}.db.example.test`;
const machine = ({ address }: TestHost, named: number) => ({ ssh: `deploy@${address}`, name: nameOf(named) });
const ask = async (text: string, at = url) => askAsApplication(rig, at, text);
const primary = async () => rig.host(Number(await ask('select node_id from pgraft_get_cluster_status()')));
const imagesOn = async (host: TestHost) =>
  (await host.docker('images', '--format', '{{.Repository}}:{{.Tag}}')).split('\n');

function change(more: Readonly<Record<string, unknown>>): void {
  settings = { ...settings, ...more };
  operator.configure(settings);
}

/** The application has no gap above 5 s during `work`, and loses nothing. */
async function unnoticed<T>(work: () => Promise<T>): Promise<T> {
  if (application === undefined) throw new Error('no application writes');
  const begun = Date.now();
  const result = await work();
  await application.writes();
  console.info(`longest gap: ${application.longestGap(begun)} ms`);
  expect(application.longestGap(begun)).toBeLessThanOrEqual(5_000);
  expect(await application.lostRows(rig, url)).toEqual([]);
  return result;
}

/** Docker's events of a host from now on, until the test ends. Its own history is too short for a deploy. */
function eventsOn(host: TestHost): readonly { action: string; name: string; time: number }[] {
  const format = '{{.Action}}\t{{.Actor.Attributes.name}}\t{{.TimeNano}}';
  const child = spawn('docker', [...host.engine, 'events', '--since', String(Date.now() / 1000), '--format', format]);
  onTestFinished(() => void child.kill());
  const events: { action: string; name: string; time: number }[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [action = '', name = '', time] = line.split('\t');
    events.push({ action, name, time: Number(time) / 1e9 });
  });
  return events;
}

beforeAll(async () => {
  await installPools();
  rig = await openRig(5);
  [members, bastion] = [rig.hosts.slice(0, 3), rig.host(5)];
  rig.configureSsh(`Host * !${bastion.address}`, `ProxyJump deploy@${bastion.address}`);
  rig.setNames({ ...Object.fromEntries(members.map((host) => [nameOf(host.id), host])), [clusterName]: rig.host(2) });
  for (const host of rig.hosts.slice(0, 4)) await installFirewall(host);
  await rig.host(1).load(ensureImage(), ensureCompanionImage('pooler'), ensureCompanionImage('exporter'));
  const mock = [
    process.execPath,
    '--import',
    'tsx',
    join(import.meta.dirname, 'metadata-service.ts'),
    operatorAddress,
    metadataPort,
  ];
  const [program, ...args] = rig.asOperator(mock);
  const serving = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  metadata = serving;
  await once(serving.stdout, 'data');
  const { certificate, key, ca } = companyCertificate(rig.directory, ['DNS:*.db.example.test']);
  // in place of a public root, which no test has the key of
  appendFileSync(certificate, readFileSync(ca));
  const store = await openStore(rig);
  settings = {
    hosts: Object.fromEntries(members.map((host) => [host.id, machine(host, host.id)])),
    tls: { certificate, key, names: [clusterName] },
    backup: { ...store, s3: { ...(store['s3'] as object), metadataService: `${operatorAddress}:${metadataPort}` } },
    ...{ pooler: true, exporter: true, bindAddress: 'machine', subnet, firewall: [operatorAddress] },
  };
  operator = await Operator.open(rig, settings, { env: { DOCKER_HOST: `unix://${join(rig.directory, 'no-engine')}` } });
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await application?.stop();
  metadata.kill();
  await rig.close();
  await operator.close();
});

it('the first deploy passes the bastion, and the URLs have only names', async () => {
  expect(await operator.must('start')).toContain('Cluster is healthy');
  console.info(`logins of the first deploy: ${members.map((host) => host.logins()).join(', ')}`);
  url = await operator.must('url');
  expect(url).toContain(`@${[1, 2, 3].map((id) => `${nameOf(id)}:5432`).join()}/app`);
  await ask('create table acks (name text)');
  application = new PooledApplication(rig, 'psycopg', url, 'shop');
  await application.writes();
  for (const form of [
    ['--session'],
    ['--pooler'],
    ['--pooler', '--read-only'],
    ['--session', '--container', '--ca', operator.project.file('ca.crt')],
  ]) {
    const pooled = await operator.must('url', ...form);
    expect(new URL(pooled).hostname).toBe(clusterName);
    expect(await ask('select pg_is_in_recovery()', pooled)).toBe(form.includes('--read-only') ? 't' : 'f');
  }
});

it('each server has its whole machine, and the network its subnet', async () => {
  const quarter = Math.floor(totalmem() / 2 ** 20 / 4);
  expect(await ask("select pg_size_bytes(current_setting('shared_buffers')) / 1048576")).toBe(String(quarter));
  const status = await operator.must('status');
  expect(status.match(/ free, transaction age \d/g)).toHaveLength(3);
  expect(status).not.toContain('shared_buffers');
  const network = [
    'network',
    'inspect',
    '--format',
    '{{range .IPAM.Config}}{{.Subnet}}{{end}}',
    `${operator.prefix}-network`,
  ];
  for (const host of members) expect(await host.docker(...network)).toBe(subnet);
  operator.configure({ ...settings, subnet: '172.30.8.0/24' });
  const refused = await operator.npm('plan');
  operator.configure(settings);
  expect(refused.output.replaceAll(/\s+/g, ' ')).toContain(`has ${subnet}, and subnet is 172.30.8.0/24`);
});

it('every target of Prometheus answers', async () => {
  const groups = JSON.parse(await operator.must('targets')) as TargetGroup[];
  const wanted = {
    pgraft:
      /^pgraft_transaction_age \d+$[^]*^pgraft_volume_free_bytes [1-9][^]*^pgraft_certificate_start_timestamp_seconds [1-9][^]*^pgraft_certificate_expiry_timestamp_seconds [1-9]/m,
    'pgraft-postgres': /^pg_up\S* 1$/m,
    'pgraft-disk': /^node_filesystem_avail_bytes/m,
  };
  expect(groups.map(({ labels }) => labels['job'])).toEqual(Object.keys(wanted).flatMap((job) => [job, job, job]));
  for (const { targets, labels } of groups) {
    const address = `http://${targets.join()}${labels['__metrics_path__'] ?? '/metrics'}?target=${labels['__param_target'] ?? ''}`;
    const { stdout } = await rig.run([
      process.execPath,
      '--eval',
      `fetch('${address}').then((r) => r.text()).then(console.log)`,
    ]);
    expect(stdout).toMatch(wanted[labels['job'] as keyof typeof wanted]);
  }
});

it('from outside the named networks no port of ours answers, and start repairs rules that are gone', async () => {
  const host = rig.host(2);
  const listening = await host.run(['ss', '--no-header', '--listening', '--tcp', '--numeric']);
  const ports = [...new Set(listening.match(new RegExp(`(?<=${host.address}:)\\d+`, 'g')))].sort();
  expect(ports).toEqual(['5432', '6432', '6433', '6777', '7001', '8008', '9187']);
  const address = ['inspect', '--format', addressFormat];
  const pooler = await host.docker(...address, `${operator.prefix}-rw-2`);
  // a neighbour can route to the containers themselves
  await bastion.run(['ip', 'route', 'add', subnet, 'via', host.address]);
  const ours = [...ports.map((port) => `${host.address}/${port}`), `${pooler}/5432`, `${pooler}/5433`];
  const answering = async () => {
    const tried = ours.map(async (target) => {
      const [program, ...args] = bastion.inNetwork(['timeout', '3', 'bash', '-c', `exec 3<>/dev/tcp/${target}`]);
      return (await run(program, args)).status === 0 ? [target] : [];
    });
    return (await Promise.all(tried)).flat();
  };
  expect(await answering()).toEqual([]);
  await host.run(['/usr/local/sbin/pgraft-ports', 'remove', operator.prefix]);
  expect(await answering()).toEqual(expect.arrayContaining(ours.slice(0, ports.length)));
  await operator.must('start');
  expect(await answering()).toEqual([]);
});

it.each([
  ['npm start', async () => operator.must('start')],
  ['deploy', async () => operator.must('deploy')],
  ['cdktf deploy', async () => operator.deploy()],
])('%s with nothing to do logs in to each machine twice at most', async (name, deploy) => {
  const connections = async () => (await rig.run(['ss', '-Htn', 'state', 'established', 'dport', '22'])).output;
  await eventually('every ssh to end', connections, (open) => open === '', 120_000);
  const [before, containers] = [members.map((host) => host.logins()), await containersOn(members)];
  await deploy();
  const logins = members.map((host, index) => host.logins() - (before[index] ?? 0));
  console.info(`logins of ${name}: ${logins.join(', ')}`);
  expect(Math.max(...logins)).toBeLessThanOrEqual(2);
  expect((await containersOn(members)).filter((line) => !line.includes('-lock '))).toEqual(containers);
});

it('new images are built beside a standby, and poolers and servers are replaced one at a time', async () => {
  // the machines have no internet, so the new images derive from the old, and have an index of packages of their own
  const index = 'Package: postgresql-17\\nVersion: 17.99-1\\nArchitecture: all\\nFilename: ./none.deb\\nSize: 1\\n';
  const server = [
    ...[`FROM ${ensureImage()}`, 'ARG POSTGRES_RELEASE=', 'LABEL release=$POSTGRES_RELEASE', 'USER root'],
    `RUN mkdir /index && printf '${index}' >/index/Packages && rm -f /etc/apt/sources.list.d/* && echo 'deb [trusted=yes] file:/index ./' >/etc/apt/sources.list`,
    'USER postgres',
  ];
  writeFileSync(join(operator.project.directory, 'images/server/Dockerfile'), `${server.join('\n')}\n`);
  writeFileSync(
    join(operator.project.directory, 'images/pooler/Dockerfile'),
    `FROM ${poolerImage ?? ''}\nLABEL new=yes\n`,
  );
  expect((await operator.npm('plan')).stdout).toContain('replaced one machine at a time');
  const [busy, events] = [await primary(), members.map(eventsOn)];
  await unnoticed(async () => operator.must('start', '--yes'));
  // a copied image has no parent
  const inspect = ['image', 'inspect', '--format', '{{.Parent}}', imageTag(operator.project.directory)];
  const parents = await Promise.all(members.map(async (host) => host.docker(...inspect)));
  const builders = members.filter((_, index) => parents[index] !== '');
  expect(builders).toHaveLength(1);
  expect(builders).not.toContain(busy);
  const outages = events.flatMap((all) =>
    [/-r[wo]-\d$/, /-(primary|replica\d)$/].map((names) => {
      const times = (wanted: string) =>
        all.filter(({ action, name }) => action === wanted && names.test(name)).map(({ time }) => time);
      return { from: Math.min(...times('kill')), to: Math.max(...times('start')) };
    }),
  );
  console.info(
    `seconds without poolers, and without a server: ${outages.map(({ from, to }) => (to - from).toFixed(1)).join(', ')}`,
  );
  const moments = outages.toSorted((one, other) => one.from - other.from).flatMap(({ from, to }) => [from, to]);
  expect(moments.filter(Number.isFinite)).toEqual(moments.toSorted((one, other) => one - other));
});

it('update-postgres rolls the servers, and only the image before the previous one is removed', async () => {
  const previous = imageTag(operator.project.directory);
  expect(await operator.must('update-postgres')).toContain('17.99-1');
  const output = await unnoticed(async () => operator.must('start', '--yes'));
  expect(output).toContain('Cluster is healthy');
  const kept = [
    previous,
    imageTag(operator.project.directory, { postgresRelease: '17.99-1' }),
    poolerImage,
    exporterImage,
  ];
  const images = await Promise.all(members.map(imagesOn));
  for (const tags of images) expect(tags).toEqual(expect.arrayContaining(kept));
  // Docker keeps it where a newer one was built from it
  expect(images.filter((tags) => !tags.includes(ensureImage()))).not.toEqual([]);
});

it('maintain --all --reboot touches nothing if one machine may not reboot, or would not come back', async () => {
  const before = await containersOn(members);
  const disabled = join(rig.host(2).directory, 'docker-disabled');
  writeFileSync(disabled, '');
  const rule = (text: string) => ['sh', '-c', 'echo "$0" >/etc/sudoers.d/deploy', text];
  await rig.host(3).run(rule('deploy ALL=(root) ALL, NOPASSWD: /usr/bin/true'));
  const { status, output } = await operator.npm('maintain', '--all', '--reboot');
  rmSync(disabled);
  await rig.host(3).run(rule('deploy ALL=(root) NOPASSWD: ALL'));
  expect(output).toMatch(/is not allowed to reboot machine 3 .* without a password/);
  expect(output).toMatch(/Docker does not start when machine 2 .* systemctl enable docker/);
  expect(status).toBe(1);
  expect(await containersOn(members)).toEqual(before);
});

it('maintain --all --reboot boots one machine after the other, and moves the primary once', async () => {
  const log = join(rig.directory, 'patched');
  const term = async () => Number(await ask('select promotion_term from pgraft_get_cluster_status()'));
  const [first, firstTerm] = [await primary(), await term()];
  const reboots = members.map(async (host) => {
    await host.rebootWhenAsked(commandDeadline);
    appendFileSync(log, `booted ${host.id}\n`);
  });
  const patch = ['sh', '-c', 'echo "patched $MAINTAIN_ID as $(ssh $MAINTAIN_MACHINE id -un)" >>"$0"', log];
  await unnoticed(async () =>
    Promise.all([operator.must('maintain', '--all', '--reboot', '--', ...patch), ...reboots]),
  );
  const order = [...members.filter((host) => host !== first), first];
  expect(readFileSync(log, 'utf8')).toBe(order.map(({ id }) => `patched ${id} as deploy\nbooted ${id}\n`).join(''));
  expect(await term()).toBe(firstTerm + 1);
  expect(await operator.must('status')).toContain('Cluster is healthy');
});

it('a new machine takes the name of a dead one, and leads under the old URL', async () => {
  const [leader, fresh] = [await primary(), rig.host(4)];
  const dead = members.find((host) => host !== leader) ?? leader;
  const alive = members.filter((host) => host !== dead);
  const hosts = Object.fromEntries(alive.map((host) => [host.id, machine(host, host.id)]));
  await unnoticed(async () => {
    await dead.powerOff();
    change({
      hosts: { ...hosts, [dead.id]: { ...machine(dead, dead.id), state: 'lost' }, 4: machine(fresh, dead.id) },
    });
    expect(await operator.must('start', '--yes')).toContain(
      `the name of machine 4 (deploy@${fresh.address}), leads to machine ${dead.id}`,
    );
    rig.setNames({
      ...Object.fromEntries(alive.map((host) => [nameOf(host.id), host])),
      [nameOf(dead.id)]: fresh,
      [clusterName]: fresh,
    });
    await operator.must('switchover', '4');
  });
  members = [...alive, fresh];
  change({ hosts: { ...hosts, 4: machine(fresh, dead.id) } });
  expect(await primary()).toBe(fresh);
  expect(await ask('select 1', await operator.must('url', '--pooler'))).toBe('1');
  expect(await operator.must('status')).not.toContain('shared_buffers');
  expect(await ask("select pg_size_bytes(current_setting('shared_buffers')) > 2 ^ 30")).toBe('t');
});

it('reinit refuses for the primary, and gives a standby new data', async () => {
  const refused = await operator.npm('reinit', '4');
  expect(refused.output).toContain('this server is the primary');
  expect(refused.status).toBe(1);
  const [standby = rig.host(4)] = members;
  const container = operator.project.container(standby.id === 1 ? 'primary' : `replica${standby.id - 1}`);
  const incarnation = async () => standby.docker('exec', container, 'cat', '17/main/pgraft.incarnation');
  const before = await incarnation();
  await unnoticed(async () => operator.must('reinit', String(standby.id)));
  expect(await incarnation()).not.toBe(before);
  expect(await operator.must('status')).toContain('Cluster is healthy');
});

it("the machines' role backs up and restores, and a copy beside the cluster keeps small buffers", async () => {
  await operator.must('backup');
  expect(readFileSync(operator.project.file('backups.json'), 'utf8')).toMatch(/"key": "",\s+"secret": ""/);
  await application?.stop();
  const copy = `${operator.prefix}-copy`;
  await operator.must('restore', '--to', 'latest', '--as', copy);
  const text = "select count(*) > 0, pg_size_bytes(current_setting('shared_buffers')) <= 2 ^ 30 from acks";
  const asked = await operator.run(['node', 'scripts/run.mjs', 'psql', '--', '-At', '-d', 'app', '-c', text], {
    env: { PGRAFT_PREFIX: copy },
  });
  expect(asked).toMatchObject({ status: 0, stdout: 't|t\n' });
});
