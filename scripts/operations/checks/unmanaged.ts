/**
 * Finds the Docker objects of a cluster that the state of a user's stack lacks, as after a killed deploy: a remote state
 * is saved only now and then. Names and labels prove nothing, because another stack may have the same prefix. Read-only.
 */
import * as z from 'zod';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isActive, machineIdOf } from '../../../cluster/hosts.js';
import { otherClusterText, unmarkedText } from '../../../cluster/marker.js';
import { exportersOf, isDeclaredVariable, maximumNodes, volumeName } from '../../../cluster/topology.js';
import type { Docker } from '../../access/docker.js';
import { onTheirEngines } from '../../access/engines.js';
import { identityRecord } from '../../access/identity.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import { markerIn } from '../../plan/marker.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';
import { listed, listObjects, type NamedObject } from '../../preflight/guards.js';
import { declarationRecord } from '../shared/declaration.js';

/** What a state has of a cluster. */
export interface Managed {
  /** Docker's ids; a volume has only its name. */
  readonly ids: readonly string[];
  /** The marker's id. */
  readonly marker: string | undefined;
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
  const all = (await listObjects(docker)).filter(
    // what a machine has of another machine's server is left from an earlier cluster
    ({ cluster: label, name, machine }) =>
      label === prefix && (machine === undefined || (machineIdOf(prefix, name) ?? machine.id) === machine.id),
  );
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

  const proven = new Set(
    all.filter(({ kind, id }) => kind === 'network' && managed.ids.includes(id)).map(({ machine }) => machine?.id),
  );
  if (marker !== undefined && identity === marker && missing.some(({ machine }) => !proven.has(machine?.id)))
    // the marker says nothing of a machine that is no member, such as one that was given up and has returned
    for (const id of cluster.machines === undefined ? [undefined] : await readMembers(prefix)) proven.add(id);
  const parts = [cluster.network, ...Array.from({ length: maximumNodes }, (_, index) => volumeName(prefix, index + 1))];
  const own = missing.filter(
    ({ machine, made }) => proven.has(machine?.id) && made?.uses.some((name) => parts.includes(name)) !== false,
  );
  const unproven = missing.filter((one) => !own.includes(one));
  const applied = records?.get(declarationRecord);
  if (applied !== undefined && applied.cluster.ownStack !== true)
    return {
      own,
      unproven,
      foreign: `cluster ${prefix} here is standalone, and has a state of its own; choose another prefix`,
    };
  // only a deploy that begins the cluster again makes servers that a state with a marker knows nothing of
  const beginsAgain = cluster.restoreFrom !== undefined || cluster.beginEmpty !== undefined;
  if (marker === undefined || proven.size > 0 || (beginsAgain && records !== undefined)) return { own, unproven };
  const silent = `the servers of cluster ${prefix} here do not tell whether they are those of the Terraform state; see ${commandName('status')}`;
  return { own, unproven, foreign: records === undefined ? silent : unmarkedText(cluster, marker) };
}

/** @param plan of one cluster */
export function managedIn(plan: TerraformPlan): Managed {
  const ids = [...plan.resources.values()].map(({ before }) => before?.['id']).filter((id) => typeof id === 'string');
  return { ids, marker: markerIn(plan)?.id };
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
    `the Terraform state lacks ${listed(objects)}, and nothing proves that this stack has made that. If it has, as in a ` +
    `deploy that was killed, and no other stack has a cluster ${prefix}, run ${commandName('adopt')}; otherwise choose another prefix`
  );
}

/** The ids of the Raft group's members; none if no server tells. */
export async function readMembers(prefix: string): Promise<number[]> {
  const view = await withLive({ prefix }, async (live) => readCluster(live, { askEntryPoint: false }));
  return view?.members.map(({ id }) => id) ?? [];
}

const inspected = z.array(
  z.object({
    Id: z.string(),
    Config: z.object({ Image: z.string(), Env: z.array(z.string()).nullish() }),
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
    async (engine, there) => inspected.parse(JSON.parse(await engine.inspect(there.map(({ id }) => id)))),
  );
  return objects.flatMap((object) => {
    if (object.kind !== 'container') return [object];
    const found = answers.flat().find(({ Id }) => Id === object.id);
    if (found === undefined) return [];
    const { Config, Mounts, NetworkSettings } = found;
    const uses = [...Object.keys(NetworkSettings.Networks ?? {}), ...(Mounts ?? []).flatMap(({ Name }) => Name ?? [])];
    return [
      { ...object, made: { image: Config.Image, environment: (Config.Env ?? []).filter(isDeclaredVariable), uses } },
    ];
  });
}
