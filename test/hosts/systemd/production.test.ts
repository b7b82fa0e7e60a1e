/**
 * docs/guide/production.md as it is printed, typed by a user who is not root, on three machines that boot systemd. One
 * application writes from the first deploy on. The tests follow each other.
 */
import type { Server } from 'node:http';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { containerName } from '../../../cluster/topology.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { storeKeys } from '../../support/s3-store.js';
import { Application } from '../application.js';
import { openRig, type Rig } from '../rig.js';
import { addressOf, bridge, operatorAddress, subnet } from '../rig/network.js';
import { openStore } from '../store.js';
import { openDebianProxy } from './debian-proxy.js';
import { chooseContainerdStore, dockerVersion, offerNewestDocker, provideBaseImage } from './docker-packages.js';
import { Machine } from './machine.js';
import { blockDeadline, printed, Reader } from './reader.js';

vi.setConfig({ testTimeout: blockDeadline, hookTimeout: blockDeadline });

const prefix = 'shop-production';
const deadline = 180_000;
const diskMegabytes = 8_000;
const ports = [5432, 6432, 6433, 6777, 7001, 8008, 9187];
/** It is in the rig's network, but not in the firewall's rules. */
const strangerAddress = addressOf(200);
const server = '$(docker ps --quiet --filter label=pgraft.node)';

let rig: Rig;
let proxy: Server;
let machines: readonly [Machine, Machine, Machine];
let reader: Reader;
let application: Application<Machine>;

const onEach = async <T>(work: (machine: Machine) => Promise<T>) => Promise.all(machines.map(work));
const problemsIn = (status: string) => status.slice(status.indexOf('=== Health'));

async function aStandby(): Promise<Machine> {
  const primary = await application.primary();
  return machines.findLast((machine) => machine !== primary) ?? primary;
}

/** With no command but `status`, the cluster becomes healthy, and every server has every acknowledged row. */
async function expectWhole(): Promise<void> {
  const isHealthy = ({ status, output }: { status: number; output: string }) =>
    status === 0 && output.includes('Failover safe now: yes');
  await eventually('the cluster to be healthy', async () => reader.status(), isHealthy, deadline);
  expect(await application.damageOn(machines)).toEqual([]);
}

/** The ports of the cluster that take a connection from that address of the operator's computer. */
async function portsOpenTo(source: string, { address }: Machine): Promise<number[]> {
  const probe = `for (const port of ${JSON.stringify(ports)}) {
    const socket = require('node:net').connect({ host: '${address}', port, localAddress: '${source}', timeout: 3000 });
    socket.on('connect', () => { console.log(String(port)); socket.destroy(); });
    socket.on('timeout', () => socket.destroy()).on('error', () => {});
  }`;
  const open = await rig.network.operator.run([process.execPath, '--input-type=commonjs', '-e', probe]);
  return ports.filter((port) => open.split('\n').includes(String(port)));
}

async function expectFirewalls(): Promise<void> {
  const forClients = ports.filter((port) => port !== 7001);
  expect(await onEach(async (one) => portsOpenTo(operatorAddress, one))).toEqual(machines.map(() => forClients));
  expect(await onEach(async (one) => portsOpenTo(strangerAddress, one))).toEqual([[], [], []]);
}

beforeAll(async () => {
  rig = await openRig(0);
  machines = [new Machine(1, rig), new Machine(2, rig), new Machine(3, rig)];
  proxy = await openDebianProxy(rig);
  await rig.network.operator.ip(`address add ${strangerAddress}/24 dev ${bridge}`);
  reader = await Reader.open(rig);
  await onEach(async (machine) => machine.install());
});
showLogsOfFailed(() => ({
  logs: async () => {
    const tails = 'journalctl --no-pager --lines 30; docker ps --all; docker logs --tail 40 ' + server;
    const logs = await onEach(async (one) => one.run(`set +e; (${tails}) 2>&1; true`).catch(String));
    return logs.map((log, index) => `=== machine ${index + 1}\n${log}`).join('\n');
  },
}));
afterAll(async () => {
  await (application as typeof application | undefined)?.load.end();
  await onEach(async (machine) => machine.remove());
  proxy.close().closeAllConnections();
  await rig.close();
  reader.close();
});

it('step 1 installs Docker for a user who is not root', async () => {
  const [first] = machines;
  await offerNewestDocker(first);
  await chooseContainerdStore(first);
  const block = printed('production', '1. Prepare the machines');
  await onEach(async ({ address }) => reader.type(block.replaceAll(first.address, address)));
  expect(await first.run('docker info')).toContain('io.containerd.snapshotter');
  await provideBaseImage(rig, first);
});

