/**
 * docs/guide/production.md as it is printed, typed by a user who is not root, on machines that boot systemd. One
 * application writes from the drill on. The tests follow each other.
 */
import { readdirSync } from 'node:fs';
import prettyMs from 'pretty-ms';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { containerName } from '../../../cluster/topology.js';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { ensureCompanionImage, ensureImage } from '../../support/image.js';
import { blocksIn } from '../../support/page-blocks.js';
import { subnet } from '../rig/network.js';
import { chooseContainerdStore, dockerVersion, offerNewestDocker, provideImages } from './docker-packages.js';
import { Machine } from './machine.js';
import { answersOf, clusterPorts, copyPorts, expectFirewalls, outsider, targetsOn } from './ports.js';
import { blockDeadline, printed, program, withAddresses } from './reader.js';
import { deadline, diskMegabytes, endAtFirstFailure, prefix, server, Site } from './site.js';

vi.setConfig({ testTimeout: blockDeadline, hookTimeout: blockDeadline });

const steps = ['1. Write the app', '2. Prepare the machines', '3. Deploy', '4. Connect', '5. Rehearse'];
const firstPath = steps.map((heading) => withAddresses(blocksIn('guide/production.md', heading).join('')));

let site: Site;

const problemsIn = (status: string) => status.slice(status.indexOf('=== Health'));
const boots = async () => site.onEach(async (machine) => machine.run('cat /proc/sys/kernel/random/boot_id'));
const noDisk = ({ id, ssh }: Machine) => `machine ${id} (${ssh}) has no disk mounted at /var/lib/docker`;

/** The prefixes that have a table of rules on the machine, and those that have a file. */
async function rulesOn(machine: Machine) {
  const tables = (await machine.run('nft list tables')).match(/(?<=^table inet pgraft-).*/gm) ?? [];
  const files = (await machine.run('ls /usr/local/etc/pgraft-ports')).match(/.+(?=\.nft)/g) ?? [];
  return { tables: tables.toSorted(), files: files.toSorted() };
}

async function expectRulesOf(prefixes: readonly string[]): Promise<void> {
  expect(await site.onEach(rulesOn)).toEqual(site.machines.map(() => ({ tables: prefixes, files: prefixes })));
}

/** At no moment of `work` does one of the ports take a connection of the outsider. */
async function expectClosedDuring(ports: readonly number[], work: () => Promise<unknown>): Promise<void> {
  const answers = await answersOf(site.rig, targetsOn(site.machines, ports, outsider), work);
  expect(answers.filter(({ answer }) => answer === 'open')).toEqual([]);
}

async function expectMissingDiskNamed(machine: Machine, effect: string): Promise<void> {
  const { status, output } = await site.reader.status();
  expect(problemsIn(output)).toContain(`${noDisk(machine)}, so ${effect}`);
  expect(status).not.toBe(0);
  for (const command of ['start', 'deploy', `reinit ${machine.id}`]) {
    const refused = await site.reader.attempt(`${program} ${command}`);
    expect(refused.output.replaceAll(/\s+/g, ' '), command).toContain(noDisk(machine));
    expect(refused.status, command).not.toBe(0);
  }
  expect(await machine.run('find /var/lib/docker -name PG_VERSION')).toBe('');
  expect(await site.application.damageOn(site.machines.filter((one) => one !== machine))).toEqual([]);
}

beforeAll(async () => {
  site = await Site.open();
  await offerNewestDocker(site.machine(1));
  await chooseContainerdStore(site.machine(1));
});
endAtFirstFailure(() => site);
afterAll(async () => site.close());

