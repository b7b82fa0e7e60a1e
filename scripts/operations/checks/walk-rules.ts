/** Applies rules of a deploy in their order, and names those that it cannot apply. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isPassive } from '../../access/site.js';
import { list } from '../../plan/format.js';
import type { ReviewInput } from '../../plan/situation.js';
import { merged, type Findings } from '../../preflight/findings.js';
import type { Restart } from './obstacles.js';
import type { PendingDeploy } from './pending-deploy.js';
import { onlyReading } from '../../lib/one-reading.js';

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

export interface Rule {
  readonly name: string;
  /** Completes "Whether the deploy accepts". */
  readonly about: string;
  /** @default - it concerns every declaration */
  readonly concerns?: (cluster: HookCluster) => boolean;
  /** Without any, the review from the state alone applies it too. */
  readonly needs: readonly Need[];
  /** What later rules have, unless this one refuses or is not checked. */
  readonly gives?: Need;
  /** Replaces the usual sentence while the image is not built. */
  readonly withoutImage?: string;
  /** A hook's error is the refusal alone, without "no server was changed". @default false */
  readonly isBare?: boolean;
  /** Changes nothing of the cluster, and writes no file. @throws UserError when Docker does not answer */
  readonly check: (deploy: PendingDeploy) => Promise<RuleFindings>;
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

/** @param unasked why Docker is not asked. @default - it is */
export async function walkRules(rules: readonly Rule[], deploy: PendingDeploy, unasked?: string): Promise<AllFindings> {
  const found: RuleFindings[] = [];
  const lacking = new Map<Need, string>();
  const skipped = new Map<string, Rule[]>();
  const whyNot = async ({ needs }: Rule) => {
    if (needs.length === 0) return undefined;
    const why = unasked ?? needs.map((need) => lacking.get(need)).find((one) => one !== undefined);
    return why ?? (needs.includes('image') && !(await deploy.isBuilt()) ? unbuilt : undefined);
  };
  for (const rule of rules.filter(({ concerns }) => concerns?.(deploy.cluster) ?? true)) {
    let why = await whyNot(rule);
    if (why !== undefined) found.push({ lacksRule: true });
    if (why === unbuilt && rule.withoutImage !== undefined) found.push({ unchecked: [rule.withoutImage] });
    else if (why !== undefined) skipped.set(why, [...(skipped.get(why) ?? []), rule]);
    else if (!rule.needs.includes('primary') || !isPassive(await deploy.site())) {
      const own = await onlyReading(async () => rule.check(deploy));
      found.push(own);
      if ((own.refusals ?? []).length > 0) why = 'it refuses before it gets there';
    }
    if (why !== undefined && rule.gives !== undefined) lacking.set(rule.gives, why);
  }
  return allOf([...found, { unchecked: [...skipped].map(([why, some]) => uncheckedSentence(some, why)) }]);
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
