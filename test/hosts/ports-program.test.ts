/** machine/pgraft-ports and its client, with the real nft and sudo, in namespaces that need no Docker. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Admission } from '../../cluster/firewall.js';
import { Engine } from '../../scripts/access/engine.js';
import { rulesText } from '../../scripts/access/firewall-rules.js';
import { firewallFiles, readFirewall, removeRules, setRules } from '../../scripts/access/firewall.js';
import { eventually, wide } from '../support/eventually.js';
import { run } from '../support/shell.js';
import { Namespaces } from './rig/namespaces.js';

const shop: Admission = {
  machines: ['10.0.0.1', '10.0.0.2'],
  networks: ['10.0.1.0/24', '10.0.1.0/25', 'fd00:1::/64'],
  clientPorts: [5432, 6432],
  machinePorts: [7001],
};
const copy: Admission = { ...shop, networks: ['10.0.2.0/24'], clientPorts: [5442], machinePorts: [7011] };
const [peer, client, copyClient, stranger] = ['10.0.0.2', '10.0.1.5', '10.0.2.5', '10.0.9.9'];
const store = '/usr/local/etc/pgraft-ports';
const dockerBridge = 'br-0123456789ab';
const publish = `nft 'table ip nat {
  chain DOCKER { tcp dport 6432 dnat to 172.18.0.2:5432; }
  chain PREROUTING { type nat hook prerouting priority dstnat; fib daddr type local jump DOCKER; }
}'`;

/** Nothing listens, so a refusal shows that a packet got through. The kernel answers within the call of connect(). */
const probe = `
  const attempts = process.argv.slice(1).map((attempt) => {
    const [localAddress, host, port, localPort = 0] = attempt.split(' ');
    const socket = require('node:net').connect({ localAddress, host, port: +port, localPort: +localPort });
    socket.on('error', ({ code }) => console.log(code === 'ECONNREFUSED' ? attempt : attempt + ' ' + code));
    return socket;
  });
  setTimeout(() => setImmediate(() => attempts.forEach((socket) => socket.destroy())), 200);`;

let machine: Namespaces, neighbour: Namespaces, container: Namespaces, lan: Namespaces;
const opened: Namespaces[] = [];

async function open(script = ''): Promise<Namespaces> {
  const init = `echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; ip link set lo up; ${script}
    echo ready; while read -r _; do :; done`;
  const namespaces = await Namespaces.open(['mount'], ['bash', '-ec', init]);
  opened.push(namespaces);
  return namespaces;
}

async function onMachine(script: string, input = ''): Promise<string> {
  return machine.run(['bash', '-ec', script], ['mount', 'pid'], { input });
}

/** @param login the command that makes the shell of a login */
function engineOf(...login: string[]): Engine {
  const shell = async (input: string) => {
    const [program, ...args] = machine.enter([...login, 'sh'], ['mount', 'pid']);
    const { status, stdout, stderr } = await run(program, args, { input });
    return { ok: status === 0, stdout, problem: stderr };
  };
  return new Engine('machine 1', { run: vi.fn(), spawn: vi.fn(), connect: vi.fn(), shell });
}

const root = engineOf('env', 'SSH_CONNECTION=10.0.1.5 40000 10.0.0.1 2222');
const userIn = (group: number) => engineOf('setpriv', `--reuid=${group}`, `--regid=${group}`, '--init-groups');

/** @param attempts each `<source> <destination> <port> [<source port>]` @returns those that got an answer */
async function answered(from: Namespaces, attempts: readonly string[]): Promise<string[]> {
  const printed = await from.run([process.execPath, '--eval', probe, ...attempts]);
  return printed.split('\n').filter(Boolean).sort();
}

async function expectAccess(from: Namespaces, admitted: readonly string[], dropped: readonly string[] = []) {
  expect(await answered(from, [...admitted, ...dropped])).toEqual([...admitted].sort());
}

/** Runs `command` on the machine until `work` ends. */
async function beside(command: string, work: () => Promise<void>): Promise<void> {
  const pid = await onMachine(`${command} </dev/null >/dev/null 2>&1 & echo $!`);
  try {
    await work();
  } finally {
    await onMachine(`kill ${pid}`);
  }
}