it('the firewall of step 2 keeps nftables.service from starting, and outlasts its restart and reload if it does', async () => {
  const block = (language: string) => printed('production', '2. Close the ports', language);
  await onEach(async (machine) => {
    await reader.saveOn(machine, '/etc/pgraft.nft', block('nft'));
    await reader.saveOn(machine, '/etc/systemd/system/pgraft-firewall.service', block('ini'));
    await reader.typeOn(machine, block('console'));
  });
  const [, , last] = machines;
  await expect(last.run('systemctl start nftables')).rejects.toThrow('masked');
  await last.run('systemctl unmask nftables');
  for (const action of ['restart', 'reload']) {
    await last.run(`systemctl ${action} nftables`);
    const jobs = async () => last.run('systemctl list-jobs --no-legend');
    await eventually('systemd to finish', jobs, (text) => text === '', deadline);
    expect(await last.run('nft list tables'), action).toContain('table inet pgraft');
  }
  await reader.typeOn(last, `${block('console')}sudo systemctl restart pgraft-firewall docker`);
});

it('step 3 builds the images with the containerd store and deploys, and step 4 connects', async () => {
  const { s3 } = await openStore(rig);
  reader.main = printed('production', '3. Deploy', 'ts')
    .replace(/\{ bucket: .*? \}/, JSON.stringify(s3))
    .replace('age1…', await identityToRecipient(await generateIdentity()));
  const withKeys = printed('production', '3. Deploy').replaceAll(
    /(\w+)=…/g,
    (_, name: keyof typeof storeKeys) => `${name}=${storeKeys[name]}`,
  );
  const output = await reader.type(withKeys);
  expect(output).toContain('the image is copied to machine 2, 3');
  expect(output).toContain('Cluster is healthy: 3 of 3');
  expect(await reader.type(printed('production', '4. Connect'))).toContain('(1 row)');
  const url = (await reader.attempt('npx --no-install pgraft-cluster url')).stdout.trim();
  application = await Application.begin({ hosts: machines, forward: rig.forward.bind(rig) }, url);
  await expectFirewalls();
});

it('the drill of step 5 passes, with a reboot of each machine and a restore from the bucket', async () => {
  const boots = async () => onEach(async (machine) => machine.run('cat /proc/sys/kernel/random/boot_id'));
  const before = await boots();
  const output = await reader.type(`${printed('production', '5. Rehearse').trim()} --yes`);
  console.info(output);
  expect(output).toContain('recovered from all 7 faults');
  expect(output).toContain('A restore from the backup store had every acknowledged row');
  expect((await boots()).filter((boot) => before.includes(boot))).toEqual([]);
  await expectWhole();
  await expectFirewalls();
});

it('the command that patches the machines upgrades Docker, and reboots each of them', async () => {
  const boots = async () => onEach(async (machine) => machine.run('cat /proc/sys/kernel/random/boot_id'));
  const [[newest, ...older], before] = [await onEach(dockerVersion), await boots()];
  expect(older).not.toContain(newest);
  await onEach(offerNewestDocker);
  await reader.type(printed('production', 'Patch the machines'));
  expect(await onEach(dockerVersion)).toEqual([newest, newest, newest]);
  expect((await boots()).filter((boot) => before.includes(boot))).toEqual([]);
  await expectWhole();
  await expectFirewalls();
  expect(await reader.type('npx --no-install pgraft-cluster plan')).toContain('a deploy has nothing to do');
});

it("a reboot of the primary's machine, and one of all machines, need no command", async () => {
  await Machine.reboot([await application.primary()]);
  await expectWhole();
  await Machine.reboot(machines);
  await expectWhole();
  await expectFirewalls();
});

