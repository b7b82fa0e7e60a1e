/** What to tell about a machine of `hosts` that cannot be asked, and about commands on one that can. Pure. */
import { commandName } from '../../base/commands.mjs';
import { isLost, machineName, optionalFields, sshTarget, withoutLost, type Machine } from '../../cluster/hosts.js';
import { majority } from '../../cluster/quorum.js';
import { possibleIds } from '../../cluster/topology.js';
import { dockerAt } from '../access/docker-errors.js';
import { leaderOf, whyBusy, type ClusterView, type NodeView } from '../access/view.js';

/** How a docker command about server `id`, or about the companions on its machine, begins. */
export function dockerFor({ machines }: { readonly machines?: readonly Machine[] | undefined }, id?: number): string {
  return dockerAt(machines?.find((machine) => machine.id === id));
}

/**
 * How to give up machines `ids`. It ends with what is to be pasted: JSON suits the prop, cdktf.json and the variable.
 *
 * @param members @default - every machine has a voter
 */
export function lostAdvice(
  machines: readonly Machine[],
  ids: readonly number[],
  members: ClusterView['members'] = [],
): string {
  const marked = machines.map((one): Machine => (ids.includes(one.id) ? { ...one, state: 'lost' } : one));
  const hosts = JSON.stringify(Object.fromEntries(marked.map((one) => [one.id, asWritten(one)])));
  const countIn = (all: readonly Machine[]) => withoutLost(all).length;
  const gone = `if ${ids.length === 1 ? `machine ${ids.join()} is` : `machines ${ids.join(', ')} are`} gone for good`;
  if (countIn(marked) === 0)
    return `${gone}, restore a backup with these hosts and new machines under other ids: ${hosts}`;
  // a command does not run a user's stack, and knows only its last deploy
  const votes = ({ id }: Machine) => !members.some((member) => member.id === id && !member.voter);
  if (countIn(marked.filter(votes)) < majority(countIn(machines.filter(votes))))
    return `${gone}, run the following command, and then deploy with the same hosts: PGRAFT_HOSTS='${hosts}' ${commandName('recover')}`;
  const free = possibleIds.filter((id) => !machines.some((one) => one.id === id)).slice(0, ids.length);
  const added = free.length === 1 ? 'a new machine' : 'new machines';
  return `${gone}, deploy with these hosts${free.length === 0 ? '' : ` and ${added} as ${free.join(', ')}`}: ${hosts}`;
}

/** The shortest form of a machine in `hosts`. */
function asWritten({ ssh, address, ...rest }: Machine) {
  const more = { ...(sshTarget(ssh)?.host !== address && { address }), ...optionalFields(rest) };
  return Object.keys(more).length === 0 ? ssh : { ssh, ...more };
}

/** The problem of a machine that is marked lost, while the other servers hear it. */
export function stillRunning(machine: Machine): string {
  return `${machineName(machine)} is marked lost, but its server runs; shut the machine down, or give it state: 'leaving' in hosts instead`;
}

export function isMarkedLost({ machines = [] }: ClusterView, id: number): boolean {
  return machines.some((machine) => machine.id === id && isLost(machine));
}

/** Whether the servers that answer are in touch with server `id`. */
export function isHeard(view: ClusterView, id: number): boolean {
  if (leaderOf(view) === undefined) return view.nodes.some(({ raft }) => raft.available && raft.leaderId === id);
  return view.members.some(
    (member) => member.id === id && member.state !== 'unreachable' && member.lastHeartbeatMs !== undefined,
  );
}

/** The leader according to its followers, if its machine cannot be asked or it is too busy to tell. */
export function unaskedLeader(view: ClusterView): NodeView | undefined {
  if (leaderOf(view) !== undefined) return undefined;
  return view.nodes.find(
    (node) => (node.unreachable === true || whyBusy(node) !== undefined) && isHeard(view, node.id),
  );
}

/** The problem of a server whose machine cannot be asked. @param since see sincePhrase() */
export function unreachableProblem(view: ClusterView, { id, postgres }: NodeView, since: string): string {
  const { machines = [] } = view;
  const machine = machines.find((one) => one.id === id);
  const cause = postgres.accepting ? '' : postgres.problem;
  if (machine === undefined) return `${cause}; give this command the hosts of the last deploy`;
  if (isLost(machine)) {
    return isHeard(view, id) ? stillRunning(machine) : `${cause}; the next deploy removes its server from the cluster`;
  }
  if (isHeard(view, id)) return `${cause}. The other servers still hear it, so the machine is not lost`;
  return since === '' ? cause : `${cause}. The other servers have not heard it${since}`;
}

/** Why the servers of `lost` machines cannot be removed: that takes a majority. Undefined if the others are one. */
export function whyLostForGood(voters: readonly number[], lost: readonly number[]): string | undefined {
  const gone = voters.filter((id) => lost.includes(id));
  if (gone.length === 0 || voters.length - gone.length >= majority(voters.length)) return undefined;
  const fix =
    gone.length === voters.length
      ? 'restore a backup with restoreFrom'
      : `run ${commandName('recover')} first, with the same hosts, and then deploy`;
  return `${gone.length} of ${voters.length} voters are on machines that are marked lost (${gone.join(', ')}), so no majority is left to remove them; ${fix}`;
}
