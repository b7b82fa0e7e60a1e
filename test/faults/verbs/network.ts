/** Faults of the network: servers cut off altogether, or packets lost in one direction. */
import { isIPv4 } from 'node:net';
import { setLoss } from '../../hosts/rig/loss.js';
import { operatorAddress, subnet } from '../../hosts/rig/network.js';
import { docker, dockerLines, mustRun, run } from '../../support/shell.js';
import type { TestHost } from '../../hosts/rig.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import type { Fault, Victim } from '../fault.js';
import { inTurn } from '../turns.js';
import { NoSuchProcessError } from './processes.js';

export type Direction = 'to' | 'from' | 'to and from';

/** As an operator does it: the server loses its address, its clients lose it too. In turns, as two of them may be healed at once. */
export function disconnect(cluster: { readonly network: string }, ...servers: Victim[]): Fault {
  const hosts = servers.flatMap(({ host }) => host ?? []);
  if (hosts.length > 0) return cutOff(hosts);
  const isConnected = async ({ container }: Victim) => {
    const format = '{{range $name, $_ := .NetworkSettings.Networks}}{{println $name}}{{end}}';
    return (await dockerLines('inspect', '--format', format, container)).includes(cluster.network);
  };
  return {
    what: `docker network disconnect ${servers.map(({ name }) => name).join(' ')}`,
    inject: async () => {
      for (const { container } of servers) {
        await inTurn([container], async () => docker('network', 'disconnect', cluster.network, container));
      }
    },
    heal: async () => {
      for (const server of servers) {
        await inTurn([server.container], async () => {
          if (!(await isConnected(server))) await docker('network', 'connect', cluster.network, server.container);
        });
      }
    },
  };
}

function cutOff(hosts: readonly TestHost[]): Fault {
  return {
    what: `take down the link of ${hosts.map(({ id }) => `host ${id}`).join(', ')}`,
    inject: async () => {
      await Promise.all(hosts.map(async (host) => host.cut()));
    },
    heal: async () => {
      await Promise.all(hosts.map(async (host) => host.heal()));
    },
  };
}

/** That share of the packets for its machine is lost at random, those of clients too. Only for servers on test hosts. */
export function loseSomePackets({ name, host }: FaultServer, percent: number): Fault {
  if (host === undefined) throw new Error(`${name} is on no test host`);
  return {
    what: `lose ${percent}% of the packets for ${name}`,
    inject: async () => setLoss(host, percent),
    heal: async () => setLoss(host, 0),
  };
}

/** Packets of `server` to, from, or to and from, the other servers are lost; its clients, on this machine, still reach it. */
export function partition(cluster: FaultCluster, server: FaultServer, direction: Direction, peer?: FaultServer): Fault {
  return {
    what: `lose packets of ${server.name} ${direction} ${peer?.name ?? 'all servers'}`,
    inject: async () => {
      const far = peer === undefined ? await othersOn(cluster, server) : { address: await addressOf(cluster, peer) };
      for (const rule of rules(direction, far)) await iptables(server, rule);
    },
    heal: async () => removeRules(server),
  };
}

/**
 * These servers still reach each other and their clients, and none of the other servers.
 *
 * @param onceUnheard is called as soon as nothing that they send arrives: a primary's lease is short
 */
export function split(cluster: FaultCluster, servers: readonly FaultServer[], onceUnheard?: () => void): Fault {
  const rest = cluster.servers.filter((server) => !servers.includes(server));
  return {
    what: `split ${servers.map(({ name }) => name).join(' ')} from the others`,
    inject: async () => {
      const address = (await Promise.all(rest.map(async (other) => addressOf(cluster, other)))).join(',');
      const lose = async (direction: Direction) => {
        for (const rule of rules(direction, { address })) for (const server of servers) await iptables(server, rule);
      };
      // Outgoing packets first. Otherwise all commits would wait, with their WAL already on the other side.
      await lose('to');
      onceUnheard?.();
      await lose('from');
    },
    heal: async () => {
      for (const server of servers) await removeRules(server);
    },
  };
}

/** No other server reaches this one's Raft port. Connections that it opens itself still work. */
export function blockRaft(cluster: FaultCluster, server: FaultServer): Fault {
  const port = String(server.node.raftPort);
  const rule = (address: string) => ['-A', 'INPUT', '--source', address, '-p', 'tcp', '--dport', port, '-j', 'DROP'];
  return toOthers(cluster, server, `block the Raft port of ${server.name}`, rule);
}

