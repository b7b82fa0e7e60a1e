/** The documented output lines of `pgraft_cluster --init`, and when each may be printed. Pure. */
import type { ClusterTopology } from '../../../cluster/topology.js';
import { bootstrapTitles, trialTitle } from '../shared/step-titles.js';
import { terraformLine } from './deploy-lines.js';

export interface InitLine {
  readonly id: 'begin' | 'network' | 'image' | 'primary' | `replica${number}` | 'election' | 'end';
  /** As documented, without the check mark. */
  readonly text: string;
}

/** The lines for a cluster of any size, in the documented order. */
export function initLines({ nodes }: ClusterTopology): InitLine[] {
  const [first, ...others] = nodes;
  const replicas = others.length === 1 ? '1 replica' : `${others.length} replicas`;
  return [
    { id: 'begin', text: `Initializing 1 primary + ${replicas} with pgraft Raft cluster...` },
    { id: 'network', text: 'Creating Docker network...' },
    { id: 'image', text: 'Building Docker image...' },
    { id: 'primary', text: `Starting primary node (${first?.container ?? ''})...` },
    ...others.map(({ container }, index) => ({
      id: `replica${index + 1}` as const,
      text: `Configuring replica ${container}...`,
    })),
    { id: 'election', text: 'Waiting for Raft leader election...' },
    { id: 'end', text: 'Cluster initialized successfully!' },
  ];
}

/**
 * The lines whose steps are complete, judging by one line of deploy output.
 *
 * A later step implies the earlier ones, which print nothing when an interrupted start is resumed. Only the image and
 * the network can finish in either order.
 */
export function provenBy(printed: string, { nodes }: ClusterTopology): InitLine['id'][] {
  const line = terraformLine(printed);
  const replicas = nodes.slice(1).map((_, index) => `replica${index + 1}` as const);
  const created: InitLine['id'][] = ['network', 'image'];
  if (line.includes('docker_network.network: Creation complete')) return ['network'];
  if (!line.includes('(local-exec):') || !line.includes('✓ ')) return [];
  if (line.includes(`✓ ${trialTitle}`)) return ['image'];
  if (line.includes(`✓ ${bootstrapTitles.first(nodes[0]?.container ?? '')}`)) return [...created, 'primary'];
  if (line.includes(`✓ ${bootstrapTitles.others}`)) return [...created, 'primary', ...replicas];
  if (line.includes(`✓ ${bootstrapTitles.leader}`)) return [...created, 'primary', ...replicas, 'election'];
  return [];
}
