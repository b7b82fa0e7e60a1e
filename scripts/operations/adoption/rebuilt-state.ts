/**
 * Rebuilds the lost Terraform state of a running cluster. Pure.
 *
 * The state combines the attributes of a plan that would create everything with the ids found in Docker. An import does
 * not work: an imported `terraform_data` lacks the hook's input, so Terraform would replace it and run its hooks. A
 * server that differs from its declaration is recorded as it is, so that the next deploy replaces it normally.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { programVersion } from '../../../base/version.mjs';
import { catalogTriggers } from '../../../cluster/catalog.js';
import { trialHash } from '../../../cluster/container-definition.js';
import { declarationHash, type Declaration } from '../../../cluster/declaration.js';
import { firewallTrigger, portsTrigger } from '../../../cluster/firewall-triggers.js';
import { hookAddress, hookNames, type HookName } from '../../../cluster/hooks.js';
import { onMachine } from '../../../cluster/hosts.js';
import { settingTriggers } from '../../../cluster/join-triggers.js';
import { placementTriggers } from '../../../cluster/preferred-primary.js';
import { definitionLabel, possibleIds, volumeName } from '../../../cluster/topology.js';
import type { NamedObject } from '../../preflight/guards.js';
import type { Container } from '../../access/docker.js';
import { referencesIn } from '../../plan/terraform-plan.js';
import { deployedRaftAddress } from '../members/departure.js';

const values = z.record(z.string(), z.unknown());
const addressed = z.object({ address: z.string() });

/** The parts of `terraform show -json` that we read. */
const planSchema = z.object({
  terraform_version: z.string(),
  planned_values: z.object({
    // an output that is known only after the apply has neither key
    outputs: z
      .record(z.string(), z.object({ type: z.unknown().optional(), value: z.unknown().optional() }))
      .default({}),
    root_module: z.object({ resources: z.array(addressed.extend({ schema_version: z.int() })).default([]) }),
  }),
  resource_changes: z
    .array(
      addressed.extend({
        type: z.string(),
        name: z.string(),
        provider_name: z.string(),
        previous_address: z.string().optional(),
        action_reason: z.string().optional(),
        change: z.object({ before: values.nullish(), after: values.nullish(), after_unknown: z.unknown().optional() }),
      }),
    )
    .default([]),
  configuration: z.object({
    root_module: z.object({
      resources: z
        .array(
          addressed.extend({
            provider_config_key: z.string().optional(),
            expressions: z.unknown().optional(),
            depends_on: z.array(z.string()).default([]),
          }),
        )
        .default([]),
    }),
  }),
});

export type Plan = z.infer<typeof planSchema>;
export type Planned = Plan['resource_changes'][number];
type Values = Readonly<Record<string, unknown>>;

/** An entry of a state file. */
export interface StateResource {
  readonly mode: 'managed';
  readonly type: string;
  readonly name: string;
  readonly provider: string;
  readonly instances: readonly [StateInstance];
}

interface StateInstance {
  readonly status?: 'tainted';
  readonly schema_version: number;
  readonly attributes: Values;
  readonly sensitive_attributes: readonly unknown[];
  readonly dependencies: readonly string[];
}

/** The cluster's objects in Docker. */
export interface Present {
  /** Includes images, named by their tags. */
  readonly objects: readonly (Omit<NamedObject, 'kind' | 'cluster'> & {
    readonly kind: NamedObject['kind'] | 'image';
  })[];
  readonly containers: readonly Container[];
  /** Its volumes have holders. @default false */
  readonly isProtected?: boolean;
  /** @default - the servers have none */
  readonly version?: string | undefined;
  /** What the last deploy has applied. @default - the servers do not tell, and are taken to be as declared */
  readonly applied?: Declaration | undefined;
  /** The hash of the last declaration whose deploy has got past Join and Catalog. @default - none has */
  readonly finished?: string | undefined;
  /** The `dropDatabases` with which Catalog has last succeeded. @default - none */
  readonly dropped?: readonly string[] | undefined;
  /** The ids of the group's members. @default - those of the containers */
  readonly members?: readonly number[];
  /** The marker's id. @default - the servers have none */
  readonly identity?: string | undefined;
}

/** The serial of a rebuilt state, until Terraform has written it. */
export const rebuiltSerial = 1;

export function parsePlan(json: string): Plan {
  return planSchema.parse(JSON.parse(json));
}

/** @param planJson the plan of a stack without state @returns the state file's text, with existing objects only */
export function rebuildState(planJson: string, present: Present): string {
  const plan = parsePlan(planJson);
  const outputs = Object.entries(plan.planned_values.outputs).map(([key, { type, value }]) => [key, { value, type }]);
  const state = {
    ...emptyState(plan),
    serial: rebuiltSerial,
    outputs: Object.fromEntries(outputs) as Values,
    resources: rebuildResources(plan, plan.resource_changes, present),
  };
  return `${JSON.stringify(state, undefined, 2)}\n`;
}

export function emptyState({ terraform_version }: Plan) {
  return {
    version: 4,
    terraform_version,
    serial: 0,
    lineage: randomUUID(),
    outputs: {},
    resources: [],
    check_results: null,
  };
}

