/**
 * Checks that machines reach each other's ports. Only pairs with a new machine are tried: between members, a deploy may
 * be the repair.
 */
import { commandName } from '../../../base/commands.mjs';
import { covers } from '../../../cluster/address-ranges.js';
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { machineName, type Machine } from '../../../cluster/hosts.js';
import { hostPorts } from '../../../cluster/topology.js';
import type { Engine } from '../../access/engine.js';
import { readFirewall, type FirewallState } from '../../access/firewall.js';
import { isListenedOn, listenersOn } from '../../access/machine-facts.js';
import type { Reach } from '../../access/ssh-command.js';
import type { reachFrom } from '../../access/ssh-reach.js';
import { formerTableAdvice } from '../../migrations/former-table-advice.js';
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

/** The ports of one machine that another does not reach, for one reason. */
interface Block {
  readonly probe: Probe;
  readonly cause: string;
  readonly ports: readonly string[];
  /** Of the machine that is not reached. It is read only if nothing answers. */
  readonly firewall: FirewallState | undefined;
  /** The cluster's own rules drop these packets. */
  readonly isOurs: boolean;
}

/** At all machines together: sshd allows ten sessions on a connection, and a bastion ten logins at a time. */
const parallel = 7;

/** The ports that the server of `machine` listens on. */
export function serverPorts({ nodes }: Pick<HookCluster, 'nodes'>, machine: Machine) {
  return hostPorts({ nodes: nodes.filter(({ id }) => id === machine.id) });
}

/**
 * A refusal passes where nothing listens, so a firewall that rejects shows only once something does.
 *
 * @param admitsLater the deploy has yet to admit the machines in the cluster's own rules, and then tries the ports again
 */
export async function findBlockedPorts(
  cluster: Pick<HookCluster, 'prefix' | 'nodes' | 'firewall'>,
  ends: readonly End[],
  reach: typeof reachFrom,
  { admitsLater = false } = {},
): Promise<Findings> {
  if (!ends.some(({ isNew }) => isNew)) return merged();
  const listeners = async () =>
    new Map(await Promise.all(ends.map(async (end) => [end, await listenersOn(end.engine)] as const)));
  const before = await listeners();
  const probes = ends.flatMap((from) => probesFrom(from, ends, cluster));
  const results = await tryAll(probes, reach);
  const after = await listeners();
  // the cluster's own rules drop, so any answer is another firewall's
  const dropping = new Set(results.filter(({ result }) => result.kind === 'silent').map(({ probe }) => probe.to));
  const firewalls = new Map(
    await Promise.all([...dropping].map(async (end) => [end, await readFirewall(end.engine, cluster.prefix)] as const)),
  );
  const blocked = new Map<string, Block>();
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
    const firewall = result.kind === 'silent' ? firewalls.get(to) : undefined;
    const isOurs = firewall !== undefined && isDroppedBy(firewall, probe);
    const key = `${from.machine.id} ${to.machine.id} ${cause} ${isOurs}`;
    const ports = [...(blocked.get(key)?.ports ?? []), `${endpoint.port} (${use})`];
    blocked.set(key, { probe, cause, firewall, isOurs, ports });
  }
  const mayBeOurs = ({ isOurs, firewall }: Block) =>
    isOurs || (firewall?.kind === 'unknown' && Array.isArray(cluster.firewall));
  const found = await Promise.all(
    [...blocked.values()].map(async (block) => findingsOf(block, admitsLater && mayBeOurs(block))),
  );
  return merged(...found, { unanswered });
}

async function findingsOf(block: Block, isTriedLater: boolean): Promise<Partial<Findings>> {
  const { probe, cause, firewall, isOurs, ports } = block;
  const { from, to } = probe;
  const { address } = from.machine;
  const source = machineName(from.machine);
  const target = `${from === to ? 'its own address' : machineName(to.machine)} at ${to.machine.address}, port ${ports.join(', ')}`;
  if (isTriedLater) {
    const why = `the cluster's own firewall ${isOurs ? 'does' : 'may'} not admit it yet`;
    return {
      unchecked: [`Whether ${source} reaches ${target}: ${why}. The deploy admits it first, and then tries again.`],
    };
  }
  const ofOurs = `the cluster's own firewall does not admit ${address} there; run ${commandName('provision')}, and deploy again`;
  const ofFormer =
    firewall === undefined || firewall.kind === 'unknown'
      ? undefined
      : await formerTableAdvice(to.engine, address, firewall.hasFormerTable);
  const fix = isOurs ? ofOurs : (ofFormer ?? `let TCP from ${address} through the firewalls on the way`);
  return { refusals: [`${source} does not reach ${target}: ${cause}; ${fix}`] };
}

function isDroppedBy(firewall: FirewallState, { from, to, endpoint: { port } }: Probe): boolean {
  // rules that do not count as in force, as after an edit of their file, may still be loaded
  if (firewall.kind !== 'installed' || firewall.admission === undefined || from === to) return false;
  const { machines, networks, clientPorts, machinePorts } = firewall.admission;
  if (machinePorts.includes(port)) return !machines.includes(from.machine.address);
  return clientPorts.includes(port) && !covers([...machines, ...networks], [from.machine.address]);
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