it("step 5 switches off the primary's machine, whose logs go on although the cut has damaged Docker's file", async () => {
  const primary = await application.primary();
  const log = async (text: string) =>
    primary.run(`docker exec ${server} psql -U postgres -Xqc "do 'begin raise log ''${text}''; end'"`);
  const logFile = `$(docker inspect --format {{.LogPath}} ${server})`;
  const hasLine = async (text: string) => primary.run(`grep -ac '${text}' ${logFile} || true`);
  // The journal of the file system then has the file's new length, and the disk lacks the new bytes.
  await log('before the sync');
  await primary.run('sync --file-system /');
  await log('before the cut');
  await eventually(
    'Docker to write the line',
    async () => hasLine('before the cut'),
    (n) => n !== '0',
    deadline,
  );
  await primary.run('touch /root/commit; sync /root/commit');
  await Machine.cutPower([primary]);
  await eventually(
    'another primary',
    async () => application.primary(),
    (one) => one !== primary,
    deadline,
  );
  const { status, output } = await reader.status();
  expect(problemsIn(output)).toContain(`machine ${primary.id} (${primary.ssh})`);
  expect(status).not.toBe(0);
  await primary.powerOn();
  await expectWhole();
  console.info(`zero bytes in Docker's log: ${await primary.run(`tr -cd '\\000' <${logFile} | wc -c`)}`);
  await log('after the cut');
  await eventually(
    'Docker to write the line',
    async () => hasLine('after the cut'),
    (n) => n !== '0',
    deadline,
  );
  expect(await reader.type(`npx --no-install pgraft-cluster logs ${primary.id}`)).toContain('after the cut');
});

it('a power cut of all machines loses no row, and step 5 then verifies the data and rehearses a restore', async () => {
  await Machine.cutPower(machines);
  await onEach(async (machine) => machine.powerOn());
  await expectWhole();
  await expectFirewalls();
  await reader.type('npx --no-install pgraft-cluster verify\nnpx --no-install pgraft-cluster backup --rehearse');
  expect((await reader.status()).output).toMatch(/Last rehearsal: (?!none)/);
});

it('the status names the sysctl for an address that comes after Docker has started', async () => {
  const machine = await aStandby();
  const address = `${machine.address}/24 dev eth0`;
  await machine.run(
    `systemctl stop docker; ip address delete ${address}; systemctl start docker; ip address add ${address}`,
  );
  expect(problemsIn((await reader.status()).output)).toContain('net.ipv4.ip_nonlocal_bind=1');
  const pooler = `${prefix}-rw-${machine.id}`;
  const aliases = `docker inspect --format '{{range .NetworkSettings.Networks}}{{json .Aliases}}{{end}}' ${pooler}`;
  // Docker 29.0 to 29.9 do this at such a failed start
  await machine.run(`docker network disconnect ${prefix}-network ${pooler}`);
  await reader.type('npx --no-install pgraft-cluster start');
  await expectWhole();
  expect(await machine.run(aliases)).toContain(`"${prefix}-rw"`);
});

it("the status names the poolers that ufw keeps from their own server, and the guide's rule repairs that", async () => {
  const machine = await aStandby();
  await machine.run(`apt-get install -y ufw; ufw allow from ${subnet}; ufw --force enable`);
  const { status, output } = await reader.status();
  const own = `${containerName(prefix, machine.id)} at ${machine.address}, port 5432 and 8008`;
  for (const pooler of ['rw', 'ro'])
    expect(problemsIn(output)).toContain(`${prefix}-${pooler}-${machine.id}: it does not reach ${own}`);
  expect(status).toBe(0);
  const format = "--format '{{range .IPAM.Config}}{{.Subnet}}{{end}}'";
  const containers = await machine.run(`docker network inspect ${format} ${prefix}-network`);
  const rule = printed('production', '2. Close the ports', 'console', 1).replace('172.18.0.0/16', containers);
  await reader.typeOn(machine, rule);
  await expectWhole();
  expect((await reader.status()).output).not.toContain('does not reach');
});