beforeAll(async () => {
  machine = await open(`mount -t proc proc /proc
    for folder in /run /usr/local/sbin /usr/local/etc /etc/sudoers.d; do mount -t tmpfs -o mode=755 none $folder; done
    printf '%s\\n' root:x:0:0::/:/bin/sh deploy:*:1700:1700::/:/bin/sh guest:*:1702:1702::/:/bin/sh >/run/passwd
    printf '%s\\n' root:x:0: docker:*:1701:deploy >/run/group
    echo "127.0.0.1 localhost $HOSTNAME" >/run/hosts
    for file in passwd group hosts; do mount --bind /run/$file /etc/$file; done
    echo 1 >/proc/sys/net/ipv4/ip_forward`);
  [neighbour, container, lan] = await Promise.all([open(), open(), open()]);
  const bridge = (name: string, address: string, port: string, { pid }: Namespaces) => [
    `link add ${name} up type bridge`,
    `address add ${address} dev ${name}`,
    `link add ${port} up master ${name} type veth peer name eth0 netns ${pid}`,
  ];
  const addresses = (...all: string[]) => ['link set eth0 up', ...all.map((one) => `address add ${one} dev eth0`)];
  await machine.ip(
    `link add eth0 type veth peer name eth0 netns ${neighbour.pid}`,
    ...addresses('10.0.0.1/16', 'fd00::1/16', 'fe80::1/64'),
    ...bridge(dockerBridge, '172.18.0.1/16', 'veth0', container),
    ...bridge('br-ex', '192.168.5.1/24', 'eth1', lan),
  );
  const sources = [peer, client, copyClient, stranger].map((address) => `${address}/16`);
  await neighbour.ip(
    ...addresses(...sources, 'fd00:1::5/16', 'fd00:9::9/16', 'fe80::9/64'),
    'route add default via 10.0.0.1',
  );
  await container.ip(...addresses('172.18.0.2/16'), 'route add default via 172.18.0.1');
  await lan.ip(...addresses('192.168.5.2/24'), 'route add default via 192.168.5.1');

  // without rules every way is open, so the silence in the tests is the rules' work
  const ways = [
    ...['10.0.0.1', '172.18.0.2', '192.168.5.2'].map((to) => `${stranger} ${to} 5432`),
    ...['fd00:9::9 fd00::1 5432', 'fe80::9%eth0 fe80::1%eth0 5432'],
  ].sort();
  const look = async () => answered(neighbour, ways);
  await eventually('the links to come up', look, (seen) => seen.join() === ways.join(), wide);
});

afterAll(async () => {
  await Promise.all(opened.map(async (namespaces) => namespaces.kill()));
});

beforeEach(async () => {
  for (const { source, target, mode } of firewallFiles.filter(({ source }) => !source.endsWith('.service')))
    await onMachine(`cat >${target}; chmod ${mode} ${target}`, readFileSync(source, 'utf8'));
  await onMachine(`rm -rf ${store}; nft flush ruleset; ${publish}`);
  await setRules(root, 'shop', shop);
});

