/** Decides the bootstrap's work from the state of every server. When in doubt, it stops. Pure. */
import { commandName } from '../../../base/commands.mjs';
import type { Machine } from '../../../cluster/hosts.js';
import { withoutReportReplicas } from '../../../cluster/report-replicas.js';
import type { NodeState } from '../../access/node-state.js';
import { dockerFor } from '../../status/machine-advice.js';

export interface AnsweredNode {
  readonly id: number;
  readonly container: string;
  readonly state: NodeState;
  /** It is added to the formed group. @default - it is one of those that form it */
  readonly reportReplica?: true | undefined;
}

/** What this machine knows in addition to the servers' states. */
export interface Knowledge {
  /** This machine remembers that the group has formed. */
  readonly formed: boolean;
  /** For advice. @default - the cluster runs on the local engine */
  readonly machines?: readonly Machine[] | undefined;
}

export type BootstrapPlan =
  /** Nothing may be done: `reason` has the cause and the fix. */
  | { readonly kind: 'stop'; readonly reason: string }
  /** The group has formed: add new servers and wait for health. Empty servers clone once they have the secrets. */
  | {
      readonly kind: 'verify';
      /** Servers that get the secrets, without a formation token: they are new or lost their volumes. */
      readonly configure: readonly number[];
      /** At least one server has no data and must clone. */
      readonly copies: boolean;
    }
  | {
      readonly kind: 'form';
      /** Servers that get the secrets and the formation token. */
      readonly configure: readonly number[];
      /** Whether the first node must create the initial data. */
      readonly initialize: boolean;
      /** Servers that must clone the first node. */
      readonly clone: readonly number[];
    };

/** `nodes` must contain every declared server. An interrupted bootstrap is resumed. */
export function planBootstrap(nodes: readonly AnsweredNode[], knowledge: Knowledge): BootstrapPlan {
  const refusing = nodes.filter(({ state }) => state.phase === 'refused');
  if (refusing.length > 0) return stop(refusing.map((node) => refusal(node, knowledge)).join('; '));
  const mismatch = differentSystems(nodes);
  if (mismatch !== undefined) return stop(mismatch);
  const formed = knowledge.formed || nodes.some(({ state }) => state.formation === 'consumed');
  return formed ? planFormed(nodes) : planUnformed(nodes);
}

function planFormed(nodes: readonly AnsweredNode[]): BootstrapPlan {
  const empty = nodes.filter(({ state }) => state.data === 'none');
  if (empty.length === nodes.length) {
    return stop(
      'the cluster existed, and now no server has any data: all volumes were lost. No empty database is created in their place; ' +
        `restore the volumes from a backup and deploy again, or give the data up: ${commandName('destroy')}, then ${commandName('start', '--begin-empty')}`,
    );
  }
  // an empty server with a formation token was interrupted during the bootstrap, before its clone finished
  const outside = empty.filter(({ state }) => state.formation !== 'token');
  const begun = empty.filter(({ state }) => state.formation === 'token');
  if (begun.length === 0) {
    const unconfigured = outside.filter(({ state }) => state.configured === 'no');
    return { kind: 'verify', configure: ids(unconfigured), copies: outside.length > 0 };
  }
  const unasked = begun.filter(({ state }) => state.phase !== 'cloning');
  return { kind: 'form', configure: [], initialize: false, clone: ids(unasked) };
}

function planUnformed(nodes: readonly AnsweredNode[]): BootstrapPlan {
  // the token is sent before any data is created, so data without a token does not come from our bootstrap
  const orphans = nodes.filter(({ state }) => state.data === 'present' && state.formation === 'none');
  if (orphans.length > 0) {
    return stop(
      `${list(orphans)} has data of a cluster that is not known here and whose Raft state is lost; that data is not ` +
        `overwritten: save the data and run ${commandName('destroy')}, or bring back the volume that belongs to it`,
    );
  }
  const [first, ...others] = nodes;
  if (first === undefined) return stop('no servers are declared; set nodes to 1 or more');
  if (first.reportReplica === true)
    return stop(`${first.container} creates the first data, so it must vote; take ${first.id} out of reportReplicas`);
  const copies = others.filter(({ state }) => state.data === 'present');
  if (first.state.data === 'none' && copies.length > 0) {
    return stop(
      `${list(copies)} has data and ${first.container}, from which it was copied, has none, while the group never formed: ` +
        `the volume of ${first.container} was lost during the first start; no write was ever accepted, so run ` +
        `${commandName('destroy')}, then ${commandName('start')}`,
    );
  }
  const empty = withoutReportReplicas(others).filter(({ state }) => state.data === 'none' && state.phase !== 'cloning');
  return {
    kind: 'form',
    configure: ids(withoutReportReplicas(nodes)),
    initialize: first.state.data === 'none' && first.state.phase !== 'initializing',
    clone: ids(empty),
  };
}

function refusal({ id, container, state }: AnsweredNode, knowledge: Knowledge): string {
  return `${container} refuses to start: ${state.message}; see ${dockerFor(knowledge, id)} logs ${container}`;
}

function differentSystems(nodes: readonly AnsweredNode[]): string | undefined {
  const known = nodes.filter(({ state }) => state.system_identifier !== '');
  if (new Set(known.map(({ state }) => state.system_identifier)).size <= 1) return undefined;
  const systems = known.map(({ container, state }) => `${container} of system ${state.system_identifier}`).join(', ');
  return `the servers have data of different clusters (${systems}); bring back the volumes that belong together`;
}

const stop = (reason: string): BootstrapPlan => ({ kind: 'stop', reason });
const ids = (nodes: readonly AnsweredNode[]) => nodes.map(({ id }) => id);
const list = (nodes: readonly AnsweredNode[]) => nodes.map(({ container }) => container).join(', ');
