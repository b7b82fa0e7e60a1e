/** Waits until a server's container may be replaced, in a cluster of any mode. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { InputOf } from '../../../cluster/hooks.js';
import { openRollingUpdateLock } from '../../lib/rolling-update-lock.js';
import { withDepartureTools } from '../members/departure-tools.js';
import { prepareReplacement } from '../members/roll.js';
import { awaitTurn } from '../sites/reconcile-site.js';
import { passiveSite } from '../sites/rules.js';

/** @throws UserError when the container must not be replaced; it keeps running unchanged */
export async function awaitReplacement(input: InputOf<'roll'>, cluster: HookCluster): Promise<void> {
  await withDepartureTools(cluster, openRollingUpdateLock(cluster.prefix), async (tools) => {
    if ((await passiveSite(cluster, tools.live.docker)) === undefined) return prepareReplacement(input, tools);
    // no Check follows for a server that goes
    if (input.node in cluster.definitions) await awaitTurn(input, tools.lock, tools.report);
  });
}
