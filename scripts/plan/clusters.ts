/**
 * Finds the clusters in the plan of a user's stack. A resource belongs to a cluster by its prefix and its Docker name.
 * Its address says little: after an upgrade, one cluster has resources under old and new ones. Pure.
 */
import { hookAddress } from '../../cluster/hooks.js';
import { onMachine } from '../../cluster/hosts.js';
import { markerInput } from '../../cluster/marker.js';
import {
  clusterLabel,
  credentialsVolume,
  networkName,
  nodeName,
  possibleIds,
  volumeName,
} from '../../cluster/topology.js';
import { field, readPlan, type Attributes, type ResourceChange, type TerraformPlan } from './terraform-plan.js';

export interface PlannedCluster {
  readonly prefix: string;
  /** Only this cluster's resources, under the addresses that they have in the standalone stack. */
  readonly plan: TerraformPlan;
  /**
   * What the addresses do to the cluster, which its own plan no longer shows:
   * - `readdressed`: its volumes are deleted at their old addresses and created at new ones
   * - `inherited`: it takes over the hooks of another prefix, which therefore do not run
   */
  readonly mishap: 'readdressed' | 'inherited' | undefined;
  /** The addresses of the resources that change and that the cluster depends on, directly or not. */
  readonly upstream: readonly string[];
}

/** A resource's change, as far as it concerns one cluster. */
interface Part {
  /** Its address in the standalone stack. */
  readonly address: string;
  readonly change: ResourceChange;
}

/** @throws UserError when `json` is not what `terraform show -json` prints of a complete plan */
export function clustersIn(json: string): PlannedCluster[] {
  const plan = readPlan(json);
  return prefixesIn(plan).map((prefix) => clusterOf(prefix, plan));
}

/** The addresses of the plan's changes that belong to no cluster. @throws as clustersIn */
export function otherChangesIn(json: string): string[] {
  const plan = readPlan(json);
  const own = resourcesOfClusters(plan);
  return [...plan.resources.values()].flatMap(({ address, action }) =>
    action === 'none' || own.has(address) ? [] : address,
  );
}

/** By its address in the plan, each resource's cluster and the address under which the review knows the resource. */
export type ClusterResources = ReadonlyMap<string, { readonly prefix: string; readonly address: string }>;

/** @throws as clustersIn */
export function clusterResourcesIn(json: string): ClusterResources {
  return resourcesOfClusters(readPlan(json));
}

function resourcesOfClusters(plan: TerraformPlan): ClusterResources {
  return new Map(
    prefixesIn(plan).flatMap((prefix) => {
      const knownByAddress = [...plan.resources.values()].filter(
        ({ address }) =>
          address.startsWith(`docker_volume.${prefix}-role-credentials`) ||
          address.replace(/-\d$/, '') === `terraform_data.${prefix}-machine`,
      );
      const parts = [
        ...knownByAddress.map((change) => ({ address: change.address, change })),
        ...partsOf(prefix, plan),
      ];
      return parts.map(({ address, change }) => [change.address, { prefix, address }] as const);
    }),
  );
}

function prefixesIn(plan: TerraformPlan): string[] {
  const sides = [...plan.resources.values()].flatMap(({ before, after }) => [before, after]);
  // the guard outlives a removal that has failed at the volumes
  const anchors = sides.filter((side) => ['guard', 'teardown'].includes(String(field(side, 'hook'))));
  const prefixes = anchors.map((side) => field(side, 'prefix')).filter((prefix) => typeof prefix === 'string');
  return [...new Set(prefixes)];
}

function partsOf(prefix: string, whole: TerraformPlan): Part[] {
  const named = [...whole.resources.values()].flatMap((change) => partOf(prefix, change) ?? []);
  return [...named, ...imagesOf(named, whole)];
}

function clusterOf(prefix: string, whole: TerraformPlan): PlannedCluster {
  const parts = partsOf(prefix, whole);
  const resources = new Map<string, ResourceChange>();
  let mishap: PlannedCluster['mishap'];
  for (const { address, change } of parts) {
    const twin = resources.get(address);
    if (twin !== undefined && address.endsWith('_data')) mishap = 'readdressed';
    resources.set(address, { ...(twin === undefined ? change : joined(twin, change)), address });
  }
  const join = parts.find(({ address, change }) => address === hookAddress('join') && change.action === 'create');
  if (join !== undefined && whole.resources.get(join.change.address)?.action === 'update') mishap = 'inherited';
  const gone = parts.filter(({ change }) => whole.gone.has(change.address)).map(({ address }) => address);
  const declared = parts.flatMap(({ address, change }) => {
    const environment = whole.declared.get(change.address);
    const isTakenOver = change.after === undefined && whole.resources.get(change.address)?.after !== undefined;
    return environment === undefined || isTakenOver ? [] : [[address, environment] as const];
  });
  const guard = parts.find(({ address, change }) => address === hookAddress('guard') && change.after !== undefined);
  const upstream = guard === undefined ? [] : changesUpstream(guard.change.address, whole);
  return {
    prefix,
    plan: {
      resources,
      gone: new Set(gone),
      declared: new Map(declared),
      dependencies: new Map(),
      recorded: new Map(),
      outputs: {},
      loss: whole.loss,
    },
    mishap,
    upstream: [...new Set([...upstream, ...deletionsUpstream(parts, whole)])],
  };
}

