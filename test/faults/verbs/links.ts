/** Single links between servers, broken by who dials and on which port. */
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';
import { addressOf, iptables, removeRules } from './network.js';

/**
 * Connections that are open break too. Clients still reach every server.
 *
 * @param links such as `BC>A:postgres D>AB:raft E>A`: who dials, whom, and the port, or both ports if it is left out
 * @param servers those that the letters A, B and so on stand for
 */
export function breakLinks(cluster: FaultCluster, links: string, servers: readonly FaultServer[]): Fault {
  const named = (letters: string) => servers.filter((_, index) => letters.includes('ABCDEFGHI'.charAt(index)));
  const breakLink = async (link: string) => {
    const [, from, to, port] = /^([A-I]+)>([A-I]+)(?::(raft|postgres))?$/.exec(link) ?? [];
    if (from === undefined || to === undefined) throw new Error(`"${link}" is no link; write it like BC>A:raft`);
    const sources = (await Promise.all(named(from).map(async (server) => addressOf(cluster, server)))).join(',');
    for (const target of named(to)) {
      const ports = [...(port === 'postgres' ? [] : [target.node.raftPort]), ...(port === 'raft' ? [] : [5432])];
      const dialled = ['-p', 'tcp', '-m', 'multiport', '--dports', ports.join(',')];
      await iptables(target, ['-A', 'INPUT', '--source', sources, ...dialled, '-j', 'DROP']);
    }
  };
  return {
    what: `break the links ${links}`,
    inject: async () => {
      await Promise.all(links.split(' ').map(breakLink));
    },
    heal: async () => {
      await Promise.all(servers.map(removeRules));
    },
  };
}
