/** `provision` on two machines that boot systemd and have no cluster. The tests follow each other. */
import type { Server } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { singleQuoted } from '../../../scripts/lib/single-quoted.js';
import { stopRecord } from '../../../scripts/operations/provision/docker.js';
import { eventually, wide } from '../../support/eventually.js';
import { inheritedVariables } from '../../support/inherited-variables.js';
import { sample } from '../../support/sample.js';
import { run, type Ended } from '../../support/shell.js';
import { openRig, type Rig } from '../rig.js';
import { addressOf, operatorAddress } from '../rig/network.js';
import { openDebianProxy } from './debian-proxy.js';
import { Machine } from './machine.js';

const deadline = 600_000;
vi.setConfig({ testTimeout: deadline, hookTimeout: deadline });

const log = '/var/log/pgraft-provision.log';
const launcher = join(import.meta.dirname, '..', '..', '..', 'pgraft_cluster.mjs');

let rig: Rig;
let proxy: Server;
let bare: Machine;
let used: Machine;

async function provision(
  hosts: readonly unknown[],
  args: readonly string[],
  started: (pid: number) => void = () => undefined,
): Promise<Ended> {
  const [program, ...rest] = rig.asOperator([process.execPath, launcher, 'provision', ...args]);
  const env = {
    ...Object.fromEntries(inheritedVariables()),
    PGRAFT_PREFIX: 'shop',
    PGRAFT_HOME: join(rig.directory, 'home'),
    PGRAFT_HOSTS: JSON.stringify(Object.fromEntries(hosts.map((host, index) => [index + 1, host]))),
    PGRAFT_FIREWALL: operatorAddress,
  };
  return run(program, rest, { env, deadline, started });
}

async function succeeds(hosts: readonly unknown[], ...args: readonly string[]): Promise<string> {
  const { status, output } = await provision(hosts, args);
  expect(status, output).toBe(0);
  return output;
}

/** It changes with any file that provision might write, and with a restart of a service. */
async function fingerprint(machine: Machine): Promise<string> {
  return machine.run(`{ find /etc /usr/local /var/lib/dpkg /var/lib/pgraft-provision ${log} -printf '%p %C@\\n' || true; } 2>&1 | cksum
    systemctl show --property InvocationID docker.service pgraft-ports.service nftables.service`);
}

const overSsh = async ({ ssh }: Machine, command: string) => rig.run(['ssh', ssh, command]);

beforeAll(async () => {
  rig = await openRig(0);
  [bare, used] = [new Machine(1, rig), new Machine(2, rig)];
  proxy = await openDebianProxy(rig);
  await Promise.all([bare.install(), used.install()]);
  await bare.addDisk(1_000);
});
afterAll(async () => {
  await Promise.all([bare.remove(), used.remove()]);
  proxy.close().closeAllConnections();
  await rig.close();
});