/** These servers cannot open a connection to another one's PostgreSQL; Raft still works. */
export function blockStreaming(...servers: FaultServer[]): Fault {
  const rule = ['-A', 'OUTPUT', '!', '-o', 'lo', '-p', 'tcp', '--syn', '--dport', '5432', '-j', 'DROP'];
  return {
    what: `block new WAL streams of ${servers.map(({ name }) => name).join(' ')}`,
    inject: async () => {
      for (const server of servers) await iptables(server, rule);
    },
    heal: async () => {
      for (const server of servers) await removeRules(server);
    },
  };
}

/** No other server reaches this one's PostgreSQL, also on connections that are open; Raft and its clients still do. */
export function blockPostgres(cluster: FaultCluster, server: FaultServer): Fault {
  return toOthers(cluster, server, `block port 5432 of ${server.name}`, (address) => [
    '-A',
    'INPUT',
    '--source',
    address,
    '-p',
    'tcp',
    '--dport',
    '5432',
    '-j',
    'DROP',
  ]);
}

/** As with a wrong MTU: heartbeats pass, and WAL does not. */
export function loseLargePackets(cluster: FaultCluster, server: FaultServer): Fault {
  return toOthers(cluster, server, `lose large packets of ${server.name}`, (address) => [
    '-A',
    'OUTPUT',
    '--destination',
    address,
    '-m',
    'length',
    '--length',
    '1200:65535',
    '-j',
    'DROP',
  ]);
}

function toOthers(
  cluster: FaultCluster,
  server: FaultServer,
  what: string,
  rule: (address: string) => string[],
): Fault {
  return {
    what,
    inject: async () => {
      for (const other of cluster.others(server)) await iptables(server, rule(await addressOf(cluster, other)));
    },
    heal: async () => removeRules(server),
  };
}

export async function removeRules(server: FaultServer): Promise<void> {
  // with its container the rules went, too; a paused one has them still, and so has a test host
  const isUp = async () => server.host !== undefined || ['running', 'paused'].includes(await server.containerState());
  if (!(await isUp())) return;
  for (const chain of ['INPUT', 'OUTPUT']) {
    await iptables(server, ['-F', chain]).catch(async (error: unknown) => {
      if (await isUp()) throw error;
    });
  }
}

interface Far {
  /** Address or subnet whose packets are lost. */
  readonly address: string;
  /** Whose packets within that subnet are not. */
  readonly gateway?: string;
}

function rules(direction: Direction, { address, gateway }: Far): string[][] {
  const chains = [
    ...(direction === 'to' ? [] : [{ chain: 'INPUT', side: '--source' }]),
    ...(direction === 'from' ? [] : [{ chain: 'OUTPUT', side: '--destination' }]),
  ];
  return chains.flatMap(({ chain, side }) => [
    ...(gateway === undefined ? [] : [['-A', chain, side, gateway, '-j', 'ACCEPT']]),
    ['-A', chain, side, address, '-j', 'DROP'],
  ]);
}

async function othersOn({ network }: FaultCluster, { host }: FaultServer): Promise<Far> {
  // a server on a host also reaches itself at that address
  if (host !== undefined) return { address: subnet, gateway: `${operatorAddress},${host.address}` };
  const format = '{{range .IPAM.Config}}{{.Subnet}} {{.Gateway}}{{end}}';
  const [address = '', gateway = ''] = (await docker('network', 'inspect', '--format', format, network)).split(' ');
  return { address, gateway };
}

/** @throws NoSuchProcessError when it is down or disconnected */
export async function addressOf(cluster: FaultCluster, { name, container, host }: FaultServer): Promise<string> {
  if (host !== undefined) return host.address;
  const format = `{{with index .NetworkSettings.Networks "${cluster.network}"}}{{.IPAddress}}{{end}}`;
  const address = await docker('inspect', '--format', format, container);
  if (!isIPv4(address)) throw new NoSuchProcessError(`${name} has no address now`);
  return address;
}

/** In the container's network; the image needs no iptables, this machine does. */
export async function iptables({ name, container, host }: FaultServer, rule: readonly string[]): Promise<void> {
  if (host !== undefined) {
    await host.run(['iptables', '--wait', ...rule]);
    return;
  }
  const pid = await docker('inspect', '--format', '{{.State.Pid}}', container);
  if (pid === '0') throw new NoSuchProcessError(`${name} is down`);
  await mustRun('nsenter', ['--target', pid, '--net', 'iptables', '--wait', ...rule]);
}

/** Whether this machine can lose packets of a container: root of a Linux that runs the engine itself, with iptables. */
export async function canPartition(server: FaultServer): Promise<boolean> {
  if (server.host !== undefined) return true;
  const pid = await docker('inspect', '--format', '{{.State.Pid}}', server.container);
  const tried = run('nsenter', ['--target', pid, '--net', 'iptables', '--wait', '-L', 'INPUT', '-n']);
  return (await tried.catch(() => ({ status: 1 }))).status === 0;
}
