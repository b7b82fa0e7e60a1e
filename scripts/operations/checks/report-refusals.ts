/** The rule for a deploy that changes `reportReplicas`. Pure. */
import { reportReplicasAmong, withoutReportReplicas } from '../../../cluster/report-replicas.js';
import type { NodeSpec } from '../../../cluster/topology.js';
import type { Container } from '../../access/docker.js';

/** A leader takes no vote away, so a voter would keep its own in a new container. The other way is an ordinary addition. */
export function reportRefusals(
  declared: readonly Pick<NodeSpec, 'id' | 'reportReplica'>[],
  containers: readonly Pick<Container, 'node' | 'container' | 'reportReplica'>[],
): string[] {
  const wanted = reportReplicasAmong(declared).map(({ id }) => id);
  return withoutReportReplicas(containers)
    .filter(({ node }) => wanted.includes(node))
    .map(
      ({ node, container }) =>
        `reportReplicas has ${node}, but ${container} exists as a voter, and cannot become a report replica; ` +
        'name a new server, or remove this one in one deploy and add it as a report replica in the next',
    );
}
