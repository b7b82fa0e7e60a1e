/** Decides whether a server's destroy hook has work to do while the rest of the cluster keeps running. Pure. */
import { firstPort, portOf } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { InputOf } from '../../../cluster/hooks.js';
import { isOutOfReach } from '../../../cluster/roll-order.js';
import { variablesIn } from '../../../cluster/settings/traces.js';
import type { Container } from '../../access/docker.js';
import { primaryOf, type ClusterView, type NodeView } from '../../access/view.js';

/** What is known when a server's hook runs. */
export interface Situation {
  /** The server is a member of the Raft group, or its membership is unknown. */
  readonly member: boolean;
  /** The deployed container, identified by its id, still exists. */
  readonly containerExists: boolean;
}

/** Why the server needs no removal from the Raft group; undefined when it is a member. */
export function whyLeavingIsDone(
  { present, node, container }: InputOf<'leave'>,
  { member }: Omit<Situation, 'containerExists'>,
): string | undefined {
  if (present === 'no') return `no server had the id ${node}`;
  return member ? undefined : `${container} is no member of the Raft group`;
}

/** Why the container can be replaced immediately; undefined when it exists and belongs to a member. */
export function whyRollingIsDone(
  { containerId, node, container }: InputOf<'roll'>,
  { member, containerExists }: Situation,
): string | undefined {
  if (containerId === '') return `no server had the id ${node}`;
  if (!containerExists) return `${container} is gone already and is recreated`;
  return member ? undefined : `${container} is no member of the Raft group`;
}

/**
 * Whether the first deploy has stopped before a majority had its data. Only Join can complete such a group, and it comes
 * after the roll, so a roll must not wait for that group to be healthy. A token alone does not show this: a major upgrade
 * and a promotion hand out tokens too.
 */
export function isHalfFormed(view: ClusterView | undefined): boolean {
  const waits = ({ entryPoint }: NodeView) =>
    entryPoint?.asked === true && entryPoint.state.formation === 'token' && entryPoint.state.data === 'none';
  return view !== undefined && primaryOf(view) === undefined && view.nodes.some(waits);
}

/** `declared` with the port on which the server listens. Roll refuses another raftPort only if it knows that. */
export function deployedRaftAddress(declared: string, { environment = [] }: Pick<Container, 'environment'>): string {
  const port = portOf(variablesIn(environment).get('PGRAFT_LISTEN_ADDRESS') ?? '');
  return port === undefined ? declared : declared.replace(/\d+$/, String(port));
}

/** Why the others could not reach this member at its newly declared Raft address; undefined when they can. */
export function whyUnreachable(
  { container, node, raftAddress }: InputOf<'roll'>,
  { nodes }: Pick<HookCluster, 'nodes'>,
): string | undefined {
  const declared = nodes.find(({ id }) => id === node);
  if (declared === undefined || !isOutOfReach(raftAddress, declared.raftAddress)) return undefined;
  return (
    `${container} is a member of the Raft group at ${raftAddress}, and would come back at ${declared.raftAddress}, where no other server ` +
    `looks for it; nothing was replaced: set raftPort back to ${firstPort(Number(portOf(raftAddress)), node)}. ` +
    'If that port is itself a mistake, made while no server had a container, remove the containers and deploy: the data stays'
  );
}

/**
 * Whether `id` is a member of the Raft group; true when in doubt, false before the group has formed.
 *
 * @param view undefined when nothing of the cluster is left in Docker
 * @param formed as recorded on this machine; undefined without a record
 */
export function isMember(view: ClusterView | undefined, id: number, formed: boolean | undefined): boolean {
  if (view === undefined) return false;
  if (view.members.length > 0) return view.members.some((member) => member.id === id);
  return !view.nodes.every((node) => neverFormed(node, formed));
}

/** The server has not consumed its formation token: it says so, or it is down and no group was ever formed. */
function neverFormed({ entryPoint, docker, unreachable }: NodeView, formed: boolean | undefined): boolean {
  if (unreachable === true) return false;
  if (entryPoint?.asked === true) return entryPoint.state.formation !== 'consumed';
  const running = ['running', 'paused', 'restarting'].includes(docker.status);
  return !running && (formed === false || (formed === undefined && docker.status === 'created'));
}