describe('a disk for the data', () => {
  const dataDevice = async (machine: Machine) => machine.run('findmnt --noheadings --output SOURCE /var/lib/docker');
  const noDisk = ({ id, ssh }: Machine) => `machine ${id} (${ssh}) has no disk mounted at /var/lib/docker`;
  const shownMegabytes = async ({ id }: Machine) => {
    const line = new RegExp(`^${containerName(prefix, id)} *: .* of ([\\d.]+) GiB free`, 'm');
    return Number(line.exec((await reader.status()).output)?.[1]) * 1_024;
  };

  async function expectMissingDiskNamed(machine: Machine, effect: string): Promise<void> {
    const { status, output } = await reader.status();
    expect(problemsIn(output)).toContain(`${noDisk(machine)}, so ${effect}`);
    expect(status).not.toBe(0);
    for (const command of ['start', 'deploy', `reinit ${machine.id}`]) {
      const refused = await reader.attempt(`npx --no-install pgraft-cluster ${command}`);
      expect(refused.output.replaceAll(/\s+/g, ' '), command).toContain(noDisk(machine));
      expect(refused.status, command).not.toBe(0);
    }
    expect(await machine.run('find /var/lib/docker -name PG_VERSION')).toBe('');
    expect(await application.damageOn(machines.filter((one) => one !== machine))).toEqual([]);
  }

  it('takes the data of the running cluster, and the machines boot with it', async () => {
    await onEach(async (machine) => machine.addDisk(diskMegabytes));
    await reader.type('cat >docker-disk.sh', printed('data-disk', 'The script', 'sh'));
    await reader.type(printed('data-disk', 'Move a running cluster'));
    expect(await onEach(dataDevice)).toEqual(['/dev/sdb', '/dev/sdb', '/dev/sdb']);
    await expectWhole();
    const [reboot = '', cleanUp = ''] = printed('data-disk', 'Move a running cluster', 'console', 1).split('\n');
    await reader.type(reboot);
    await onEach(async ({ address }) => reader.type(cleanUp.replace(machines[0].address, address)));
    // a second run of the script must format nothing
    await reader.type(printed('data-disk', 'A new machine'));
    expect(await onEach(dataDevice)).toEqual(['/dev/sdb', '/dev/sdb', '/dev/sdb']);
    await expectWhole();
  });

  it('is named by the status when a machine boots without it, and brings the server back when it appears', async () => {
    const machine = await application.primary();
    machine.loseDisk();
    await Machine.reboot([machine]);
    await expectMissingDiskNamed(machine, 'Docker does not start there');
    await machine.connectDisk();
    await expectWhole();
  });

  it('gets a warning if Docker does not wait for it, and no second copy of the data if it is missing then', async () => {
    const machine = await aStandby();
    const warning = `machine ${machine.id} (${machine.ssh}) has Docker's data on the mount /var/lib/docker`;
    await machine.run('rm /etc/systemd/system/docker.s*.d/disk.conf; systemctl daemon-reload');
    reader.main = reader.main.replace('pooler: true,', "$&\n  postgresSettings: { work_mem: '9MB' },");
    const deployed = await reader.type('npx --no-install pgraft-cluster deploy');
    expect([...new Set(deployed.match(/machine \d \S+ has Docker's data on the mount [\w/]+/g))]).toEqual([warning]);
    machine.loseDisk();
    await Machine.reboot([machine]);
    await expectMissingDiskNamed(machine, 'Docker writes to the underlying file system instead');
    await machine.connectDisk();
    await machine.run('systemctl stop docker.socket docker; mount /dev/sdb /var/lib/docker; systemctl start docker');
    await reader.type(printed('data-disk', 'A new machine').replace(machines[0].address, machine.address));
    await expectWhole();
  });

  it('grows, and keeps its rows through a power cut', async () => {
    const machine = await application.primary();
    expect(await shownMegabytes(machine)).toBeLessThan(1.1 * diskMegabytes);
    machine.growDisk(2 * diskMegabytes);
    // To grow a mounted ext4 takes the capability SYS_RESOURCE, which root does not have in every sandbox.
    await machine.run('systemctl stop docker.socket docker; umount /var/lib/docker; e2fsck -fp /dev/sdb');
    await reader.type(printed('data-disk', 'Grow a disk').replace(machines[0].address, machine.address));
    await machine.run('systemctl start docker');
    const isGrown = (megabytes: number) => megabytes > 1.5 * diskMegabytes;
    await eventually('the status to show the new room', async () => shownMegabytes(machine), isGrown, deadline);
    await expectWhole();
    await Machine.cutPower(machines);
    await onEach(async (one) => one.powerOn());
    await expectWhole();
  });
});

it('a destroy leaves no container, volume or network, once the data is no longer protected', async () => {
  reader.main = reader.main.replace('protectData: true', 'protectData: false');
  await reader.type('npx --no-install pgraft-cluster deploy');
  await expectWhole();
  await application.load.end();
  await reader.type('terraform -chdir=cdktf.out/stacks/production destroy', 'yes\n');
  const objects = 'docker ps --all --quiet; docker volume ls --quiet; docker network ls --quiet --filter type=custom';
  const left = async () => (await onEach(async (machine) => machine.run(objects))).join('');
  // the container that holds the lock ends a moment after Terraform
  await eventually('the last object to go', left, (ids) => ids === '', deadline);
  expect(await reader.status()).toMatchObject({ status: 2, output: expect.stringContaining('no cluster') as string });
});
