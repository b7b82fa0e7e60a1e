/**
 * Finds the Docker objects of a cluster that a stack's state lacks, as after a killed deploy: a state
 * is saved only now and then. Names and labels prove nothing, because another stack may have the same prefix. Read-only.
 */
import * as z from 'zod';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isActive, machineIdOf } from '../../../cluster/hosts.js';
import { otherClusterText, unmarkedText } from '../../../cluster/marker.js';
import { exportersOf, isDeclaredVariable, networkName } from '../../../cluster/topology.js';
import type { Docker } from '../../access/docker.js';
import { onTheirEngines } from '../../access/engines.js';
import { identityRecord } from '../../access/identity.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import { markerIn } from '../../plan/marker.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';
import { listed, listObjects, type NamedObject } from '../../preflight/guards.js';
import { declarationRecord } from '../../access/declaration-record.js';

/** What a state has of a cluster. */
export interface Managed {
  /** Docker's ids; a volume has only its name. */
  readonly ids: readonly string[];
  /** The marker's id. */
  readonly marker: string | undefined;
  /** It has a network of the cluster, which may be gone or on another engine. */
  readonly hasNetwork: boolean;
}

export interface UnmanagedObject extends NamedObject {
  /** Of a container. */
  readonly made?: Made | undefined;
}

export interface Made {
  readonly image: string;
  /** The declared variables, without those of its image. */
  readonly environment: readonly string[];
  /** The names of its networks and volumes. */
  readonly uses: readonly string[];
  /** What the provider reads back if it is not declared, by Terraform's names. */
  readonly computed: Readonly<Record<string, readonly string[]>>;
}

export interface Unmanaged {
  /** They are this state's, by its marker or the id of its network. */
  readonly own: readonly UnmanagedObject[];
  readonly unproven: readonly UnmanagedObject[];
  /** Why not even `adopt` takes the unproven ones. */
  readonly foreign?: string | undefined;
}

export async function findUnmanagedIn(cluster: HookCluster, managed: Managed, docker: Docker): Promise<Unmanaged> {
  const { prefix } = cluster;
  const all = await listParts(prefix, docker);
  const missing = await withMade(
    all.filter(({ id }) => !managed.ids.includes(id)),
    docker,
  );
  if (missing.length === 0) return { own: [], unproven: [] };
  const records = await ifMajority(readServerRecords(prefix, docker));
  const identity = records?.get(identityRecord)?.id;
  const { marker } = managed;
  if (marker !== undefined && identity !== undefined && identity !== marker)
    return { own: [], unproven: missing, foreign: otherClusterText(cluster, identity, marker) };

  const proven = new Set(networksIn(managed, all).map(({ machine }) => machine?.id));
  const isMarked = marker !== undefined && identity === marker;
  if (isMarked && missing.some(({ machine }) => !proven.has(machine?.id)))
    for (const id of await provenByMarker(cluster, managed)) proven.add(id);
  const own = missing.filter(
    ({ machine, made }) => proven.has(machine?.id) && made?.uses.some((name) => isPartOf(prefix, name)) !== false,
  );
  const unproven = missing.filter((one) => !own.includes(one));
  const applied = records?.get(declarationRecord);
  if (applied !== undefined && applied.cluster.ownStack !== true && cluster.ownStack === true)
    return {
      own,
      unproven,
      foreign: `cluster ${prefix} here is standalone, and has a state of its own; choose another prefix`,
    };
  // only a deploy that begins the cluster again makes servers that a state with a marker knows nothing of
  const beginsAgain = cluster.restoreFrom !== undefined || cluster.beginEmpty !== undefined;
  if (marker === undefined || isMarked || proven.size > 0 || (beginsAgain && records !== undefined))
    return { own, unproven };
  const silent = `the servers of cluster ${prefix} here do not tell whether they are those of the Terraform state; see ${commandName('status')}`;
  return { own, unproven, foreign: records === undefined ? silent : unmarkedText(cluster, marker) };
}

/**
 * A recovery carries the marker on, so a machine that was given up and has returned has it too.
 *
 * @returns the ids of machines, or undefined for the only engine
 */
async function provenByMarker(
  { prefix, machines }: HookCluster,
  { hasNetwork }: Managed,
): Promise<(number | undefined)[]> {
  if (machines !== undefined) return readMembers(prefix);
  return hasNetwork ? [] : [undefined];
}

