/** The inputs and findings of a review, and the facts it derives from the running cluster. Pure. */
import type { DeployedCluster } from '../state/terraform-state.js';
import type { Machine } from '../../cluster/hosts.js';
import { toleratedFailures } from '../../cluster/quorum.js';
import type { RestoreRequest } from '../../cluster/settings/restore.js';
import type { StandbySettings } from '../../cluster/settings/standby.js';
import { ownProblemsOf, problemOf, quorumOf, votersOf } from '../status/health.js';
import { lowersAfterRoll } from '../migrations/untimed-pause.js';
import { findNode, primaryOf, type ClusterView } from '../access/view.js';
import type { UnloggedRelations } from '../access/unlogged-relations.js';
import type { Comparison } from '../verify/comparison.js';
import type { CatalogReview } from './catalog.js';
import type { ClusterChanges, NodeChange } from './changes.js';
import type { PlannedCluster } from './clusters.js';
import type { MarkerVerdict } from './marker.js';
import type { PlannedUpgrade } from './upgrade.js';
import { deployedVoters } from './report-replicas.js';
import { releaseSetting } from './causes.js';

/** `absent`: Docker answers, and nothing there belongs to the cluster. */
export type Situation =
  | {
      readonly kind: 'live';
      readonly view: ClusterView;
      /** @default - a deploy does not compare the servers before it stops one */
      readonly comparison?: Comparison | undefined;
      /** Not in `view`, because no deploy waits for the backups. @default - none is known */
      readonly backupFailure?: string | undefined;
    }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unknown'; readonly problem: string; readonly withoutDocker: boolean };

/** A requested restore acts only if no volume has data. */
export type PlannedRestore =
  | {
      readonly acts: true;
      readonly request: RestoreRequest;
      readonly source: string;
      readonly warning?: string | undefined;
    }
  | { readonly acts: false };

export interface Retention {
  readonly days: number;
  /** Otherwise it is this cluster's own, or the default. */
  readonly isKnown: boolean;
}

/** Everything that a review starts from. */
export interface ReviewInput {
  readonly prefix: string;
  /** This checkout has begun a first deploy, and has not seen its end. Another may have finished it. */
  readonly firstUnfinished: boolean;
  /** A deploy may remove the volumes of a majority. */
  readonly shrinkBelowMajority: boolean;
  readonly changes: ClusterChanges;
  readonly situation: Situation;
  /** As declared, in all states. @default - the cluster has no `hosts` */
  readonly machines?: readonly Machine[] | undefined;
  /** It is declared with `hosts` and without backups. @default false */
  readonly lacksBackups?: boolean;
  /** The declared servers that `preferredPrimary` names. @default - it is not set */
  readonly preferred?: readonly number[] | undefined;
  /** As declared. @default - it is not set */
  readonly standbyOf?: StandbySettings | undefined;
  /** For how many days the source of `standbyOf` keeps its backups. @default - there is no `standbyOf` */
  readonly retention?: Retention | undefined;
  /** No machine was asked, on purpose. @default false */
  readonly stateOnly?: boolean;
  /** Why Terraform has trusted its state. @default - it has refreshed it, or the situation tells why not */
  readonly unrefreshed?: string | undefined;
  readonly others: readonly DeployedCluster[];
  /** Ports and names already in use, which make a deploy refuse to create anything; one sentence each. */
  readonly obstacles: readonly string[];
  /** What the hooks would refuse the declared cluster for, in their own words. @default - nothing */
  readonly refusals?: readonly string[];
  /** What the hooks would warn of, in sentences. @default - nothing */
  readonly warnings?: readonly string[] | undefined;
  /** Says that the cluster is newer than the program that has made the plan. @default - it is not */
  readonly newer?: string | undefined;
  /** A refusal comes before the poolers are replaced. @default false */
  readonly keepsPoolers?: boolean;
  /** What could make the deploy fail and was not checked; one sentence each. @default - everything was checked */
  readonly unchecked?: readonly string[];
  /** Among `unchecked` is a rule of the hooks that was not applied, or got no answer. @default false */
  readonly lacksRule?: boolean;
  /** The volumes that Docker refuses to delete. @default - not known, so the state is believed */
  readonly held?: readonly string[] | undefined;
  /** The plan deletes the cluster although the code declares it, as `terraform plan -destroy` does. @default false */
  readonly destroys?: boolean;
  /** @default - none is requested, or that was not checked */
  readonly restore?: PlannedRestore;
  /** Null if the deploy upgrades no data. @default - the servers were not asked */
  readonly upgrade?: PlannedUpgrade | null | undefined;
  /** Those of the primary. @default - the deploy does not stop the primary, or there is none to ask */
  readonly unlogged?: UnloggedRelations;
  /** @default - the servers were not compared with a marker */
  readonly marked?: MarkerVerdict;
  /** @default - no role and no database is declared, or was */
  readonly catalog?: CatalogReview | undefined;
  readonly mishap?: PlannedCluster['mishap'];
  readonly upstream?: PlannedCluster['upstream'];
  /** The prefixes of the other clusters that the same plan creates, and of those that it removes. */
  readonly created?: readonly string[];
  readonly removed?: readonly string[];
  /** Other notes, such as that a deploy is in progress. */
  readonly remarks: readonly string[];
}

/**
 * How the deploy ends:
 * - `refused`: with an error, before it changes a server
 * - `fails`: with an error, possibly halfway
 * - `unknown`: something that decides it could not be checked
 */
export type Outcome = 'succeeds' | 'refused' | 'fails' | 'unknown';