describe('on a bare machine', () => {
  it('a disk with a file system is refused before any machine is changed, and stays intact', async () => {
    await bare.run('mkfs.ext4 -q -d /etc/ssh /dev/sdb');
    const state = async () => Promise.all([bare.run('cksum /dev/sdb'), fingerprint(bare), fingerprint(used)]);
    const before = await state();
    const { status, output } = await provision([bare.ssh, used.ssh], ['--disk', '1=/dev/sdb', '--yes']);
    expect(output).toMatch(/nothing was changed:\s+machine 1 .*\/dev\/sdb is not empty/);
    expect(status).toBe(1);
    expect(await state()).toEqual(before);
    await bare.run('wipefs --all /dev/sdb');
  });

  it('a dry run, and a run without a terminal or --yes, show the plan and change nothing', async () => {
    const before = await fingerprint(bare);
    expect(await succeeds([bare.ssh], '--disk', '/dev/sdb', '--dry-run')).toMatch(/Install docker\.io[^]*Format/);
    const { status, output } = await provision([bare.ssh], []);
    expect([status, output]).toEqual([1, expect.stringContaining('add --yes')]);
    expect(await fingerprint(bare)).toBe(before);
  });

  const drawn = (name: string, values: readonly number[]) => sample(`provision ${name}`, values)[0] ?? 0;
  const moments = [
    { at: '^Unpacking', count: drawn('unpack', [1, 3, 5, 7, 9, 11]), seconds: 0.01 },
    { at: '^Setting up', count: drawn('set up', [1, 2, 3, 4]), seconds: 0 },
    // its step goes on there, and the next run has to wait for that
    { at: '^Setting up', count: drawn('command', [1, 2, 3]), seconds: 0, isLocal: true },
    { at: 'start the firewall', count: 1, seconds: drawn('firewall', [0.01, 0.02, 0.05, 0.1]) },
    { at: '^stopping Docker', count: 1, seconds: drawn('disk', [0, 0.1, 0.2, 0.4, 0.6]) },
  ];

  it("it waits for apt's lock, and after five kills another run finishes the work", async () => {
    // As an update of the system would, until provision has met the lock.
    await bare.run(`touch ${log}; mkfifo /run/locked
      systemd-run --quiet perl -e 'open(F, ">>", "/var/lib/dpkg/lock-frontend"); my $lock = pack("sx62", 1);
        fcntl(F, 6, $lock) or die; system("echo >/run/locked"); sleep 1 while system("grep -q lock ${log}")'
      cat /run/locked`);
    for (const { at, count, seconds, isLocal = false } of moments) {
      const begin = Number(await bare.run(`wc -c <${log}`)) + 1;
      let pid = NaN;
      const running = provision([bare.ssh], ['--disk', '/dev/sdb', '--yes'], (started) => (pid = started));
      const killing = bare.run(`grep --max-count ${count} '${at}' <(tail -c +${begin} -f --pid $$ ${log} 2>&1)
        sleep ${seconds}
        ${isLocal ? '' : 'echo 1 >/sys/fs/cgroup/user.slice/cgroup.kill'}`);
      // a run that ends before its moment shows its output here
      const first = await Promise.race([killing, running]);
      if (isLocal && typeof first === 'string') process.kill(-pid, 'SIGKILL');
      const { status, output } = await running;
      expect(status, output).not.toBe(0);
      expect(await bare.run(`tail -c +${begin} ${log}`), output).toMatch(new RegExp(at, 'm'));
      await killing;
    }
    expect(await succeeds([bare.ssh], '--disk', '/dev/sdb', '--yes')).toContain('The machines are ready');

    expect(await bare.run(`cat ${log}`)).toMatch(/lock was locked|Could not get lock/);
    expect(await bare.run('dpkg --audit; findmnt --noheadings --output SOURCE /var/lib/docker')).toBe('/dev/sdb');
    const units = 'docker.service pgraft-ports.service nftables.service';
    expect(await bare.run(`systemctl is-enabled ${units} || true`)).toBe('enabled\nenabled\nmasked');
    // with only the rights that provision has given
    await bare.run('mv /etc/sudoers.d/deploy /root/');
    const { status, output } = await overSsh(bare, 'docker ps && sudo -n /usr/local/sbin/pgraft-ports show shop');
    expect([status, output]).toEqual([0, expect.stringMatching(/watched=yes[^]*docker-rules=present/)]);
    expect((await provision([bare.ssh], ['--yes'])).output).toContain('NOPASSWD');
    await bare.run('mv /root/deploy /etc/sudoers.d/');
  });

  it('a further run changes nothing, and succeeds beside a dead machine only if that is marked lost', async () => {
    const before = await fingerprint(bare);
    const dead = `deploy@${addressOf(3)}`;
    expect(await succeeds([bare.ssh, { ssh: dead, state: 'lost' }], '--disk', '/dev/sdb')).toContain(
      'There is nothing to do',
    );
    const { status, output } = await provision([bare.ssh, dead], []);
    expect([status, output]).toEqual([1, expect.stringContaining(`machine 2 (${dead}) does not answer`)]);
    expect(await fingerprint(bare)).toBe(before);
  });
});

