/** The report replicas in a review, where they count towards no majority. Pure. */
import type { ClusterChanges, NodeChange } from './changes.js';
import { containers } from './format.js';
import type { Facts } from './situation.js';

type Voting = Pick<Facts, 'voters'>;

/** Whether it is a report replica until it is removed, or after the deploy. A voter keeps its vote, whatever is declared. */
export function isForReports({ id, reportReplica }: NodeChange, { voters }: Voting): boolean {
  return reportReplica === true && !voters.includes(id);
}

/** Whether its container so far is that of a report replica, which the deploy makes a voter. */
export function getsVote({ causes }: NodeChange): boolean {
  return causes.some(({ setting, from }) => setting === 'reportReplicas' && from === 'yes');
}

/** Ids of the voters after the deploy. */
export function declaredVoters({ declared, nodes }: ClusterChanges, facts: Voting): number[] {
  return declared.filter((id) => !nodes.some((node) => node.id === id && isForReports(node, facts)));
}

/** Ids of the servers that were deployed as voters, for a cluster that cannot be asked. */
export function deployedVoters({ deployed, nodes }: Pick<ClusterChanges, 'deployed' | 'nodes'>): number[] {
  const wasReplica = (node: NodeChange) =>
    node.causes.some(({ setting }) => setting === 'reportReplicas') ? getsVote(node) : node.reportReplica === true;
  return deployed.filter((id) => !nodes.some((node) => node.id === id && wasReplica(node)));
}

/** Undefined if the cluster has none after the deploy. */
export function reportReplicasSentence({ nodes }: ClusterChanges, facts: Voting): string | undefined {
  const staying = nodes.filter((node) => node.action !== 'removed' && isForReports(node, facts));
  if (staying.length === 0) return undefined;
  return `${containers(staying)}. A report replica neither votes nor confirms, so no majority counts it.`;
}

/** For the verdict. */
export function reportReplicaClauses({ nodes }: ClusterChanges, facts: Voting): string[] {
  const replicas = nodes.filter((node) => isForReports(node, facts));
  const named = (verb: string, action: NodeChange['action']) =>
    replicas.filter((node) => node.action === action).map(({ container }) => `${verb} the report replica ${container}`);
  const voting = nodes.filter((node) => getsVote(node) && !facts.voters.includes(node.id));
  return [
    ...named('removes', 'removed'),
    ...named('adds', 'added'),
    ...voting.map(({ container }) => `makes ${container} a voter`),
  ];
}