/** A warning or blocker to show before a plan is applied. */
export interface Finding {
  /** One or more sentences. */
  readonly text: string;
  /** A sentence on how the deploy fails because of this finding, if it does. */
  readonly ending?: string | undefined;
  readonly outcome: Outcome;
}

export const finding = (text: string, ending?: string): Finding => ({
  text,
  ending,
  outcome: ending === undefined ? 'succeeds' : 'fails',
});
/** A finding that makes the deploy stop before it changes a server. */
export const refused = (text: string): Finding => ({
  text,
  ending: 'As things stand, the deploy refuses it, and the servers stay as they are.',
  outcome: 'refused',
});

/** A finding that makes the deploy wait for something that needs an operator. */
export const stopsAt = (text: string): Finding =>
  finding(text, 'As things stand, the deploy cannot finish, and the existing servers stay as they are.');

/** A finding that may make the deploy fail. */
export const doubt = (text: string): Finding => ({ text, outcome: 'unknown' });

/** The cluster before the deploy, as far as it is known. */
export interface Facts {
  /** No cluster exists yet; the deploy creates it. */
  readonly first: boolean;
  /** Ids of the voters as reported by Raft, or else of the deployed servers. */
  readonly voters: readonly number[];
  /** How many voters answer; undefined if the cluster was not read. */
  readonly up: number | undefined;
  /** The server that accepts writes; undefined if none does or the cluster was not read. */
  readonly primary: { readonly id: number; readonly container: string } | undefined;
  /** Health problems; empty if the cluster is healthy or was not read. */
  readonly problems: readonly string[];
  /** Ids of the servers that have a problem. */
  readonly unhealthy: readonly number[];
  /** No server's container is running. */
  readonly stopped: boolean;
  /** The servers are too old to take a lowered limit in the roll. @default false */
  readonly lowersAfterRoll?: true;
}

export function factsOf({
  changes,
  situation,
  firstUnfinished,
  restore,
  marked,
}: Pick<ReviewInput, 'changes' | 'situation' | 'firstUnfinished' | 'restore' | 'marked'>): Facts {
  const isResumed = firstUnfinished && !hasFormed(changes, situation);
  const first = changes.deployed.length === 0 || isResumed || restore?.acts === true || marked?.kind === 'empty';
  const nothing = { up: undefined, primary: undefined, problems: [], unhealthy: [], stopped: false };
  if (first) return { first, voters: [], ...nothing };
  if (situation.kind !== 'live') {
    // An absent cluster is known to have no voter up.
    const up = situation.kind === 'absent' ? 0 : undefined;
    return { first, voters: deployedVoters(changes), ...nothing, up };
  }
  const { view } = situation;
  const primary = primaryOf(view);
  return {
    first,
    voters: votersOf(view),
    up: quorumOf(view).up,
    primary: primary === undefined ? undefined : { id: primary.id, container: primary.container },
    problems: ownProblemsOf(view),
    unhealthy: view.nodes.map(({ id }) => id).filter((id) => problemOf(view, id) !== undefined),
    ...(lowersAfterRoll(view) && { lowersAfterRoll: true }),
    stopped: !view.nodes.some(({ docker }) =>
      ['running', 'paused', 'restarting', 'unreachable'].includes(docker.status),
    ),
  };
}

/** Whether so many voters have lost their volumes that the others cannot go on. */
export function isMajorityGone({ nodes }: ClusterChanges, { voters }: Facts): boolean {
  return (
    nodes.filter(({ id, data }) => data === 'lost' && voters.includes(id)).length > toleratedFailures(voters.length)
  );
}

/** The state and the servers know better than a checkout's record. */
function hasFormed({ marker, hasJoined }: ClusterChanges, situation: Situation): boolean {
  if (marker !== undefined || hasJoined) return true;
  return situation.kind === 'live' && situation.view.members.length > 0;
}

/** Fills in the PostgreSQL release that each server runs, which the plan lacks unless it was pinned. */
export function withReleases(changes: ClusterChanges, situation: Situation): ClusterChanges {
  if (situation.kind !== 'live') return changes;
  const { view } = situation;
  const nodes = changes.nodes.map((node) => {
    const postgres = findNode(view, node.id)?.postgres;
    const from = postgres?.accepting === true ? postgres.release : undefined;
    const causes = node.causes.map((cause) =>
      cause.setting === releaseSetting && cause.from === undefined && cause.to !== from ? { ...cause, from } : cause,
    );
    return { ...node, causes };
  });
  return { ...changes, nodes };
}

/**
 * A failed deploy may have taken the Protect hook out of the state, while the volumes are still held.
 *
 * @param held undefined if the engines were not asked. A change that nothing shows is then not claimed
 */
export function withHolders(changes: ClusterChanges, held: readonly string[] | undefined): ClusterChanges {
  const { before, after, isForgotten = false } = changes.protection;
  const wasProtected = held === undefined ? isForgotten && after : held.length > 0;
  return { ...changes, protection: { before: before || wasProtected, after } };
}

/** Adds the servers that keep their containers and are restarted for a setting, which Terraform's plan does not show. */
export function withRestarts(
  changes: ClusterChanges,
  restarts: readonly { readonly container: string; readonly settings: readonly string[] }[],
): ClusterChanges {
  const nodes = changes.nodes.map((node): NodeChange => {
    const restart = restarts.find(({ container }) => container === node.container);
    if (restart === undefined || (node.action !== 'none' && node.action !== 'updated')) return node;
    const causes = restart.settings.map((name) => ({ setting: `postgresSettings.${name}` }));
    const known = causes.map((cause) => changes.reloads.find(({ setting }) => setting === cause.setting) ?? cause);
    return { ...node, action: 'restarted', causes: [...node.causes, ...known] };
  });
  return { ...changes, nodes };
}
