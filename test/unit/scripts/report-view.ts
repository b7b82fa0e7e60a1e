import type { ClusterView, NodeView } from '../../../scripts/access/view.js';
import { healthyView } from './fakes.js';

/** Healthy servers 1 to `count`, of which the first leads and the last is a report replica. */
export function viewWithReportReplica(count: number): ClusterView {
  const view = healthyView(count);
  const nodes = view.nodes.map((node): NodeView => {
    if (node.id === count) return { ...node, reportReplica: true };
    if (!node.postgres.accepting) return node;
    const streams = node.postgres.streams.map((stream) =>
      stream.name === `replica${count - 1}` ? { ...stream, syncState: 'async' } : stream,
    );
    return { ...node, postgres: { ...node.postgres, streams } };
  });
  return { ...view, nodes, members: view.members.map((member) => ({ ...member, voter: member.id !== count })) };
}
