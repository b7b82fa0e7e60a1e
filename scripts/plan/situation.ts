/** The inputs and findings of a review, and the facts it derives from the running cluster. Pure. */
import { problemOf, problemsOf, quorumOf, votersOf } from '../status/health.js';
import { findNode, primaryOf, type ClusterView } from '../status/view.js';
import type { ClusterChanges } from './changes.js';
import { releaseSetting } from './causes.js';

/** `absent`: Docker answers, and nothing there belongs to the cluster. */
export type Situation =
  | { readonly kind: 'live'; readonly view: ClusterView }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unknown'; readonly problem: string; readonly withoutDocker: boolean };

/** Another cluster of the same checkout. */
export interface OtherCluster {
  readonly prefix: string;
  readonly servers: readonly string[];
  readonly volumes: readonly string[];
}

/** Everything that a review starts from. */
export interface ReviewInput {
  readonly prefix: string;
  /** The first deploy started but has not formed the cluster. */
  readonly firstUnfinished: boolean;
  /** A deploy may remove the volumes of a majority. */
  readonly shrinkBelowMajority: boolean;
  readonly changes: ClusterChanges;
  readonly situation: Situation;
  readonly others: readonly OtherCluster[];
  /** Ports and names already in use, which make a deploy refuse to create anything; one sentence each. */
  readonly obstacles: readonly string[];
  /** Other notes, such as that a deploy is in progress. */
  readonly remarks: readonly string[];
}

/** A warning or blocker to show before a plan is applied. */
export interface Finding {
  /** One or more sentences. */
  readonly text: string;
  /** A sentence on how the deploy fails because of this finding, if it does. */
  readonly ending?: string | undefined;
}

export const finding = (text: string, ending?: string): Finding => ({ text, ending });
/** A finding that makes the deploy stop before it changes a server. */
export const refused = (text: string): Finding =>
  finding(text, 'As things stand, the deploy refuses it, and the servers stay as they are.');

/** A finding that makes the deploy wait for something that needs an operator. */
export const stopsAt = (text: string): Finding =>
  finding(text, 'As things stand, the deploy cannot finish, and the existing servers stay as they are.');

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
}

export function factsOf({ changes, situation, firstUnfinished }: ReviewInput): Facts {
  const first = changes.deployed.length === 0 || firstUnfinished;
  const nothing = { up: undefined, primary: undefined, problems: [], unhealthy: [], stopped: false };
  if (first) return { first, voters: [], ...nothing };
  if (situation.kind !== 'live') {
    // An absent cluster is known to have no voter up.
    const up = situation.kind === 'absent' ? 0 : undefined;
    return { first, voters: changes.deployed, ...nothing, up };
  }
  const { view } = situation;
  const primary = primaryOf(view);
  return {
    first,
    voters: votersOf(view),
    up: quorumOf(view).up,
    primary: primary === undefined ? undefined : { id: primary.id, container: primary.container },
    problems: problemsOf(view),
    unhealthy: view.nodes.map(({ id }) => id).filter((id) => problemOf(view, id) !== undefined),
    stopped: !view.nodes.some(({ docker }) => ['running', 'paused', 'restarting'].includes(docker.status)),
  };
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
