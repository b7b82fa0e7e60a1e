/**
 * Every hook, declared once. A hook is a `terraform_data` resource that runs `scripts/hooks/<name>.ts`; the constructs
 * give it its triggers and its place in the order. Pure.
 */
import * as z from 'zod';
import { maximumNodes } from './topology.js';

export interface Hook {
  /** Its input beside `hook` and `prefix`. With `node`, each slot has one. @default - nothing */
  readonly input?: z.ZodRawShape;
  /**
   * When its script runs. A required destroy hook needs its own resource: a failed create hook taints the resource, and
   * Terraform skips the destroy hook of a tainted one.
   */
  readonly when: 'create' | 'destroy';
  /** A best-effort script that runs with the same input when the resource is destroyed. @default - none */
  readonly onDestroy?: string;
  /**
   * The script that runs at its destruction has no work in a teardown. scripts/hooks/run.mjs exits before it could load
   * this file, so it repeats the names, and a test holds the two equal.
   * @default - it runs
   */
  readonly idleInTeardown?: true;
  /** It applies the rules of checks/rules.ts: `first`, before any server is touched, or `last`. @default - it does not */
  readonly rules?: 'first' | 'last';
  /**
   * What the review makes of it in a plan that changes nothing else.
   * - `unfinished`: an earlier deploy was interrupted
   * - `nothing`: it modifies nothing, and reruns after every failure
   * @default - a change
   */
  readonly alone?: 'unfinished' | 'nothing';
}

export const nodeId = z.int().min(1).max(maximumNodes);

const yesOrNo = z.enum(['yes', 'no']);

const slot = {
  /** The slot, which is the node's id. */
  node: nodeId,
  /** Name of the slot's container, whether or not it exists. */
  container: z.string(),
};

const entries = {
  // the first to be created, and the last to be destroyed
  guard: { when: 'create', onDestroy: 'sweep', rules: 'first', alone: 'unfinished' },
  // with hosts: once for each machine, before anything is made there
  admit: { when: 'create', rules: 'first', alone: 'nothing', input: { node: nodeId } },
  trial: { when: 'create', rules: 'first', alone: 'nothing', input: slot },
  leave: { when: 'destroy', idleInTeardown: true, rules: 'first', input: { ...slot, present: yesOrNo } },
  roll: {
    when: 'destroy',
    idleInTeardown: true,
    rules: 'first',
    input: {
      ...slot,
      present: yesOrNo,
      /** Docker id of the container as it was deployed; empty when there was none. */
      containerId: z.string(),
      /** The deployed Raft address; empty if the slot was empty or an older version deployed it. */
      raftAddress: z.string().default(''),
    },
  },
  check: { when: 'create', alone: 'unfinished', input: { ...slot, containerId: z.string().min(1) } },
  join: { when: 'create', onDestroy: 'archive', rules: 'last', alone: 'unfinished' },
  identity: { when: 'create' },
  catalog: { when: 'create' },
  credentials: { when: 'create' },
  'role-credentials': { when: 'create' },
  // with hosts, each machine has these three
  'pooler-image': { when: 'create', input: { node: nodeId.optional() } },
  'pooler-roll': { when: 'destroy', idleInTeardown: true, input: { node: nodeId } },
  'pooler-start': { when: 'create', input: { node: nodeId } },
  // destroyed before the poolers, and never tainted: its own script reports a failure and goes on
  'pooler-resume': { when: 'create', onDestroy: 'pooler-check', idleInTeardown: true },
  pooler: { when: 'create' },
  'exporter-image': { when: 'create' },
  exporter: { when: 'create' },
  protect: { when: 'create', input: { protected: yesOrNo } },
  // destroyed before the servers and their companions
  version: { when: 'create', onDestroy: 'refuse-newer', idleInTeardown: true, alone: 'unfinished' },
  // the input has the network's Terraform name for as long as that does not follow the prefix
  veto: { when: 'destroy', input: { network: z.string().optional() } },
  // the input tells for good whether the cluster has hosts
  teardown: { when: 'destroy', input: { hosts: z.literal('yes').optional() } },
} satisfies Record<string, Hook>;

export type HookName = keyof typeof entries;

export const hookTable: Readonly<Record<HookName, Hook>> = entries;

export const hookNames = Object.keys(entries) as readonly HookName[];

type OwnInput<Entry> = Entry extends { input: infer Shape extends z.ZodRawShape }
  ? z.output<z.ZodObject<Shape>>
  : unknown;

/** The input of hook `H`. */
export type InputOf<H extends HookName> = {
  [Name in H]: { hook: Name; prefix: string } & OwnInput<(typeof entries)[Name]>;
}[H];

/** The input of any hook; `hook` tells which. */
export type HookInput = InputOf<HookName>;

/** The name of a hook's resource in the standalone stack. */
export function hookResource(hook: HookName, slot?: number): string {
  return `${hook}${slot ?? ''}`;
}

/** Its address there, which the review also uses for a cluster in a user's stack. */
export function hookAddress(hook: HookName, slot?: number): string {
  return `terraform_data.${hookResource(hook, slot)}`;
}

/** The inverse of hookAddress(); undefined for any other resource. */
export function hookAt(address: string): HookName | undefined {
  return hookNames.find((hook) => hookAddress(hook) === address.replace(/\d$/, ''));
}