describe('the rules', () => {
  it("admit the machines everywhere, the networks everywhere but at Raft's port, and nobody else", async () => {
    const at = (source: string, ...ports: number[]) => ports.map((port) => `${source} 10.0.0.1 ${port}`);
    await expectAccess(
      neighbour,
      [...at(peer, 5432, 6432, 7001), ...at(client, 5432, 6432), ...at(stranger, 22), 'fd00:1::5 fd00::1 5432'],
      [
        ...[...at(client, 7001), ...at(stranger, 5432, 6432, 7001)],
        ...['fd00:1::5 fd00::1 7001', 'fd00:9::9 fd00::1 5432', 'fe80::9%eth0 fe80::1%eth0 5432'],
      ],
    );
  });

  it("admit a lost machine only at Raft's port", async () => {
    await setRules(root, 'shop', { ...shop, lost: [stranger] });
    const dropped = [`${stranger} 10.0.0.1 5432`, `${stranger} 10.0.0.1 6432`, `${client} 10.0.0.1 7001`];
    await expectAccess(neighbour, [`${stranger} 10.0.0.1 7001`], dropped);
    expect(await readFirewall(root, 'shop')).toMatchObject({ isInForce: true, admission: { lost: [stranger] } });
  });

  it("admit loopback, the answers to the machine's own connections, and Docker's bridges but no other", async () => {
    await expectAccess(machine, ['127.0.0.1 127.0.0.1 7001', '::1 ::1 5432', `10.0.0.1 ${stranger} 443 5432`]);
    await expectAccess(container, ['172.18.0.2 10.0.0.1 5432']);
    await expectAccess(lan, ['192.168.5.2 10.0.0.1 22'], ['192.168.5.2 10.0.0.1 5432', '192.168.5.2 172.18.0.2 5433']);
  });

  it("close the route to a container's own address, and leave other forwarded traffic alone", async () => {
    await expectAccess(
      neighbour,
      [`${stranger} 192.168.5.2 5432`, `${stranger} 172.18.0.2 80`],
      [5432, 5433, 8008, 9187].map((port) => `${stranger} 172.18.0.2 ${port}`),
    );
  });

  it('of two clusters admit their own clients each, and are removed apart', async () => {
    await setRules(root, 'shop-copy', copy);
    const own = [`${client} 10.0.0.1 5432`, `${client} 10.0.0.1 6432`, `${copyClient} 10.0.0.1 5442`];
    const [atCopy, atShop] = [`${client} 10.0.0.1 5442`, `${copyClient} 10.0.0.1 5432`];
    await expectAccess(neighbour, own, [atCopy, atShop]);

    await removeRules(root, 'shop-copy');
    await removeRules(root, 'shop-copy');
    await expectAccess(neighbour, [...own, atCopy], [atShop]);
    expect(await onMachine(`ls ${store}; nft list tables`)).toBe('shop.nft\ntable ip nat\ntable inet pgraft-shop');
    expect(await readFirewall(root, 'shop-copy')).toMatchObject({ admission: undefined, isInForce: false });
  });

  it("are refused if they would close SSH's port", async () => {
    await expect(setRules(root, 'shop', { ...shop, clientPorts: [2222] })).rejects.toThrow('SSH listens on port 2222');
    expect(await readFirewall(root, 'shop')).toMatchObject({ admission: shop, isInForce: true });
  });
});

describe('the program', () => {
  it.each([
    ['faulty rules', 'shop', rulesText(copy).replace('drop', 'dorp'), 'nft does not accept'],
    ['rules that were cut off', 'shop', rulesText(copy).replace(/chain ports.*/s, ''), 'lack their last line'],
    ['a path as a prefix', '../shop', rulesText(copy), 'is not the prefix'],
  ])('keeps the last good rules if it is given %s', async (_, prefix, text, message) => {
    await expect(onMachine(`/usr/local/sbin/pgraft-ports set ${prefix}`, text)).rejects.toThrow(message);
    expect(await readFirewall(root, 'shop')).toMatchObject({ admission: shop, isInForce: true });
  });

  it('has the stored rules in force after calls at the same time', async () => {
    await Promise.all([1, 2, 3, 4].map(async (id) => setRules(root, 'shop', { ...shop, machinePorts: [7000 + id] })));
    expect(await readFirewall(root, 'shop')).toMatchObject({ isInForce: true });
  });

  it('loads the other files although one is faulty, and says which', async () => {
    await onMachine(`printf 'nonsense\\n# end\\n' >${store}/first.nft; nft flush ruleset`);
    await expect(onMachine('/usr/local/sbin/pgraft-ports load')).rejects.toThrow(`cannot load ${store}/first.nft`);
    expect(await readFirewall(root, 'shop')).toMatchObject({ isInForce: true });
  });

  it.each([
    'nft flush ruleset',
    'nft flush table inet pgraft-shop',
    'nft insert rule inet pgraft-shop ports accept',
    'ip link add br-new type bridge',
    `sed -i /drop/d ${store}/shop.nft; /usr/local/sbin/pgraft-ports load`,
  ])('finds the rules not in force after "%s", until they are set again', async (change) => {
    await onMachine(change);
    expect(await readFirewall(root, 'shop')).toMatchObject({ admission: shop, isInForce: false, isWatched: false });
    await setRules(root, 'shop', shop);
    expect(await readFirewall(root, 'shop')).toMatchObject({ isInForce: true });
  });

  it('restores the latest rules after a flush, and no removed ones', async () => {
    await setRules(root, 'gone', copy);
    await beside('/usr/local/sbin/pgraft-ports watch', async () => {
      const look = async () => readFirewall(root, 'shop');
      await eventually('the watcher', look, (state) => state.kind === 'installed' && state.isWatched, wide);
      await setRules(root, 'shop', { ...shop, networks: [stranger] });
      await removeRules(root, 'gone');
      await onMachine('nft flush ruleset');
      await eventually('the rules', look, (state) => state.kind === 'installed' && state.isInForce, wide);
    });
    await expectAccess(neighbour, [`${stranger} 10.0.0.1 5432`], [`${client} 10.0.0.1 5432`]);
    expect(await onMachine('nft list tables')).toBe('table inet pgraft-shop');
  });
});

