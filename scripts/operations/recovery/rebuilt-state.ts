/**
 * Rebuilds the lost Terraform state of a running cluster. Pure.
 *
 * The state combines the attributes of a plan that would create everything with the ids found in Docker. An import does
 * not work: an imported `terraform_data` lacks the hook's input, so Terraform would replace it and run its hooks. A
 * server that differs from its declaration is recorded as it is, so that the next deploy replaces it normally.
 */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { definitionLabel, maximumNodes } from '../../../cluster/topology.js';
import type { NamedObject } from '../../lib/guards.js';
import type { Container } from '../../access/docker.js';

const values = z.record(z.string(), z.unknown());
const addressed = z.object({ address: z.string() });

/** The parts of `terraform show -json` that we read. */
const planSchema = z.object({
  terraform_version: z.string(),
  planned_values: z.object({
    outputs: z.record(z.string(), z.object({ type: z.unknown(), value: z.unknown() })).default({}),
    root_module: z.object({ resources: z.array(addressed.extend({ schema_version: z.int() })).default([]) }),
  }),
  resource_changes: z
    .array(
      addressed.extend({
        type: z.string(),
        name: z.string(),
        provider_name: z.string(),
        change: z.object({ after: values.nullable() }),
      }),
    )
    .default([]),
  configuration: z.object({
    root_module: z.object({
      resources: z
        .array(addressed.extend({ expressions: z.unknown(), depends_on: z.array(z.string()).default([]) }))
        .default([]),
    }),
  }),
});

type Plan = z.infer<typeof planSchema>;
type Planned = Plan['resource_changes'][number];
type Values = Readonly<Record<string, unknown>>;

/** The cluster's objects in Docker. */
export interface Present {
  /** Includes images, named by their tags. */
  readonly objects: readonly (Omit<NamedObject, 'kind' | 'cluster'> & {
    readonly kind: NamedObject['kind'] | 'image';
  })[];
  readonly containers: readonly Container[];
  /** Its volumes have holders. @default false */
  readonly isProtected?: boolean;
}

/** @param planJson the plan of a stack without state @returns the state file's text, with existing objects only */
export function rebuildState(planJson: string, present: Present): string {
  const plan = planSchema.parse(JSON.parse(planJson));
  const ids = new Map(plan.resource_changes.map(({ address }) => [address, randomUUID() as string]));
  const dependencies = dependenciesIn(plan);
  const versions = new Map(
    plan.planned_values.root_module.resources.map((resource) => [resource.address, resource.schema_version]),
  );
  const resources = plan.resource_changes.flatMap((planned) => {
    const { address, type, name, provider_name: provider } = planned;
    const attributes = type === 'terraform_data' ? hook(planned, ids, present) : dockerObject(planned, present);
    if (attributes === undefined) return [];
    const instance = {
      schema_version: versions.get(address) ?? 0,
      attributes,
      sensitive_attributes: [],
      dependencies: dependencies(address),
    };
    return [{ mode: 'managed', type, name, provider: `provider["${provider}"]`, instances: [instance] }];
  });
  const outputs = Object.entries(plan.planned_values.outputs).map(([key, { type, value }]) => [key, { value, type }]);
  const state = {
    version: 4,
    terraform_version: plan.terraform_version,
    serial: 1,
    lineage: randomUUID(),
    outputs: Object.fromEntries(outputs) as Values,
    resources,
    check_results: null,
  };
  return `${JSON.stringify(state, undefined, 2)}\n`;
}

/** The attributes of a Docker resource; undefined when the object does not exist. */
function dockerObject({ type, change }: Planned, { objects, containers }: Present): Values | undefined {
  const after = change.after ?? {};
  const found = objects.find(({ kind, name }) => type === `docker_${kind}` && name === after['name']);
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

/** The attributes of a hook that has run. The Check of a missing container is omitted, so the next deploy runs it. */
function hook({ address, change }: Planned, ids: ReadonlyMap<string, string>, present: Present): Values | undefined {
  const after = change.after ?? {};
  const declared = after['input'] as Values;
  const ofContainer = declared['hook'] === 'roll' || declared['hook'] === 'check';
  const id = present.containers.find(({ container }) => container === declared['container'])?.id ?? '';
  if (declared['hook'] === 'check' && id === '') return undefined;
  const protection = declared['hook'] === 'protect' && { protected: present.isProtected === true ? 'yes' : 'no' };
  const input = { ...declared, ...protection, ...(ofContainer && { containerId: id }) };
  const leaves = Array.from({ length: maximumNodes }, (_, index) => ids.get(`terraform_data.leave${index + 1}`) ?? '');
  const companions = companionNames[String(declared['hook'])];
  const known = after['triggers_replace'] as Values | null | undefined;
  const triggers = {
    ...known,
    ...protection,
    ...(ofContainer && { container: id }),
    ...(declared['hook'] === 'join' && { leaves: leaves.join(',') }),
    ...(companions !== undefined && { containers: companionIds(String(declared['prefix']), companions, present) }),
  };
  const hasTriggers = Object.keys(triggers).length > 0;
  return {
    id: ids.get(address),
    input: dynamic(input),
    output: dynamic(input),
    triggers_replace: hasTriggers ? dynamic(triggers) : null,
  };
}

/** The containers that each companion hook configures, in declaration order. */
const companionNames: Readonly<Record<string, readonly string[]>> = {
  pooler: ['rw', 'ro'],
  'pooler-resume': ['rw', 'ro'],
  exporter: ['exporter'],
};

function companionIds(prefix: string, names: readonly string[], { objects }: Present): string {
  return names
    .map((name) => `${prefix}-${name}`)
    .flatMap((name) => objects.find((one) => one.kind === 'container' && one.name === name)?.id ?? [])
    .join(',');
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

function referencesIn(expressions: unknown): string[] {
  if (typeof expressions !== 'object' || expressions === null) return [];
  return Object.entries(expressions).flatMap(([key, value]) =>
    key === 'references' && Array.isArray(value) ? (value as string[]) : referencesIn(value),
  );
}
