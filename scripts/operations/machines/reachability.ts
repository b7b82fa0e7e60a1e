/**
 * Checks that machines reach each other's ports. Only pairs with a new machine are tried: between members, a deploy may
 * be the repair.
 */
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { machineName, type Machine } from '../../../cluster/hosts.js';
import { hostPorts } from '../../../cluster/topology.js';
import type { Engine } from '../../access/engine.js';
import { isListenedOn, listenersOn } from '../../access/machine-facts.js';
import type { Reach } from '../../access/ssh-command.js';
import type { reachFrom } from '../../access/ssh-reach.js';
import { merged, type Findings } from '../../preflight/findings.js';

export interface End {
  readonly machine: Machine;
  readonly engine: Engine;
  /** It has no server yet. */
  readonly isNew: boolean;
}

interface Probe {
  readonly from: End;
  readonly to: End;
  readonly endpoint: Endpoint;
  /** The service behind the port. */
  readonly use: string;
}

/** At all machines together: sshd allows ten sessions on a connection, and a bastion ten logins at a time. */
const parallel = 7;

/** The ports that the server of `machine` listens on. */
export function serverPorts({ nodes }: Pick<HookCluster, 'nodes'>, machine: Machine) {
  return hostPorts({ nodes: nodes.filter(({ id }) => id === machine.id) });
}

/** A refusal passes where nothing listens, so a firewall that rejects shows only once something does. */
export async function findBlockedPorts(
  cluster: Pick<HookCluster, 'nodes'>,
  ends: readonly End[],
  reach: typeof reachFrom,
): Promise<Findings> {
  if (!ends.some(({ isNew }) => isNew)) return merged();
  const listeners = async () =>
    new Map(await Promise.all(ends.map(async (end) => [end, await listenersOn(end.engine)] as const)));
  const before = await listeners();
  const probes = ends.flatMap((from) => probesFrom(from, ends, cluster));
  const results = await tryAll(probes, reach);
  const after = await listeners();
  const blocked = new Map<string, { probe: Probe; cause: string; ports: string[] }>();
  const unanswered: string[] = [];
  for (const { probe, result } of results) {
    const { from, to, endpoint, use } = probe;
    if (result.kind === 'unknown')
      unanswered.push(`the ports cannot be tried from ${from.engine.name}: ${result.cause}`);
    const cause = causeOf(
      result,
      [before, after].every((at) => isListenedOn(at.get(to) ?? [], endpoint)),
    );
    if (cause === undefined) continue;
    const key = `${from.machine.id} ${to.machine.id} ${cause}`;
    blocked.set(key, { probe, cause, ports: [...(blocked.get(key)?.ports ?? []), `${endpoint.port} (${use})`] });
  }
  const refusals = [...blocked.values()].map(({ probe: { from, to }, cause, ports }) => {
    const target = from === to ? 'its own address' : machineName(to.machine);
    return (
      `${machineName(from.machine)} does not reach ${target} at ${to.machine.address}, port ${ports.join(', ')}: ${cause}; ` +
      `let TCP from ${from.machine.address} through the firewalls on the way`
    );
  });
  return merged({ refusals, unanswered });
}

function probesFrom(from: End, ends: readonly End[], cluster: Pick<HookCluster, 'nodes'>): Probe[] {
  return ends
    .filter((to) => from.isNew || to.isNew)
    .flatMap((to) =>
      serverPorts(cluster, to.machine)
        // the commands reach a server through its own machine
        .filter(({ use }) => from !== to || use === 'PostgreSQL')
        .map(({ port, use }) => ({ from, to, endpoint: { host: to.machine.address, port }, use })),
    );
}

async function tryAll(probes: readonly Probe[], reach: typeof reachFrom): Promise<{ probe: Probe; result: Reach }[]> {
  const results: { probe: Probe; result: Reach }[] = [];
  const queue = probes.entries();
  const work = async () => {
    for (const [index, probe] of queue) {
      const once = async () => reach(probe.from.machine, probe.endpoint);
      const first = await once();
      // Terraform logs in meanwhile too
      results[index] = { probe, result: first.kind === 'unknown' ? await once() : first };
    }
  };
  await Promise.all(Array.from({ length: parallel }, work));
  return results;
}

/** Why the port counts as blocked; undefined if it does not. */
function causeOf(result: Reach, isListening: boolean): string | undefined {
  if (result.kind === 'silent') return 'nothing answers';
  if (result.kind === 'rejected') return result.cause;
  return result.kind === 'refused' && isListening ? 'the connection is rejected, although the port is open' : undefined;
}