/** The entries for those of `wanted` that exist, or have run. */
export function rebuildResources(plan: Plan, wanted: readonly Planned[], present: Present): StateResource[] {
  const ids = new Map(plan.resource_changes.map(({ address }) => [address, randomUUID() as string]));
  const dependencies = dependenciesIn(plan);
  const versions = new Map(
    plan.planned_values.root_module.resources.map((resource) => [resource.address, resource.schema_version]),
  );
  // such as docker.machine-2
  const aliases = new Map(
    plan.configuration.root_module.resources.map(({ address, provider_config_key: key }) => [
      address,
      key?.split('.')[1],
    ]),
  );
  return wanted.flatMap((planned): StateResource[] => {
    const { address, type, name, provider_name: provider } = planned;
    const alias = aliases.get(address);
    const attributes = type === 'terraform_data' ? hook(planned, ids, present) : dockerObject(planned, present, alias);
    if (attributes === undefined) return [];
    const instance = {
      ...(address === hookAddress('join') && isJoinDue(present) && { status: 'tainted' as const }),
      schema_version: versions.get(address) ?? 0,
      attributes,
      sensitive_attributes: [],
      dependencies: dependencies(address),
    };
    return [
      {
        mode: 'managed',
        type,
        name,
        provider: `provider["${provider}"]${alias === undefined ? '' : `.${alias}`}`,
        instances: [instance],
      },
    ];
  });
}

/** Whether a deploy has failed or was killed halfway, which only its own state would tell. */
function isJoinDue({ containers, members = containers.map(({ node }) => node), applied, finished }: Present): boolean {
  if (containers.some(({ node }) => !members.includes(node))) return true;
  if (applied === undefined) return false;
  const declared = applied.cluster.nodes.map(({ id }) => id);
  return finished !== declarationHash(applied) || !isDeepStrictEqual(new Set(members), new Set(declared));
}

/** The attributes of a Docker resource; undefined when the object does not exist. */
function dockerObject(
  { type, change }: Planned,
  { objects, containers }: Present,
  alias: string | undefined,
): Values | undefined {
  const after = change.after ?? {};
  const found = objects.find(
    ({ kind, name, machine }) =>
      type === `docker_${kind}` &&
      name === after['name'] &&
      (machine === undefined || alias?.endsWith(onMachine('machine', machine.id)) === true),
  );
  if (found === undefined) return undefined;
  const container = type === 'docker_container' ? containers.find(({ id }) => id === found.id) : undefined;
  return { ...after, ...(container && actualAttributes(after, container)), id: found.id };
}

/** The actual attributes that show whether, and why, a container differs from its declaration. */
function actualAttributes(declared: Values, { image, environment, definition }: Container): Values {
  const labels = (declared['labels'] as readonly { label: string; value: string }[]).flatMap((label) => {
    if (label.label !== definitionLabel) return [label];
    return definition === undefined ? [] : [{ ...label, value: definition }];
  });
  return { labels, ...(image !== undefined && { image }), ...(environment !== undefined && { env: environment }) };
}

/** What the plan cannot know of a hook's input and triggers, or what has to be recorded as it is in Docker. */
interface Actual {
  readonly input?: Values;
  /** An undefined value removes a declared trigger. */
  readonly triggers?: Values | undefined;
}

/** @param ids of the hooks, by address @returns undefined to omit the hook, so that the next deploy runs it */
type Rebuild = (declared: Values, present: Present, ids: ReadonlyMap<string, string>) => Actual | undefined;

const asDeclared: Rebuild = () => ({});

