/** Adds to a stack's state what it lacks of a cluster. The stack's other resources stay as they are. Pure. */
import * as z from 'zod';
import type { HookName } from '../../../cluster/hooks.js';
import { onMachine } from '../../../cluster/hosts.js';
import { nodeName } from '../../../cluster/topology.js';
import type { Container } from '../../access/docker.js';
import { UserError } from '../../lib/errors.js';
import { field } from '../../plan/terraform-plan.js';
import type { NamedObject } from '../../preflight/guards.js';
import { isPartOf, type UnmanagedObject } from '../checks/unmanaged.js';
import {
  emptyState,
  parsePlan,
  rebuildResources,
  type Plan,
  type Planned,
  type StateResource,
} from './rebuilt-state.js';

export interface Repair {
  readonly prefix: string;
  /** The names of its resources have no prefix. @default false */
  readonly isStandalone?: boolean;
  /** All of the cluster's objects, and its servers among them. */
  readonly objects: readonly NamedObject[];
  readonly containers: readonly Container[];
  /** Those that the state lacks. */
  readonly taken: readonly UnmanagedObject[];
  /** The ids of the containers that the next deploy is to replace, whatever they are like. */
  readonly stopped: readonly string[];
  /** The id of a marker, if the state lacks one. @default - the next deploy makes it */
  readonly identity?: string | undefined;
}

/**
 * Terraform puts a hook into the state before it runs the script, and taints it only when that has failed. So after a
 * kill none of these is known to have ended. The hooks that follow Join have its id as a trigger.
 */
const repeated: readonly HookName[] = [
  'pooler-image',
  'exporter-image',
  'join',
  'pooler',
  'exporter',
  'protect',
  'version',
];

const stateSchema = z.looseObject({
  serial: z.int(),
  resources: z.array(
    z.looseObject({
      module: z.string().optional(),
      mode: z.string(),
      type: z.string(),
      name: z.string(),
      instances: z.array(z.looseObject({ attributes: z.looseObject({ id: z.unknown().optional() }).optional() })),
    }),
  ),
});

type Stored = z.infer<typeof stateSchema>['resources'][number];

/**
 * @param pulled what `terraform state pull` has printed
 * @param planJson a plan from that state
 * @returns the text for `terraform state push`
 * @throws UserError when another run has changed the state since that plan
 */
export function repairState(pulled: string, planJson: string, repair: Repair): string {
  const plan = parsePlan(planJson);
  const state = stateSchema.parse(pulled.trim() === '' ? emptyState(plan) : JSON.parse(pulled));
  if (!isPlannedFrom(state.resources, plan))
    throw new UserError('nothing was changed: another run has changed the Terraform state meanwhile; run this again');
  const added = [...objectEntries(plan, repair), ...hookEntries(plan, repair)];
  const replaced = added.map(addressOf);
  for (const { address, previous_address: previous } of plan.resource_changes)
    if (previous !== undefined && replaced.includes(address)) replaced.push(previous);
  const kept = state.resources.filter((one) => !isOfRoot(one) || !replaced.includes(addressOf(one)));
  const resources = [...kept, ...stateSchema.shape.resources.parse(added)].map((one) => withTaint(one, repair));
  // the backend refuses the push if another run has saved this serial, or a later one
  return JSON.stringify({ ...state, serial: state.serial + 1, resources });
}

/** Every deploy replaces or creates a hook. */
function isPlannedFrom(resources: readonly Stored[], plan: Plan): boolean {
  return declaredIn(plan, 'terraform_data').every(({ address, previous_address: previous = address, change }) => {
    const stored = resources.find((one) => isOfRoot(one) && addressOf(one) === previous);
    return stored?.instances[0]?.attributes?.id === change.before?.['id'];
  });
}

/** The declared resources of the root module, without data sources and those that have several instances. */
function declaredIn({ resource_changes: all }: Plan, type: string): Planned[] {
  return all.filter((one) => one.type === type && one.address === addressOf(one) && one.change.after);
}

function isOfRoot({ module, mode }: Stored): boolean {
  return module === undefined && mode === 'managed';
}

function addressOf({ type, name }: Pick<Stored, 'type' | 'name'>): string {
  return `${type}.${name}`;
}

/** What precedes a short name, such as `primary`, in the names of the cluster's resources. */
function stemOf({ prefix, isStandalone = false }: Repair): string {
  return isStandalone ? '' : `${prefix}-`;
}

function withTaint(resource: Stored, repair: Repair): Stored {
  const isRepeated = repeated.some(
    (hook) => addressOf(resource).replace(/\d$/, '') === `terraform_data.${stemOf(repair)}${hook}`,
  );
  const instances = resource.instances.map((one) =>
    isRepeated || repair.stopped.some((id) => id === one.attributes?.id) ? { ...one, status: 'tainted' } : one,
  );
  return isOfRoot(resource) ? { ...resource, instances } : resource;
}

