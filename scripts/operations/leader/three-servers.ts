/** Advice for a cluster that is too small for a planned change. Pure. */
import { commandName } from '../../../base/commands.mjs';
import type { ClusterView } from '../../access/view.js';

/** How the cluster gets three servers. */
export function wayToThree({ machines }: Pick<ClusterView, 'machines'>): string {
  return machines === undefined ? `PGRAFT_NODES=3 ${commandName('start')}` : 'add machines to hosts, then deploy';
}
