/**
 * Reads the protection of `protectData` from Docker. Each protected volume has a holder: an idle container that names
 * it, so that Docker refuses to delete it (decision 0032).
 */
import { clusterLabel } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import { dockerOn } from './engine.js';
import { fromAll, type Engines } from './engines.js';

/** A holder lacks the cluster's own label, so that nothing takes it for a server or a leftover. */
export const holderLabels = {
  /** The prefix of the protected cluster. */
  prefix: 'pgraft.protects',
  volume: 'pgraft.volume',
  /** The cluster's host ports, comma-separated. */
  ports: 'pgraft.ports',
} as const;

export interface Holder {
  readonly container: string;
  readonly prefix: string;
  readonly volume: string;
  readonly ports: readonly number[];
  /** A stopped holder still blocks a deploy, but a prune removes it. */
  readonly running: boolean;
}

export interface Protection {
  /** The volumes that Docker refuses to delete now, sorted; empty when the cluster is not protected. */
  readonly held: readonly string[];
  readonly holders: readonly Holder[];
}

/** @throws UserError when Docker does not answer */
export async function readProtection(prefix: string, docker: Engines): Promise<Protection> {
  const holders = await listHolders(`${holderLabels.prefix}=${prefix}`, docker);
  return { held: [...new Set(holders.map(({ volume }) => volume))].sort(), holders };
}

/** The host ports of every protected cluster by prefix, also of one without servers. @throws as readProtection */
export async function protectedPorts(docker: Engines): Promise<ReadonlyMap<string, readonly number[]>> {
  const byPrefix = new Map<string, number[]>();
  for (const { prefix, ports } of await listHolders(holderLabels.prefix, docker)) {
    byPrefix.set(prefix, [...new Set([...(byPrefix.get(prefix) ?? []), ...ports])]);
  }
  return byPrefix;
}

/**
 * Call before a destroy.
 *
 * @throws UserError while volumes are held, and while `protectData` makes Terraform refuse to delete those that exist
 */
export async function refuseWhileProtected(
  { prefix, protectData }: { readonly prefix: string; readonly protectData: boolean },
  docker: Engines,
): Promise<void> {
  const { held } = await readProtection(prefix, docker);
  const refusal = `cluster ${prefix} was not destroyed`;
  const removals = [...new Set(held.map((volume) => dockerOn(docker.engineOf(volume))))].map(
    (command) => `${command} rm --force $(${command} ps --all --quiet --filter label=${holderLabels.prefix}=${prefix})`,
  );
  const byHand = `If it can no longer be deployed, as after the loss of its data, leave the deploy out, and remove the containers that protect its volumes by hand: ${removals.join('; ')}`;
  if (protectData) {
    const volumes = await fromAll(docker, async (engine) => engine.volumes({ label: [`${clusterLabel}=${prefix}`] }));
    if (held.length + volumes.length === 0) return;
    const state = docker.machines === undefined ? 'set' : 'on, as it is by default with hosts';
    const rest = held.length === 0 ? 'then destroy again' : `deploy that, then destroy again. ${byHand}`;
    throw new UserError(`${refusal}: protectData is ${state}. To delete its data, set it to false, ${rest}`);
  }
  if (held.length === 0) return;
  throw new UserError(
    `${refusal}: it stays protected until a deploy has turned protectData off. To delete its data, deploy, then destroy again. ${byHand}`,
  );
}

async function listHolders(label: string, docker: Engines): Promise<Holder[]> {
  const holders = await fromAll(docker, async (engine) => engine.containers({ label: [label] }, holderLabels));
  return holders.map(({ name, state, labels: { prefix, volume, ports } }) => ({
    container: name,
    prefix,
    volume,
    ports: (ports.match(/\d+/g) ?? []).map(Number),
    running: state === 'running' || state === 'paused',
  }));
}
