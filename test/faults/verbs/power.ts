/**
 * Power cuts: servers stop at the same moment, and lose all that they have not synced. Only for servers with disks of their own.
 * A test host goes down with its server.
 */
import { closeSync } from 'node:fs';
import { TestHost } from '../../hosts/rig/host.js';
import { eventually } from '../../support/eventually.js';
import { run } from '../../support/shell.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';
import { cutPower, isMounted, openDisk, pathOn, type OpenDisk } from '../power.js';
import { start } from './containers.js';

/** A path for this process to a file in a server's volume. */
export type PathOn = (server: FaultServer, file: string) => string;

const deadline = 60_000;

/** @param moment resolves when the power is to go. Until then no disk is unmounted, as on a real machine. @default at once */
export function powerCut(
  cluster: FaultCluster,
  servers: readonly FaultServer[],
  moment?: (pathOn: PathOn) => Promise<void>,
): Fault {
  const hosts = servers.flatMap(({ host }) => host ?? []);
  return {
    what: `cut the power of ${servers.map(({ name }) => name).join(' ')}`,
    inject: async () => {
      const disks = new Map<FaultServer, OpenDisk>();
      const diskOf = (server: FaultServer) => disks.get(server) as OpenDisk;
      try {
        for (const server of cluster.servers) disks.set(server, openDisk(server.host?.name ?? server.node.volume));
        await moment?.((server, file) => pathOn(diskOf(server), onDisk(server, file)));
        if (hosts.length === 0) cutPower(servers.map(diskOf));
      } finally {
        for (const { descriptor } of disks.values()) closeSync(descriptor);
      }
      await (hosts.length === 0 ? switchOff(servers) : TestHost.powerOff(hosts));
    },
    heal: async () => {
      await Promise.all(hosts.map(async (host) => host.powerOn()));
      await Promise.all(servers.map(start));
    },
  };
}

/** The disk of a test host has all of its volumes. */
function onDisk({ host, node }: FaultServer, file: string): string {
  return host === undefined ? file : `${node.volume}/_data/${file}`;
}

/** Repeated, because a server whose disk has gone may end by itself, and Docker then restarts it. */
async function switchOff(servers: readonly FaultServer[]): Promise<void> {
  const containers = servers.map(({ container }) => container);
  const stillMounted = async () => {
    const killed = await run('docker', ['kill', ...containers]);
    if (killed.status !== 0) await run('docker', ['stop', '-t', '0', ...containers]);
    return servers.filter(({ node }) => isMounted(node.volume)).map(({ name }) => name);
  };
  await eventually('the disks to be unmounted', stillMounted, (names) => names.length === 0, deadline);
}
