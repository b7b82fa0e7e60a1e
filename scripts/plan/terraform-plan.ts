/** Parses the parts of `terraform show -json` that the review uses. Pure. */
import * as z from 'zod';
import { reportsLoss } from '../../cluster/marker.js';
import { orUndefined, UserError } from '../lib/errors.js';

const attributes = z.record(z.string(), z.unknown());
const change = z.object({
  actions: z.array(z.string()),
  before: z.unknown(),
  // Terraform leaves it out for an output whose value is known only after the apply
  after: z.unknown().optional(),
  after_unknown: z.unknown(),
});
const resource = z.object({
  address: z.string(),
  type: z.string(),
  name: z.string(),
  change,
  action_reason: z.string().optional(),
  deposed: z.string().optional(),
});
const provisioner = z.object({
  expressions: z.object({ environment: z.object({ constant_value: z.record(z.string(), z.string()) }) }),
});
const block = z.object({
  address: z.string(),
  provisioners: z.array(z.unknown()).default([]),
  depends_on: z.array(z.string()).default([]),
  expressions: z.unknown().optional(),
});
const stored = z.object({ address: z.string(), depends_on: z.array(z.string()).default([]) });
const state = z.object({
  values: z.object({ root_module: z.object({ resources: z.array(stored).optional() }) }).optional(),
});
const problems = z.array(z.object({ message: z.string() })).default([]);
const check = z.object({ instances: z.array(z.object({ problems })).default([]) });
const schema = z.object({
  format_version: z.string().regex(/^1\./),
  resource_changes: z.array(resource).default([]),
  resource_drift: z.array(resource).default([]),
  output_changes: z.record(z.string(), change).default({}),
  configuration: z.object({ root_module: z.object({ resources: z.array(block).optional() }) }).optional(),
  prior_state: state.optional(),
  checks: z.array(check).default([]),
  errored: z.boolean().default(false),
});

export type Attributes = Readonly<Record<string, unknown>>;
export type Action = 'none' | 'create' | 'update' | 'delete' | 'replace';

export interface ResourceChange {
  /** Such as `docker_container.primary`. */
  readonly address: string;
  readonly action: Action;
  /** The refreshed state; undefined if the resource does not exist. */
  readonly before: Attributes | undefined;
  /** Undefined if the resource is deleted. */
  readonly after: Attributes | undefined;
  /** What is known only after the apply; not compared. */
  readonly unknown: Attributes;
  /** Terraform's action_reason, such as `replace_because_tainted`. */
  readonly reason: string | undefined;
  /** The deletion only takes it out of the state, as for a lost machine. @default false */
  readonly forgotten?: true;
}

export interface TerraformPlan {
  /** Every resource in the state or configuration, including unchanged ones, by address. */
  readonly resources: ReadonlyMap<string, ResourceChange>;
  /** Addresses of resources that are in the state but missing from Docker. */
  readonly gone: ReadonlySet<string>;
  /** Every resource in the configuration, by address, with the environment of its first provisioner. */
  readonly declared: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** What each resource in the configuration depends on or refers to, such as `docker_network.web.id` or `module.disk`. */
  readonly dependencies: ReadonlyMap<string, readonly string[]>;
  /** What the state has recorded as each resource's dependencies, direct or not, without instance keys. */
  readonly recorded: ReadonlyMap<string, readonly string[]>;
  readonly outputs: Readonly<Record<string, { readonly before: unknown; readonly after: unknown }>>;
  /** The error of a marker, which keeps the whole plan from being applied. What follows that marker is missing. */
  readonly loss?: string | undefined;
}

/** @throws UserError when it is not a complete plan in the form that Terraform 1 writes */
export function readPlan(json: string): TerraformPlan {
  const result = schema.safeParse(orUndefined((): unknown => JSON.parse(json)));
  if (!result.success) {
    const cause = z.prettifyError(result.error).replaceAll('\n', ' ');
    throw new UserError(`terraform show -json answered in a form we do not know: ${cause}; use Terraform 1.9 or newer`);
  }
  const { resource_changes: changes, resource_drift: drift, output_changes: outputs, configuration } = result.data;
  const loss = result.data.checks
    .flatMap(({ instances }) => instances.flatMap((instance) => instance.problems))
    .find(({ message }) => reportsLoss(message))?.message;
  if (result.data.errored && loss === undefined) {
    throw new UserError(
      'Terraform stopped this plan with an error, so it is incomplete and cannot be applied; see the output of terraform plan. ' +
        'protectData causes such an error for a plan that would delete a volume',
    );
  }
  const current = changes.filter(({ deposed }) => deposed === undefined);
  const blocks = configuration?.root_module.resources ?? [];
  const deployed = result.data.prior_state?.values?.root_module.resources ?? [];
  return {
    resources: new Map(current.map((item) => [item.address, resourceChange(item)])),
    declared: new Map(blocks.map(({ address, provisioners }) => [address, environmentOf(provisioners[0])])),
    dependencies: new Map(blocks.map((one) => [one.address, [...one.depends_on, ...referencesIn(one.expressions)]])),
    recorded: new Map(deployed.map(({ address, depends_on }) => [address, depends_on])),
    gone: new Set(drift.filter(({ change: { actions } }) => actions.includes('delete')).map(({ address }) => address)),
    outputs: Object.fromEntries(Object.entries(outputs).map(([name, { before, after }]) => [name, { before, after }])),
    ...(result.data.errored && { loss }),
  };
}

/** A field of a hook's input or replacement triggers. */
export function field(side: Attributes | undefined, name: string, of: 'input' | 'triggers_replace' = 'input'): unknown {
  const value = side?.[of];
  return typeof value === 'object' && value !== null ? (value as Attributes)[name] : undefined;
}

/** Terraform shows the strings of a JSON configuration unevaluated, so terraformLiteral() is undone here. */
function environmentOf(first: unknown): Record<string, string> {
  const written = provisioner.safeParse(first).data?.expressions.environment.constant_value ?? {};
  return Object.fromEntries(
    Object.entries(written).map(([name, text]) => [name, text.replaceAll(/([$%])\1\{/g, '$1{')]),
  );
}

export function referencesIn(expression: unknown): string[] {
  if (typeof expression !== 'object' || expression === null) return [];
  return Object.entries(expression).flatMap(([key, value]) =>
    key === 'references' ? (z.array(z.string()).safeParse(value).data ?? []) : referencesIn(value),
  );
}

function resourceChange({ address, change: planned, action_reason: reason }: z.infer<typeof resource>): ResourceChange {
  return {
    address,
    action: action(planned.actions),
    before: attributes.safeParse(planned.before).data,
    after: attributes.safeParse(planned.after).data,
    unknown: attributes.safeParse(planned.after_unknown).data ?? {},
    reason,
    ...(planned.actions.includes('forget') && { forgotten: true }),
  };
}

function action(actions: readonly string[]): Action {
  if (actions.includes('delete') && actions.includes('create')) return 'replace';
  if (actions.includes('forget')) return 'delete';
  return (['create', 'update', 'delete'] as const).find((name) => actions.includes(name)) ?? 'none';
}
