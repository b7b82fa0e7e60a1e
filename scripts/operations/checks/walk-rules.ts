/** Applies rules of a deploy in their order, and names those that it cannot apply. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isPassive, siteIfKnown } from '../../access/site.js';
import { list } from '../../plan/format.js';
import type { ReviewInput } from '../../plan/situation.js';
import { merged, type Findings } from '../../preflight/findings.js';
import type { Restart } from './obstacles.js';
import type { PendingDeploy } from './pending-deploy.js';

/**
 * Each includes the first:
 * - `docker`: the engines may be asked, and answer
 * - `files`: those in `packages` can be used
 * - `machines`: they are fit to run servers
 * - `servers`: they are those of Terraform's state
 * - `data`: the declared version of PostgreSQL can take it over
 * - `image`: the declared one is built
 * - `primary`: the cluster is meant to have one. In a standby cluster or a demoted one, the rule has nothing to check
 */
type Need = 'docker' | 'files' | 'machines' | 'servers' | 'data' | 'image' | 'primary';

/** All that the review from the state alone knows of a deploy. */
export type Declared = Pick<PendingDeploy, 'cluster'>;

/** Changes nothing of the cluster, and writes no file. @throws UserError when Docker does not answer */
type Check<Known> = (deploy: Known) => RuleFindings | Promise<RuleFindings>;

/** Without any need, the review from the state alone applies it too. */
type RuleOfDeclaration = Description & { readonly needs: readonly []; readonly check: Check<Declared> };

export type Rule =
  | RuleOfDeclaration
  | (Description & { readonly needs: readonly [Need, ...Need[]]; readonly check: Check<PendingDeploy> });

interface Description {
  readonly name: string;
  /** Completes "Whether the deploy accepts". */
  readonly about: string;
  /** @default - it concerns every declaration */
  readonly concerns?: (cluster: HookCluster) => boolean;
  /** What later rules have, unless this one refuses or is not checked. */
  readonly gives?: Need;
  /** Replaces the usual sentence while the image is not built. */
  readonly withoutImage?: string;
  /** A hook's error is the refusal alone, without "no server was changed". @default false */
  readonly isBare?: boolean;
}

export interface RuleFindings
  extends Partial<Findings>, Pick<ReviewInput, 'upgrade' | 'restore' | 'marked' | 'lacksRule'> {
  /** What the deploy causes, and goes ahead with; in sentences. A review with one is Careful. */
  readonly warnings?: readonly string[];
  /** Conditions that the deploy does not cause. They change no verdict. */
  readonly remarks?: readonly string[];
  /** The servers that the deploy restarts, which Terraform's plan does not show. */
  readonly restarts?: readonly Restart[];
}

export type AllFindings = RuleFindings & Findings & Required<Pick<RuleFindings, 'warnings' | 'remarks' | 'restarts'>>;

const unbuilt = 'the image is not built yet';

/** The rules of `all` that concern the declaration. Pure. */
export function concerning(all: readonly Rule[], cluster: HookCluster): Rule[] {
  return all.filter(({ concerns }) => concerns?.(cluster) ?? true);
}

export async function walkRules(rules: readonly Rule[], deploy: PendingDeploy): Promise<AllFindings> {
  const found: RuleFindings[] = [];
  const lacking = new Map<Need, string>();
  const skipped = new Map<string, Rule[]>();
  for (const rule of concerning(rules, deploy.cluster)) {
    const needs: readonly Need[] = rule.needs;
    let why = needs.map((need) => lacking.get(need)).find((one) => one !== undefined);
    if (needs.includes('image') && !deploy.isBuilt) why ??= unbuilt;
    if (why !== undefined) found.push({ lacksRule: true });
    if (why === unbuilt && rule.withoutImage !== undefined) found.push({ unchecked: [rule.withoutImage] });
    else if (why !== undefined) skipped.set(why, [...(skipped.get(why) ?? []), rule]);
    else if (!needs.includes('primary') || !isPassive(siteIfKnown(deploy.seen))) {
      const own = await rule.check(deploy);
      found.push(own);
      if ((own.refusals ?? []).length > 0) why = 'it refuses before it gets there';
    }
    if (why !== undefined && rule.gives !== undefined) lacking.set(rule.gives, why);
  }
  return allOf([...found, { unchecked: [...skipped].map(([why, some]) => uncheckedSentence(some, why)) }]);
}

/** Applies the rules that need nothing, and names the others. @param why Docker is not asked */
export async function walkWithoutDocker(
  rules: readonly Rule[],
  cluster: HookCluster,
  why: string,
): Promise<AllFindings> {
  const due = concerning(rules, cluster);
  const found = await Promise.all(due.filter(needsNothing).map(async ({ check }) => check({ cluster })));
  const skipped = due.filter((rule) => !needsNothing(rule));
  return allOf([
    ...found,
    skipped.length === 0 ? {} : { unchecked: [uncheckedSentence(skipped, why)], lacksRule: true },
  ]);
}

function needsNothing(rule: Rule): rule is RuleOfDeclaration {
  return rule.needs.length === 0;
}

export function uncheckedSentence(rules: readonly Rule[], why: string): string {
  return `Whether the deploy accepts ${list(rules.map(({ about }) => about))}: ${why}.`;
}

/** Lists are joined. Of another field, the last rule's counts. */
export function allOf(found: readonly RuleFindings[]): AllFindings {
  return {
    ...found.reduce((all, one) => ({ ...all, ...one }), {}),
    ...merged(...found),
    warnings: found.flatMap(({ warnings = [] }) => warnings),
    remarks: found.flatMap(({ remarks = [] }) => remarks),
    restarts: found.flatMap(({ restarts = [] }) => restarts),
  };
}