function objectEntries(plan: Plan, repair: Repair): StateResource[] {
  const wanted = ['container', 'volume', 'network'].flatMap((kind) => declaredIn(plan, `docker_${kind}`));
  const declared = rebuildResources(plan, wanted, { objects: repair.taken, containers: repair.containers });
  return repair.taken.map((object) => {
    const entry = declared.find(({ instances: [{ attributes }] }) => attributes['id'] === object.id);
    if (entry === undefined) return undeclaredEntry(plan, object, repair);
    const [instance] = entry.instances;
    const unknown = wanted.find((one) => one.address === addressOf(entry))?.change.after_unknown;
    // a plan without a refresh would replace a container that lacks them
    const computed = Object.entries(object.made?.computed ?? {}).filter(
      ([name]) => field({ input: unknown }, name) === true,
    );
    const actual = object.made && {
      image: object.made.image,
      env: object.made.environment,
      ...Object.fromEntries(computed),
    };
    return { ...entry, instances: [{ ...instance, attributes: { ...instance.attributes, ...actual } }] };
  });
}

/** For what reverted code no longer declares. Terraform reads the rest from Docker, and then removes it in order. */
function undeclaredEntry(plan: Plan, { kind, name, id, machine }: NamedObject, repair: Repair): StateResource {
  const { prefix } = repair;
  const stem = stemOf(repair);
  const type = `docker_${kind}`;
  const sibling = declaredIn(plan, type).find((one) => isPartOf(prefix, String(one.change.after?.['name'])));
  if (sibling === undefined) throw new Error(`the plan declares no ${kind} of cluster ${prefix}`);
  const key = plan.configuration.root_module.resources.find((one) => one.address === sibling.address);
  const alias = machine ? onMachine(`${stem}machine`, machine.id) : key?.provider_config_key?.split('.')[1];
  const network = onMachine(`${stem}network`, machine?.id);
  const own = `${stem}${name.slice(prefix.length + 1)}`;
  const names = { container: own, volume: own.replace(/-data$/, '_data'), network };
  const onNetwork = [`terraform_data.${stem}guard`, `docker_network.${network}`];
  const dependencies = {
    container: [...onNetwork, `docker_volume.${own}_data`],
    volume: onNetwork,
    network: onNetwork.slice(0, 1),
  };
  const version = plan.planned_values.root_module.resources.find((one) => one.address === sibling.address);
  return {
    mode: 'managed',
    type,
    name: names[kind],
    provider: `provider["${sibling.provider_name}"]${alias === undefined ? '' : `.${alias}`}`,
    instances: [
      {
        schema_version: version?.schema_version ?? 0,
        attributes: { ...(kind === 'container' && { must_run: false }), id, name },
        sensitive_attributes: [],
        dependencies: dependencies[kind],
      },
    ],
  };
}

/** Terraform runs a missing create hook by itself. It would skip a missing destroy hook, and Guard would refuse. */
function hookEntries(plan: Plan, repair: Repair): StateResource[] {
  const { prefix, objects, containers, identity } = repair;
  const wanted = declaredIn(plan, 'terraform_data').filter(
    (one) => field(one.change.after ?? undefined, 'prefix') === prefix && isLacking(one, repair),
  );
  return rebuildResources(plan, wanted, { objects, containers, identity }).map((entry) => {
    const [, slot] = /^(?:leave|roll)(\d)$/.exec(entry.name.slice(stemOf(repair).length)) ?? [];
    if (slot === undefined) return entry;
    // the code of an empty slot has no container that these could depend on
    const server = `${stemOf(repair)}${nodeName(Number(slot))}`;
    const [instance] = entry.instances;
    const all = new Set([...instance.dependencies, `docker_container.${server}`, `docker_volume.${server}_data`]);
    return { ...entry, instances: [{ ...instance, dependencies: [...all].sort() }] };
  });
}

function isLacking({ change, action_reason: reason }: Planned, { containers, taken, identity }: Repair): boolean {
  const [before, after] = [change.before ?? undefined, change.after ?? undefined];
  const server = containers.find(({ container }) => container === field(after, 'container'));
  const isMissing = before === undefined || reason === 'replace_because_tainted';
  const isTaken = (pattern: RegExp) => taken.some(({ name }) => pattern.test(name));
  switch (field(after, 'hook') ?? field(after, 'part')) {
    // a new marker would not be the servers' until Identity has run, and a kill before that would leave them refused
    case 'marker':
    case 'volumes':
      return isMissing && identity !== undefined;
    case 'guard':
    case 'teardown':
    case 'veto':
      return isMissing;
    case 'leave':
      // in a shrink, it has left the state because it has run. It may run again
      return server !== undefined && field(before, 'present') !== 'yes';
    case 'roll':
      return server !== undefined && field(before, 'containerId') !== server.id;
    case 'pooler-resume':
      return isTaken(/-r[wo](-\d)?$/);
    case 'pooler-roll':
      return isTaken(new RegExp(`-r[wo]-${String(field(after, 'node'))}$`));
    default:
      return false;
  }
}
