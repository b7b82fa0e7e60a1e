/** Advice for a cluster that is too small for a planned change. */
import { commandName } from '../../../base/commands.mjs';
import type { ClusterView } from '../../access/view.js';
import { seemsInOwnStack, stackDeploy } from '../../lib/own-stack.js';

/** How the cluster gets three servers. */
export function wayToThree({ prefix, machines }: Pick<ClusterView, 'prefix' | 'machines'>): string {
  if (machines !== undefined) return 'add machines to hosts, then deploy';
  return seemsInOwnStack(prefix) ? `set nodes to 3, then ${stackDeploy}` : `PGRAFT_NODES=3 ${commandName('start')}`;
}