/** The objects with the cluster's label that a deploy can have made. An image of a server has the label too. */
export async function listParts(prefix: string, docker: Docker): Promise<NamedObject[]> {
  return (await listObjects(docker)).filter(
    ({ cluster, name, machine }) =>
      cluster === prefix &&
      isPartOf(prefix, name) &&
      // what a machine has of another machine's server is left from an earlier cluster
      (machine === undefined || (machineIdOf(prefix, name) ?? machine.id) === machine.id),
  );
}

/** Whether a deploy of cluster `prefix` gives a container, a network or a server's volume that name. */
export function isPartOf(prefix: string, name: string): boolean {
  const parts = /^(?:(?:primary|replica[1-8])(?:-data)?|(?:rw|ro|exporter)(?:-[1-9])?)$/;
  return name === networkName(prefix) || (name.startsWith(`${prefix}-`) && parts.test(name.slice(prefix.length + 1)));
}

/** Those of `objects` that the state has by id. */
export function networksIn({ ids }: Managed, objects: readonly NamedObject[]): NamedObject[] {
  return objects.filter(({ kind, id }) => kind === 'network' && ids.includes(id));
}

/** @param plan of one cluster */
export function managedIn(plan: TerraformPlan): Managed {
  const ids = [...plan.resources.values()].map(({ before }) => before?.['id']).filter((id) => typeof id === 'string');
  const network = 'docker_network.network';
  const hasNetwork = plan.gone.has(network) || plan.resources.get(network)?.before !== undefined;
  return { ids, marker: markerIn(plan)?.id, hasNetwork };
}

/** Those on whose names Terraform fails. It takes over an existing volume by itself. */
export function inTheWay<T extends NamedObject>(cluster: HookCluster, objects: readonly T[]): T[] {
  const { network, nodes, poolers = [] } = cluster;
  const names = [network, ...[...nodes, ...poolers, ...exportersOf(cluster)].map(({ container }) => container)];
  return objects.filter(({ name, machine }) => names.includes(name) && (machine === undefined || isActive(machine)));
}

/** Why a deploy is refused for `objects` that are unproven. Without a full stop. */
export function unprovenText(prefix: string, objects: readonly NamedObject[]): string {
  return (
    `the Terraform state lacks ${listed(objects)}, and it is not known whether this stack has created that. If it has, as in a ` +
    `deploy that was killed, and no other stack has a cluster ${prefix}, run ${commandName('adopt', '--stack <stack>')}; otherwise choose another prefix`
  );
}

/** The ids of the Raft group's members; none if no server tells. */
export async function readMembers(prefix: string): Promise<number[]> {
  const view = await withLive({ prefix }, async (live) => readCluster(live, { askEntryPoint: false }));
  return view?.members.map(({ id }) => id) ?? [];
}

const words = z.array(z.string()).nullish();
const inspected = z.array(
  z.object({
    Id: z.string(),
    Config: z.object({ Image: z.string(), Env: words, Cmd: words, Entrypoint: words }),
    HostConfig: z.object({ SecurityOpt: words }).optional(),
    Mounts: z.array(z.object({ Name: z.string().optional() })).nullish(),
    NetworkSettings: z.object({ Networks: z.record(z.string(), z.unknown()).nullish() }),
  }),
);

/** Leaves out a container that has been removed since it was listed. */
async function withMade(objects: readonly NamedObject[], docker: Docker): Promise<UnmanagedObject[]> {
  const answers = await onTheirEngines(
    docker,
    objects.filter(({ kind }) => kind === 'container'),
    ({ name }) => name,
    async (engine, there) => inspected.parse(await engine.inspect(there.map(({ id }) => id))),
  );
  return objects.flatMap((object) => {
    if (object.kind !== 'container') return [object];
    const found = answers.flat().find(({ Id }) => Id === object.id);
    if (found === undefined) return [];
    const { Config, HostConfig, Mounts, NetworkSettings } = found;
    const uses = [...Object.keys(NetworkSettings.Networks ?? {}), ...(Mounts ?? []).flatMap(({ Name }) => Name ?? [])];
    const environment = (Config.Env ?? []).filter(isDeclaredVariable);
    const computed = {
      command: Config.Cmd ?? [],
      entrypoint: Config.Entrypoint ?? [],
      security_opts: HostConfig?.SecurityOpt ?? [],
    };
    return [{ ...object, made: { image: Config.Image, environment, uses, computed } }];
  });
}