describe('the first path', () => {
  const [init = '', provision = '', deploy = '', connect = '', drill = ''] = firstPath;
  let begun = 0;

  it('has at most six commands, and none of them logs in to a machine', () => {
    const commands = firstPath
      .join('')
      .replaceAll('\\\n', '')
      .trim()
      .split(/\n|;|&&|\|/);
    expect(commands.length, commands.join('\n')).toBeLessThanOrEqual(6);
    expect(commands.filter((command) => /\b(ssh|scp)\b/.test(command))).toEqual([]);
  });

  it('writes the app, and gives bare machines Docker and a disk for the data', async () => {
    // Each takes minutes to compile. The exporter's image is always built on a machine.
    const compiled = byDepth({ small: () => [ensureImage(), ensureCompanionImage('pooler')], full: () => [] })();
    begun = performance.now();
    await site.reader.type(`${site.filledIn(init).trim()} --certificate ${site.store.certificate}`);
    console.info(await site.reader.typeAndAgree(provision));
    const devices = await site.onEach(async (one) => one.run('findmnt --noheadings --output SOURCE /var/lib/docker'));
    expect(devices).toEqual(['/dev/sdb', '/dev/sdb', '/dev/sdb']);
    expect(await site.machine(1).run('docker info')).toContain('io.containerd.snapshotter');
    await provideImages(site.rig, site.machine(1), compiled);
  });

  it("deploys with Terraform's state in the bucket, and admits only the clients' network", async () => {
    let output = '';
    await expectClosedDuring(clusterPorts, async () => (output = await site.reader.type(site.filledIn(deploy))));
    expect(output).toContain('the image is copied to machine 2, 3');
    expect(output).toContain('the first call of the heartbeat has arrived');
    expect(await site.reader.type(connect)).toContain('(1 row)');
    await site.expectFirewalls();
    expect(site.reader.main).toContain("'terraform.backend.s3.use_lockfile', true");
    expect((await site.store.mc('find', 'store/shop-state')).trim()).toBe(`store/shop-state/${prefix}.tfstate`);
    expect(readdirSync(site.reader.directory).filter((name) => name.includes('.tfstate'))).toEqual([]);
  });

  it('passes the drill, with a reboot of each machine and a restore from the bucket, and the heartbeat goes on', async () => {
    await site.beginWriting();
    const before = await boots();
    const output = await site.reader.typeAndAgree(drill);
    const calls = site.callers.length;
    console.info(
      `${output.slice(-3_000)}\nfrom the first command to the drill's end: ${prettyMs(performance.now() - begun)}`,
    );
    expect(output).toContain('recovered from all 7 faults');
    expect(output).toContain('A restore from the backup store had every acknowledged row');
    expect((await boots()).filter((boot) => before.includes(boot))).toEqual([]);
    await site.expectWhole();
    await site.expectFirewalls();
    const latest = () => site.callers.slice(calls);
    const { address } = await site.application.primary();
    await eventually("a call of the primary's heartbeat", latest, (callers) => callers.includes(address), deadline);
  });

  it('asks nothing and changes nothing in a second run of provision', async () => {
    const state = `find /etc /usr/local /var/lib/dpkg/status -printf '%p %C@\\n'
      systemctl show --property InvocationID docker pgraft-ports
      docker inspect --format '{{.Name}} {{.State.StartedAt}}' $(docker ps --quiet --filter label=pgraft.cluster) | sort
      nft --handle list table inet pgraft-${prefix}`;
    const before = await site.onEach(async (machine) => machine.run(state));
    await site.reader.type(provision);
    expect(await site.onEach(async (machine) => machine.run(state))).toEqual(before);
  });
});

it('the command that patches the machines upgrades Docker, and reboots each of them', async () => {
  const [[newest, ...older], before] = [await site.onEach(dockerVersion), await boots()];
  expect(older).not.toContain(newest);
  await site.onEach(offerNewestDocker);
  await site.reader.type(printed('guide/production', 'Patch the machines'));
  expect(await site.onEach(dockerVersion)).toEqual([newest, newest, newest]);
  expect((await boots()).filter((boot) => before.includes(boot))).toEqual([]);
  await site.expectWhole();
  await site.expectFirewalls();
  expect(await site.reader.type(`${program} plan`)).toContain('a deploy has nothing to do');
});

it("step 5 switches off the primary's machine, whose logs go on although the cut has damaged Docker's file", async () => {
  const primary = await site.application.primary();
  const log = async (text: string) =>
    primary.run(`docker exec ${server} psql -U postgres -Xqc "do 'begin raise log ''${text}''; end'"`);
  const logFile = `$(docker inspect --format {{.LogPath}} ${server})`;
  const hasLine = async (text: string) => primary.run(`grep -ac '${text}' ${logFile} || true`);
  // The journal of the file system then has the file's new length, and the disk lacks the new bytes.
  await log('before the sync');
  await primary.run('sync --file-system /var/lib/docker');
  await log('before the cut');
  await eventually(
    'Docker to write the line',
    async () => hasLine('before the cut'),
    (n) => n !== '0',
    deadline,
  );
  await primary.run('touch /var/lib/docker/commit; sync /var/lib/docker/commit');
  await Machine.cutPower([primary]);
  await eventually(
    'another primary',
    async () => site.application.primary(),
    (one) => one !== primary,
    deadline,
  );
  const { status, output } = await site.reader.status();
  expect(problemsIn(output)).toContain(`machine ${primary.id} (${primary.ssh})`);
  expect(status).not.toBe(0);
  await primary.powerOn();
  await site.expectWhole();
  console.info(`zero bytes in Docker's log: ${await primary.run(`tr -cd '\\000' <${logFile} | wc -c`)}`);
  await log('after the cut');
  await eventually(
    'Docker to write the line',
    async () => hasLine('after the cut'),
    (n) => n !== '0',
    deadline,
  );
  expect(await site.reader.type(`${program} logs ${primary.id}`)).toContain('after the cut');
});