describe('on a machine with firewalls of its own', () => {
  const tableThatDrops = (name: string, port: number) =>
    `table inet ${name} {\n  chain input { type filter hook input priority 0; tcp dport ${port} drop; }\n}\n`;
  const ports = { open: 4000, byNftables: 4001, byFormerFile: 4002, byUfw: 4003 };
  const ownRules = `# caf\u00e9 { mine\n${tableThatDrops('moved', ports.byFormerFile)}`;
  const formerTable = `table inet pgraft
delete table inet pgraft
table inet pgraft {
  chain ports {
    type filter hook prerouting priority dstnat - 1
    iifname { "lo", "docker0" } accept
    iifname "br-*" accept
    ip saddr { ${addressOf(2)} } accept
    ip saddr 192.0.2.0/24 tcp dport { 5432, 6432, 6433, 6777, 8008, 9187 } accept
    tcp dport { 5432, 5433, 6432, 6433, 6777, 7001, 8008, 9187 } drop
  }
}
`;

  /** Nothing listens there, so a port that the firewalls admit refuses the connection, and any other is silent. */
  async function admitted(): Promise<number[]> {
    const tries = Object.values(ports).map(async (port) => {
      const { status } = await rig.run(['timeout', '3', 'bash', '-c', `exec 3<>/dev/tcp/${used.address}/${port}`]);
      return status === 124 ? [] : [port];
    });
    return (await Promise.all(tries)).flat();
  }

  it("nftables.service, ufw and the user's rules in 0.4.0's file keep working, and so does SSH", async () => {
    await used.run(`apt-get update; apt-get install --yes --no-install-recommends nftables ufw
      printf %s ${singleQuoted(`flush ruleset\n${tableThatDrops('mine', ports.byNftables)}`)} >/etc/nftables.conf
      printf %s ${singleQuoted(formerTable + ownRules)} >/etc/pgraft.nft
      systemctl enable --now nftables; nft --file /etc/pgraft.nft
      # The machine may not change the settings of the kernel, which it shares.
      sed -i 's/^IPT_SYSCTL=.*/IPT_SYSCTL=/; s/^IPV6=.*/IPV6=no/' /etc/default/ufw
      ufw logging off; ufw allow 22,${ports.open},${ports.byNftables},${ports.byFormerFile}/tcp; ufw --force enable`);
    const theirs = 'systemctl show -p InvocationID,UnitFileState nftables; cat /etc/nftables.conf; ufw status verbose';
    const before = await used.run(theirs);
    expect(await admitted()).toEqual([ports.open]);

    const output = await succeeds([used.ssh], '--yes');

    expect(output).toMatch(/ufw is active.*5432,8008,7001/);
    expect(output).toMatch(/lose access.*192\.0\.2\.0\/24/);
    expect(await used.run(theirs)).toBe(before);
    expect(await admitted()).toEqual([ports.open]);
    expect(await used.run('cat /etc/pgraft.nft')).toBe(ownRules.trimEnd());
    expect(await used.run('nft list tables')).not.toMatch(/inet pgraft$/m);
    expect((await overSsh(used, 'docker ps')).status).toBe(0);
  });

  const dockerRules = async () => used.run('nft list ruleset | grep -c "jump DOCKER" || true');
  const stateOf = async (container: string, fields: string) =>
    used.run(`docker inspect --format '{{with .State}}${fields}{{end}}' ${container}`);

  it("Docker is not restarted for its deleted rules while only another cluster's server runs", async () => {
    await used.run(`tar --create --dereference /bin/{sh,sleep} $(ldd /bin/sh | grep -o '/[^ ]*') | docker import - idle
      docker run --detach --name crm-primary --label pgraft.cluster=crm --label pgraft.node=1 \\
        --restart always --health-cmd 'sleep 2' --health-interval 1s --stop-timeout 0 idle /bin/sleep infinity
      ufw disable; systemctl reload nftables`);
    const started = await stateOf('crm-primary', '{{.StartedAt}}');
    const { status, output } = await provision([used.ssh], ['--yes']);
    expect([status, output]).toEqual([1, expect.stringContaining('crm-primary of cluster crm runs there')]);
    expect([await dockerRules(), await stateOf('crm-primary', '{{.StartedAt}}')]).toEqual(['0', started]);
  });

  it('a run that was killed after it had stopped its own server is finished, and both servers are back', async () => {
    await used.run(`docker create --name shop-primary idle /bin/sleep infinity
      ${stopRecord('shop').begin('shop-primary').script}`);
    const health = async () => stateOf('crm-primary', '{{.Health.Status}}');
    await eventually('the other server to be healthy', health, (status) => status === 'healthy', wide);
    expect(await succeeds([used.ssh], '--yes')).toContain('Restart Docker');
    expect([await health(), await stateOf('shop-primary', '{{.Status}}')]).toEqual(['healthy', 'running']);
    expect(await dockerRules()).not.toBe('0');
  });
});
