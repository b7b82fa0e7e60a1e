/** What to tell about a machine of `hosts` that cannot be asked, and about commands on one that can. Pure. */
import { machineName, sshTarget, type Machine } from '../../cluster/hosts.js';
import { maximumNodes } from '../../cluster/topology.js';
import { dockerAt } from '../access/docker-errors.js';
import { leaderOf, type ClusterView, type NodeView } from '../access/view.js';

/** How a docker command about server `id`, or about the companions on its machine, begins. */
export function dockerFor({ machines }: { readonly machines?: readonly Machine[] | undefined }, id?: number): string {
  return dockerAt(machines?.find((machine) => machine.id === id));
}

/** The line that gives `machine` up, and what follows it. */
export function lostAdvice({ id, ssh, address }: Machine, machines: readonly Machine[]): string {
  const isImplied = sshTarget(ssh)?.host === address;
  const line = `${id}: { ssh: '${ssh}', ${isImplied ? '' : `address: '${address}', `}state: 'lost' }`;
  const free = Array.from({ length: maximumNodes }, (_, index) => index + 1).find(
    (one) => !machines.some((machine) => machine.id === one),
  );
  const replacement = free === undefined ? '' : `, add a new machine as ${free},`;
  return `if it is gone for good, write ${line} in hosts${replacement} and deploy`;
}

/** Whether the servers that answer are in touch with server `id`. */
export function isHeard(view: ClusterView, id: number): boolean {
  if (leaderOf(view) === undefined) return view.nodes.some(({ raft }) => raft.available && raft.leaderId === id);
  return view.members.some(
    (member) => member.id === id && member.state !== 'unreachable' && member.lastHeartbeatMs !== undefined,
  );
}

/** The leader according to its followers, if its machine cannot be asked. */
export function unaskedLeader(view: ClusterView): NodeView | undefined {
  if (leaderOf(view) !== undefined) return undefined;
  return view.nodes.find(({ id, unreachable }) => unreachable === true && isHeard(view, id));
}

/** The problem of a server whose machine cannot be asked. @param since see sincePhrase() */
export function unreachableProblem(view: ClusterView, { id, postgres }: NodeView, since: string): string {
  const { machines = [] } = view;
  const machine = machines.find((one) => one.id === id);
  const cause = postgres.accepting ? '' : postgres.problem;
  if (machine === undefined) return `${cause}; give this command the hosts of the last deploy`;
  if (machine.state === 'lost') {
    return isHeard(view, id)
      ? `${machineName(machine)} is marked lost, but its server runs; shut the machine down, or mark it leaving instead`
      : `${cause}; the next deploy removes its server from the cluster`;
  }
  if (isHeard(view, id)) return `${cause}. The other servers still hear it, so the machine is not lost`;
  const silence = since === '' ? '' : `. The other servers have not heard it${since}`;
  return `${cause}${silence}; ${lostAdvice(machine, machines)}`;
}