it('the status names the sysctl for an address that comes after Docker has started', async () => {
  const machine = await site.aStandby();
  const address = `${machine.address}/24 dev eth0`;
  await machine.run(
    `systemctl stop docker; ip address delete ${address}; systemctl start docker; ip address add ${address}`,
  );
  expect(problemsIn((await site.reader.status()).output)).toContain('net.ipv4.ip_nonlocal_bind=1');
  const pooler = `${prefix}-rw-${machine.id}`;
  const aliases = `docker inspect --format '{{range .NetworkSettings.Networks}}{{json .Aliases}}{{end}}' ${pooler}`;
  // Docker 29.0 to 29.9 do this at such a failed start
  await machine.run(`docker network disconnect ${prefix}-network ${pooler}`);
  await site.reader.type(`${program} start`);
  await site.expectWhole();
  expect(await machine.run(aliases)).toContain(`"${prefix}-rw"`);
});

it("the status names the poolers that ufw keeps from their own server, and the manual's rule repairs that", async () => {
  const machine = await site.aStandby();
  await machine.run(`apt-get install -y ufw; ufw allow ssh; ufw allow from ${subnet}; ufw --force enable`);
  const { status, output } = await site.reader.status();
  const own = `${containerName(prefix, machine.id)} at ${machine.address}, port 5432 and 8008`;
  for (const pooler of ['rw', 'ro'])
    expect(problemsIn(output)).toContain(`${prefix}-${pooler}-${machine.id}: it does not reach ${own}`);
  expect(status).toBe(0);
  const format = "--format '{{range .IPAM.Config}}{{.Subnet}}{{end}}'";
  const containers = await machine.run(`docker network inspect ${format} ${prefix}-network`);
  const rule = printed('reference/machines', 'Other firewalls').replace('172.18.0.0/16', containers);
  await site.reader.typeOn(machine, rule);
  expect(await site.expectWhole()).not.toContain('does not reach');
});

it('a data disk is named by the status when a machine boots without it, and brings the server back when it appears', async () => {
  const machine = await site.application.primary();
  machine.loseDisk();
  await Machine.reboot([machine]);
  await expectMissingDiskNamed(machine, 'Docker does not start there');
  await machine.connectDisk();
  await site.expectWhole();
});

it('a data disk grows', async () => {
  const machine = await site.aStandby();
  const line = new RegExp(`^${containerName(prefix, machine.id)} *: .* of ([\\d.]+) GiB free`, 'm');
  const shownMegabytes = async () => Number(line.exec((await site.reader.status()).output)?.[1]) * 1_024;
  expect(await shownMegabytes()).toBeLessThan(1.1 * diskMegabytes);
  machine.growDisk(2 * diskMegabytes);
  // To grow a mounted ext4 takes the capability SYS_RESOURCE, which root does not have in every sandbox.
  await machine.run('systemctl stop docker.socket docker; umount /var/lib/docker; e2fsck -fp /dev/sdb');
  await site.reader.type(printed('guide/data-disk', 'Grow a disk').replace(site.machine(1).address, machine.address));
  await machine.run('systemctl start docker');
  const isGrown = (megabytes: number) => megabytes > 1.5 * diskMegabytes;
  await eventually('the status to show the new room', shownMegabytes, isGrown, deadline);
});

it('a power cut of all machines loses no row, and step 5 then verifies the data and rehearses a restore', async () => {
  await Machine.cutPower(site.machines);
  await site.onEach(async (machine) => machine.powerOn());
  await site.expectWhole();
  await site.expectFirewalls();
  await site.reader.type(`${program} verify\n${program} backup --rehearse`);
  expect((await site.reader.status()).output).toMatch(/Last rehearsal: (?!none)/);
});

