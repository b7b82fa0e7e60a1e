import type { FollowFacts } from '../../../../scripts/access/follow-facts.js';
import type { ClusterView, NodeView } from '../../../../scripts/access/view.js';
import { healthyView, state } from '../fakes.js';

/** A standby cluster of two servers, which is healthy but for `facts`, by server. */
export function followingView(...facts: Partial<FollowFacts>[]): ClusterView {
  const healthy = healthyView(2);
  const nodes = healthy.nodes.map((node, index): NodeView => {
    const follow = { source: 'east', archive: 'east-1', delay: 0, replayed: '0/1', lag: 0, ...facts[index] };
    return {
      ...node,
      raft: { available: false, problem: 'pgraft is not running in this server' },
      entryPoint: { asked: true, state: state({ phase: 'running', site: 'following', follow }) },
    };
  });
  return { ...healthy, nodes, members: [] };
}