function changesUpstream(address: string, { resources, dependencies }: TerraformPlan): string[] {
  const blockOf = (reference: string) => (/^(data\.)?[^.]+\.[^.[]+/.exec(reference) ?? [reference])[0];
  const reached = new Set((dependencies.get(address) ?? []).map(blockOf));
  // the loop also visits what it adds
  for (const block of reached) for (const next of dependencies.get(block) ?? []) reached.add(blockOf(next));
  const changed = [...resources.values()].filter(({ action }) => action !== 'none' && action !== 'delete');
  return changed.map((change) => change.address).filter((one) => reached.has(blockOf(one)));
}

/**
 * Terraform orders deletions by the state, which has a server's former dependencies until a deploy has left the server
 * alone or replaced it. A new server waits for their deletion, but not for their update.
 */
function deletionsUpstream(parts: readonly Part[], { resources, recorded }: TerraformPlan): string[] {
  const reached = parts
    .filter(
      ({ address, change }) => /^docker_container\.(primary|replica\d)$/.test(address) && change.action === 'replace',
    )
    .flatMap(({ change }) => recorded.get(change.address) ?? []);
  const own = parts.map(({ change }) => change.address);
  return [...resources.values()]
    .filter(({ action }) => action === 'replace' || action === 'delete')
    .map(({ address }) => address)
    .filter((address) => !own.includes(address) && reached.includes(address.replaceAll(/\[(\d+|".*?")\]/g, '')));
}

/** A resource that changes its prefix is deleted from one cluster, and created in the other. */
function partOf(prefix: string, change: ResourceChange): Part | undefined {
  const [from, to] = [change.before, change.after].map((side) => addressOf(prefix, change, side));
  if (to === undefined) {
    return from === undefined
      ? undefined
      : { address: from, change: { ...change, action: 'delete', after: undefined } };
  }
  return { address: to, change: from === undefined ? { ...change, action: 'create', before: undefined } : change };
}

/** Joins the deletion at one address and the creation at another. */
function joined(one: ResourceChange, other: ResourceChange): ResourceChange {
  const [deleted, created] = one.after === undefined ? [one, other] : [other, one];
  return { ...created, action: created.after === undefined ? 'delete' : 'replace', before: deleted.before };
}

/** Undefined for what a user's data source reads, and for the resources of modules: the construct declares neither. */
function typeOf({ address }: ResourceChange): string | undefined {
  return /^(\w+)\.[^.]+$/.exec(address)?.[1];
}

/** Undefined if the resource is not one of cluster `prefix`. */
function addressOf(prefix: string, change: ResourceChange, side: Attributes | undefined): string | undefined {
  if (side === undefined) return undefined;
  const type = typeOf(change);
  const name = shortName(prefix, type, side);
  if (name === undefined) return undefined;
  // with hosts, Docker's name of a network or of the credentials is the same on all machines
  const own = `${type ?? ''}.${prefix}-${name}`;
  const machine = change.address.startsWith(own) ? /^-\d$/.exec(change.address.slice(own.length))?.[0] : undefined;
  return `${type ?? ''}.${name}${machine ?? ''}`;
}

function shortName(prefix: string, type: string | undefined, side: Attributes): string | undefined {
  const name = side['name'];
  switch (type ?? '') {
    case 'terraform_data': {
      const [hook, node] = [
        field(side, 'hook') ?? markerInput.safeParse(side['input']).data?.part,
        field(side, 'node'),
      ];
      if (field(side, 'prefix') !== prefix || typeof hook !== 'string') return undefined;
      return typeof node === 'number' ? `${hook}${node}` : hook;
    }
    case 'docker_container':
      return typeof name === 'string' && isLabelled(side, prefix) ? name.slice(prefix.length + 1) : undefined;
    case 'docker_network':
      return name === networkName(prefix) ? 'network' : undefined;
    case 'docker_volume': {
      if (name === credentialsVolume(prefix)) return 'credentials';
      const id = possibleIds.find((one) => volumeName(prefix, one) === name);
      return id === undefined ? undefined : `${nodeName(id)}_data`;
    }
    default:
      return undefined;
  }
}

function isLabelled({ labels }: Attributes, prefix: string): boolean {
  const all = Array.isArray(labels) ? (labels as readonly Attributes[]) : [];
  return all.some(({ label, value }) => label === clusterLabel && value === prefix);
}

/** Clusters share the name of their image, so it is found beside the guard. */
function imagesOf(parts: readonly Part[], { resources }: TerraformPlan): Part[] {
  return parts
    .filter(({ address }) => address === hookAddress('guard'))
    .flatMap(({ change: guard }) => {
      const stem = guard.address.replace(/terraform_data\.([^.]*)guard$/, 'docker_image.$1node');
      return [undefined, ...possibleIds].flatMap((id) => {
        const image = resources.get(onMachine(stem, id));
        return image === undefined ? [] : [{ address: onMachine('docker_image.node', id), change: image }];
      });
    });
}