describe('the firewall of the cluster and of a copy', () => {
  const copy = 'shop-copy';
  const ports = [...clusterPorts, ...copyPorts];

  it('is in force when the copy has been restored', async () => {
    await expectClosedDuring(copyPorts, async () => site.reader.type(`${program} restore --to latest --as ${copy}`));
    await site.expectFirewalls(ports);
    await expectRulesOf([copy, prefix]);
  });

  it('is loaded before Docker starts, in a reboot of all machines that needs no command', async () => {
    await expectClosedDuring(ports, async () => {
      await Machine.reboot(site.machines);
      await site.expectWhole();
    });
    await site.expectFirewalls(ports);
    // nftables numbers its tables in the order in which they were made, and Docker makes `ip nat` when it starts
    for (const ruleset of await site.onEach(async (machine) => machine.run('nft --handle list ruleset 2>/dev/null'))) {
      const handle = (table: string) => Number(new RegExp(`^table ${table} .*handle (\\d+)`, 'm').exec(ruleset)?.[1]);
      for (const name of [copy, prefix]) expect(handle(`inet pgraft-${name}`), ruleset).toBeLessThan(handle('ip nat'));
    }
  });

  it("returns after a reload of nftables, and the status's advice brings Docker's rules back", async () => {
    const machine = site.machine(1);
    await expect(machine.run('systemctl start nftables')).rejects.toThrow('masked');
    await machine.run('systemctl unmask nftables');
    for (const action of ['start', 'reload']) {
      await machine.run(`systemctl ${action} nftables`);
      const hasBoth = ({ tables }: { tables: string[] }) => tables.length === 2;
      await eventually(`the rules after the ${action}`, async () => rulesOn(machine), hasBoth, 10_000);
    }
    const answers = await answersOf(site.rig, targetsOn([machine], ports, outsider));
    expect(answers.filter(({ answer }) => answer !== 'silent')).toEqual([]);
    const { output } = await site.reader.status();
    const advice = new RegExp(`machine 1 .* has lost Docker's own rules.*${program} provision`);
    expect(problemsIn(output)).toMatch(advice);
    await site.reader.typeAndAgree(`${program} provision`);
    expect(await site.expectWhole()).not.toMatch(advice);
    await site.expectFirewalls(ports);
  });

  it('follows the replacement of a dead machine', async () => {
    await site.replaceFirstMachine();
    await expectFirewalls(site.rig, [site.machine(2), site.machine(3)], ports);
    await expectFirewalls(site.rig, [site.machine(4)]);
  });

  it("loses only the copy's rules when the copy is destroyed", async () => {
    const [dead, second, third] = [site.machine(1), site.machine(2), site.machine(3)];
    const hosts = JSON.stringify({ 1: { ssh: dead.ssh, state: 'lost' }, 2: second.ssh, 3: third.ssh });
    await site.reader.type(`PGRAFT_PREFIX=${copy} PGRAFT_HOSTS='${hosts}' ${program} destroy --yes`);
    await expectRulesOf([prefix]);
    await site.expectFirewalls();
  });
});

it('a deploy warns of a disk for which Docker does not wait, and makes no second copy of the data if it is missing', async () => {
  const machine = await site.aStandby();
  const warning = `machine ${machine.id} (${machine.ssh}) has Docker's data on the mount /var/lib/docker`;
  await machine.run('rm /etc/systemd/system/docker.s*.d/disk.conf; systemctl daemon-reload');
  // The replacement and the destroy ask for these edits anyway.
  site.reader.edit(/1: \{ .*?'lost' \}, /, '');
  site.reader.edit('protectData: true', 'protectData: false');
  const deployed = await site.reader.type(`${program} deploy`);
  expect([...new Set(deployed.match(/machine \d \S+ has Docker's data on the mount [\w/]+/g))]).toEqual([warning]);
  machine.loseDisk();
  await Machine.reboot([machine]);
  await expectMissingDiskNamed(machine, 'Docker writes to the underlying file system instead');
  await machine.connectDisk();
  await machine.run('systemctl stop docker.socket docker; mount /dev/sdb /var/lib/docker; systemctl start docker');
  await site.expectWhole();
  await site.reader.type(`${program} provision --disk /dev/sdb --yes`);
  expect(await machine.run('systemctl show --value --property RequiresMountsFor docker')).toContain('/var/lib/docker');
});

it('a destroy leaves no container, volume, network or rule', async () => {
  await site.application.load.end();
  await site.reader.type('terraform -chdir=cdktf.out/stacks/production destroy', 'yes\n');
  const objects = 'docker ps --all --quiet; docker volume ls --quiet; docker network ls --quiet --filter type=custom';
  const left = async () => (await site.onEach(async (machine) => machine.run(objects))).join('');
  // the container that holds the lock ends a moment after Terraform
  await eventually('the last object to go', left, (ids) => ids === '', deadline);
  await expectRulesOf([]);
  const { status, output } = await site.reader.status();
  expect(output).toContain('no cluster');
  expect(status).toBe(2);
});
