/** What the status has in place of Raft's state for a standby cluster or a demoted one. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import type { FollowFacts } from '../access/follow-facts.js';
import type { NodeState } from '../access/node-state.js';
import { primaryOf, type ClusterView, type NodeView } from '../access/view.js';
import { momentText } from './backup-lines.js';

/** Seconds beyond the delay. */
const lagLimit = statusLimit('PgraftStandbyClusterLags');

export interface StandbyView {
  readonly role: NonNullable<NodeState['site']>;
  /** These are undefined for a demoted cluster. */
  readonly source?: string;
  readonly archive?: string;
  /** Seconds. */
  readonly delay?: number;
  /** The largest of the servers that know theirs, in seconds. */
  readonly lag?: number;
}

function stateOf({ entryPoint }: NodeView): NodeState | undefined {
  return entryPoint?.asked === true ? entryPoint.state : undefined;
}

export function followFactsOf(node: NodeView): FollowFacts | undefined {
  return stateOf(node)?.follow;
}

/** Undefined for a cluster that has a primary, or should have one. */
export function standbyOf(view: ClusterView): StandbyView | undefined {
  if (primaryOf(view) !== undefined) return undefined;
  const roles = view.nodes.map((node) => stateOf(node)?.site);
  const role = (['promoting', 'following', 'demoted'] as const).find((one) => roles.includes(one));
  const facts = view.nodes.flatMap((node) => followFactsOf(node) ?? []);
  const [first] = facts;
  if (role === undefined || first === undefined) return role && { role };
  const lags = facts.flatMap(({ lag }) => lag ?? []);
  const { source, archive, delay } = first;
  return { role, source, archive, delay, ...(lags.length > 0 && { lag: Math.max(...lags) }) };
}

export function siteProblems(view: ClusterView, { role }: StandbyView): string[] {
  if (role === 'promoting' || view.promotionStage === 'accepted')
    return [`a promotion is not finished; if no promotion is running, run ${commandName('promote')}`];
  const fencer = view.nodes.map(stateOf).find((state) => state?.fenced_by !== undefined)?.fenced_by;
  if (role === 'demoted' && fencer !== undefined)
    return [`it is fenced by cluster ${fencer} (${fenceMeaning}); ${afterFence}`];
  const message = view.nodes.map(stateOf).find((state) => state?.site === 'demoted')?.message;
  return role === 'demoted' ? [`it ${message || 'is demoted'}; ${afterDemotion}`] : [];
}

/** @param ofProcess why the server does not serve, as for any cluster */
export function followerProblem(node: NodeView, ofProcess: string | undefined): string | undefined {
  const facts = followFactsOf(node);
  return facts?.replayed === undefined ? (facts?.fault ?? ofProcess ?? whyNoPosition(node)) : followProblem(facts);
}

/** Whether the server's problem is one that its replay ends. */
export function onlyLags({ problem, paused, lag = 0, delay }: FollowFacts): boolean {
  return problem === undefined && paused === undefined && lag - delay > lagLimit;
}

/** This cluster still follows, and may be deployed, so it is no problem of its own. */
export function promotionRemarks({ promotionStage }: ClusterView): string[] {
  if (promotionStage !== 'asked') return [];
  return [
    `a promotion has begun, so the source cluster has perhaps stopped accepting writes; if no promotion is running, ` +
      `${commandName('promote')} continues it and ${commandName('promote', '--undo')} takes it back`,
  ];
}

export const afterDemotion =
  `for that cluster, ${commandName('promote')} finishes the promotion and ${commandName('promote', '--undo')} takes it back. ` +
  `Once the promotion is finished, deploy the demoted cluster with standbyOf, and run ${commandName('follow')}`;

/** A definition, so that it is also true while only some of the servers are fenced. */
export const fenceMeaning = 'a fence keeps a cluster from accepting writes once another was promoted in its place';

export const afterFence =
  `to make this cluster a standby, save the commits that the promoted cluster lacks, deploy this cluster with standbyOf and protectData: false, and run ${commandName('follow')}. ` +
  `If the fence is a mistake, ${commandName('promote', '--unfence')} takes it back`;

/** For a server whose PostgreSQL runs. On a busy machine, it or the entry point may just be too slow to answer. */
function whyNoPosition({ entryPoint }: NodeView): string {
  if (entryPoint?.asked === false) return `its lag is not known: ${entryPoint.problem}`;
  if (entryPoint?.state.follow === undefined) return 'it does not follow the source';
  return 'its lag is not known: PostgreSQL has not reported its replay position';
}

function followProblem(facts: FollowFacts): string | undefined {
  const { problem, paused, lag } = facts;
  if (paused !== undefined) {
    const hold =
      `its replay is paused; if the source has raised a limit such as max_connections, the pause ends within seconds. ` +
      `If a promotion was interrupted, either continue it by ${commandName('promote', '--force')} with the same options, ` +
      `or resume the replay by ${commandName('start')}`;
    return problem === undefined ? hold : `${problem}; ${hold}`;
  }
  if (problem !== undefined) return problem;
  if (lag === undefined) return 'it has not read the archive yet';
  return onlyLags(facts) ? `it lags by ${durationText(lag)}` : undefined;
}

/** For a server that may follow well, and yet does not answer a command's SQL. */
export function whyNoLogin(problem: string): string {
  const fix = `; if the source has a new password, ${commandName('follow')} takes it`;
  return `it does not answer: ${problem}${problem.includes('password authentication failed') ? fix : ''}`;
}

export function durationText(seconds: number): string {
  return seconds === 0 ? '0s' : prettyMs(seconds * 1000);
}

/** What the verdict means. */
export function standbyMeaning({ role, source = '' }: StandbyView): string {
  return role === 'following' ? `a standby of cluster ${source}; it accepts no writes` : 'it accepts no writes';
}

export function sourceLine({ source = '', archive = '', delay = 0 }: StandbyView): string {
  return `Source: cluster ${source}, archive ${archive}${delay === 0 ? '' : `, delayed by ${durationText(delay)}`}`;
}

export function followText(node: NodeView): string {
  const { replayed, lag, commit } = followFactsOf(node) ?? {};
  const mayServe = node.postgres.accepting || node.postgres.busy === true;
  if (replayed === undefined) return mayServe ? 'LSN and lag not known' : 'serves no reads';
  const last = commit === undefined ? '' : `, last commit ${momentText(commit * 1000)}`;
  return `LSN ${replayed}, lag ${lag === undefined ? 'not known' : durationText(lag)}${last}`;
}