const rebuilds: Readonly<Record<HookName, Rebuild>> = {
  guard: asDeclared,
  admit: asDeclared,
  trial: (_declared, { applied }) => ({ triggers: applied && { settings: trialHash(applied.cluster) } }),
  leave: (declared, present) => {
    const actual = containerOf(declared, present) && { present: 'yes' };
    return { ...(actual && { input: actual }), triggers: actual };
  },
  roll: (declared, present) => {
    const container = containerOf(declared, present);
    const { input, triggers } = ofContainer(container?.id ?? '');
    const actual = container && {
      present: 'yes',
      raftAddress: deployedRaftAddress(z.string().catch('').parse(declared['raftAddress']), container),
    };
    return { input: { ...input, ...actual }, triggers };
  },
  check: (declared, present) => {
    const id = containerOf(declared, present)?.id;
    return id === undefined ? undefined : ofContainer(id);
  },
  join: (_declared, { applied }, ids) => {
    const leaves = possibleIds.map((id) => ids.get(hookAddress('leave', id)) ?? '');
    return { triggers: { leaves: leaves.join(','), ...(applied && settingTriggers(applied.cluster)) } };
  },
  identity: ({ prefix }, { identity, containers }) => {
    const volumes = containers.map(({ node }) => volumeName(String(prefix), node)).join(',');
    return identity === undefined ? undefined : { triggers: { marker: identity, volumes } };
  },
  // Docker does not show whether the roles and databases are as declared
  catalog: (_declared, { applied, dropped: drop = [], version }, ids) => {
    if (applied?.catalog === undefined) return undefined;
    const { declared, partitions } = catalogTriggers({ ...applied.catalog, drop });
    const join = ids.get(hookAddress('join'));
    // an earlier version may have left the partitions open
    return { triggers: { declared, partitions: version === programVersion() ? partitions : undefined, join } };
  },
  credentials: asDeclared,
  'role-credentials': () => undefined,
  'pooler-image': (_declared, { applied }) => ({
    triggers: { ports: applied && portsTrigger(applied.cluster, 'pooler') },
  }),
  'pooler-roll': ofCompanions('rw', 'ro'),
  'pooler-start': ofCompanions('rw', 'ro'),
  'pooler-resume': ofCompanions('rw', 'ro'),
  pooler: ofCompanions('rw', 'ro'),
  'exporter-image': (_declared, { applied }) => ({
    triggers: { ports: applied && portsTrigger(applied.cluster, 'exporter') },
  }),
  exporter: (declared, present, ids) => {
    const hasPoolers = ofCompanions('rw')(declared, present, ids)?.triggers?.['containers'] !== '';
    const { triggers } = ofCompanions('exporter')(declared, present, ids) ?? {};
    return { triggers: { ...triggers, poolers: hasPoolers ? 'yes' : undefined } };
  },
  protect: (_declared, { isProtected }) => {
    const actual = { protected: isProtected === true ? 'yes' : 'no' };
    return { input: actual, triggers: actual };
  },
  version: (_declared, { version, containers, applied, finished }) => {
    if (version === undefined) return undefined;
    const ids = containers.map(({ id }) => id).join(',');
    return {
      triggers: {
        version,
        containers: ids,
        ...(applied && { declaration: finished, ...placementTriggers(applied.cluster) }),
        imageRepository: applied?.cluster.server.repository,
        firewall: applied && firewallTrigger(applied.cluster),
      },
    };
  },
  veto: asDeclared,
  teardown: asDeclared,
};

/** The attributes of a hook that has run. */
function hook({ address, change }: Planned, ids: ReadonlyMap<string, string>, present: Present): Values | undefined {
  const after = change.after ?? {};
  const declared = after['input'] as Values;
  // the next deploy makes one, and gives its id to the servers
  if (declared['part'] === 'marker' && present.identity === undefined) return undefined;
  const name = hookNames.find((one) => one === declared['hook']);
  const ofOther: Actual = declared['part'] === 'volumes' ? { triggers: { kept: true } } : {};
  const actual = name === undefined ? ofOther : rebuilds[name](declared, present, ids);
  if (actual === undefined) return undefined;
  const input = { ...declared, ...actual.input };
  const merged = { ...(after['triggers_replace'] as Values | null | undefined), ...actual.triggers };
  const triggers = Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== undefined));
  const hasTriggers = Object.keys(triggers).length > 0;
  return {
    id: declared['part'] === 'marker' ? present.identity : ids.get(address),
    input: dynamic(input),
    output: dynamic(input),
    triggers_replace: hasTriggers ? dynamic(triggers) : null,
  };
}

function containerOf(declared: Values, { containers }: Present): Container | undefined {
  return containers.find(({ container }) => container === declared['container']);
}

function ofContainer(id: string): Actual {
  return { input: { containerId: id }, triggers: { container: id } };
}

/** @param names the containers that the hook configures on each machine, in declaration order */
function ofCompanions(...names: string[]): Rebuild {
  return (declared, { objects }) => {
    const all = [...new Set(objects.map(({ machine }) => machine?.id))].sort();
    const machines = all.filter((id) => id === (declared['node'] ?? id));
    const ids = machines
      .flatMap((id) => names.map((name) => onMachine(`${String(declared['prefix'])}-${name}`, id)))
      .flatMap((name) => objects.find((one) => one.kind === 'container' && one.name === name)?.id ?? []);
    return { triggers: { containers: ids.join(',') } };
  };
}

/** A dynamically typed value, which the state stores with its type. */
function dynamic(value: unknown) {
  return { value, type: typeOf(value) };
}

function typeOf(value: unknown): unknown {
  if (Array.isArray(value)) return ['tuple', value.map(typeOf)];
  if (typeof value !== 'object' || value === null) return typeof value === 'boolean' ? 'bool' : typeof value;
  return ['object', Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, typeOf(inner)]))];
}

/** The transitive dependencies of each resource. Terraform destroys in the opposite order. */
function dependenciesIn(plan: Plan): (address: string) => string[] {
  const addresses = new Set(plan.resource_changes.map(({ address }) => address));
  const direct = new Map(
    plan.configuration.root_module.resources.map(({ address, expressions, depends_on: named }) => {
      const referred = [...referencesIn(expressions), ...named].map((text) => text.split('.').slice(0, 2).join('.'));
      return [address, referred.filter((other) => addresses.has(other))] as const;
    }),
  );
  return (address) => {
    const all = new Set<string>();
    const follow = (from: string) => {
      for (const next of direct.get(from) ?? []) {
        if (all.has(next)) continue;
        all.add(next);
        follow(next);
      }
    };
    follow(address);
    return [...all].sort();
  };
}
