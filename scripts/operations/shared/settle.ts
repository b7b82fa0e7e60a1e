/** Waits for a healthy cluster when no Terraform hook does, as after servers were only restarted or emptied. */
import { commandName } from '../../../base/commands.mjs';
import type { Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { found, waitUntil } from '../../lib/wait.js';
import { ownProblemsOf } from '../../status/health.js';
import { notYetIn } from '../../status/outlook.js';
import type { ClusterView } from '../../access/view.js';

// clone time grows with the data
const deadlines = { healthy: 120_000, copied: 3_600_000 };

/** @throws UserError when a server cannot recover by itself, or after two minutes without a clone or rewind */
export async function settle(
  look: () => Promise<ClusterView | undefined>,
  clock: Clock,
  progress?: (line: string) => void,
): Promise<ClusterView> {
  const start = clock.now();
  let limit = deadlines.healthy;
  const probe = async () => {
    const view = await look();
    if (view === undefined)
      throw new UserError(
        'no container of the cluster is left; see the output above for what may have removed them. Check with docker ps --all that you use the right Docker engine, then deploy again to create the containers',
      );
    if (isCopying(view)) limit = Math.min(clock.now() - start + deadlines.healthy, deadlines.copied);
    const problems = ownProblemsOf(view);
    return problems.length === 0 ? found(view) : notYetIn(view, problems.join('; '));
  };
  const fix = `see ${commandName('status')} and ${commandName('logs')}`;
  const options = { deadline: () => limit, fix, clock, ...(progress && { progress }) };
  return waitUntil('a healthy cluster', probe, options);
}

/** Whether a server's data is being copied, rewound, or completed. */
function isCopying({ nodes }: ClusterView): boolean {
  return nodes.some(
    ({ entryPoint, postgres }) =>
      (entryPoint?.asked === true &&
        ['cloning', 'rejoining'].includes(entryPoint.state.phase) &&
        entryPoint.state.reason !== 'searching') ||
      (postgres.accepting && postgres.streams.some(({ incomplete }) => incomplete === true)),
  );
}
