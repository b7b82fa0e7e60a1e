/** Why a deploy leaves the poolers as they are. The hook Pooler-check and plan review both ask. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker, Pooler } from '../../access/docker.js';
import { findPoolerObstacles } from '../../preflight/guards.js';

export async function findPoolerRefusals(cluster: HookCluster, docker: Docker): Promise<string[]> {
  const obstacles = await findPoolerObstacles(cluster, docker);
  if (!cluster.poolers?.some(({ sessionChoice }) => sessionChoice !== undefined)) return obstacles;
  return [...obstacles, ...unaskedMoves(cluster, (await docker.objects(cluster.prefix)).poolers ?? [])];
}

/**
 * A session port that is not declared depends on the app's other clusters, and synthesis does not know the deployed one.
 * A change to those clusters must not cut off the clients of this one.
 */
export function unaskedMoves({ poolers = [] }: Pick<HookCluster, 'poolers'>, deployed: readonly Pooler[]): string[] {
  return poolers.flatMap(({ container, port, sessionPort, sessionChoice }) => {
    const now = deployed.find((one) => one.container === container);
    const from = now?.session?.port;
    if (sessionChoice === undefined || from === undefined || from === sessionPort) return [];
    // it may follow the pool's port, and return to the default from a declared one
    if (now?.postgres?.port !== port || ![sessionChoice, now.sessionChoice].includes('free')) return [];
    return (
      `the session address of ${container} would go from port ${from} to ${sessionPort ?? '?'}, because the ports of the app's ` +
      'other clusters have changed; choose one with "sessionPort" in the prop pooler'
    );
  });
}