describe('the state of a machine', () => {
  it('is open to the group docker, and unknown to other users', async () => {
    await setRules(userIn(1700), 'shop', copy);
    expect(await readFirewall(userIn(1700), 'shop')).toMatchObject({ admission: copy, hasFormerTable: false });
    expect(await readFirewall(userIn(1702), 'shop')).toEqual({
      kind: 'unknown',
      problem: expect.stringMatching(/machine 1 cannot be read.*must be in the group docker.*provision/) as string,
    });
    await expect(removeRules(userIn(1702), 'shop')).rejects.toThrow('must be in the group docker');
  });

  it('has the former table, which only root can see without the program', async () => {
    await onMachine('nft add table inet pgraft');
    expect(await readFirewall(root, 'shop')).toMatchObject({ kind: 'installed', hasFormerTable: true });
    await onMachine('rm /usr/local/sbin/pgraft-ports');
    expect(await readFirewall(root, 'shop')).toMatchObject({ kind: 'absent', hasFormerTable: true });
    expect(await readFirewall(userIn(1702), 'shop')).toMatchObject({ kind: 'absent', hasFormerTable: undefined });
    await expect(setRules(root, 'shop', shop)).rejects.toThrow("lacks the firewall's program");
    await removeRules(userIn(1702), 'shop');
  });

  const iptables = (program: string) => `${program} -t nat -N DOCKER; ${program} -t nat -A PREROUTING -j DOCKER`;
  it.each([
    ['no rules', true, '', 'true'],
    ['emptied chains', true, '', `${iptables('iptables-nft')}; iptables-nft -t nat -F`],
    ['rules of iptables-nft', false, '', iptables('iptables-nft')],
    ['rules of nftables', false, '', 'nft add table ip docker-bridges'],
    ['--iptables=false', undefined, '--iptables=false', 'true'],
    ['"iptables": false', undefined, '', `echo '{ "iptables": false }' >/run/daemon.json`],
    ['no process', undefined, '', 'rm /run/docker.pid'],
    // last, because a flush does not remove them
    ['rules of iptables-legacy', false, '', iptables('iptables-legacy')],
  ])('of a Docker with %s has lacksDockerRules %s', async (_, lacksDockerRules, option, prepare) => {
    const dockerd = `echo $$ >/run/docker.pid; exec -a "dockerd --config-file /run/daemon.json ${option}" sleep infinity`;
    await onMachine('rm -f /run/docker.pid /run/daemon.json; nft flush ruleset');
    await beside(`bash -c '${dockerd}'`, async () => {
      await eventually('its id', async () => onMachine('cat /run/docker.pid || true'), Boolean, wide);
      await onMachine(prepare);
      expect(await readFirewall(root, 'shop')).toMatchObject({ lacksDockerRules });
    });
  });
});
