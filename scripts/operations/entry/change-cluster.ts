/** The common wrapper of all commands that change a running cluster. */
import { loadSettings } from '../../../cluster/settings/load.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { refuseDuringDeploy, refuseDuringRollingUpdate, withOperation } from '../../lib/operation.js';
import { projectDirectory } from '../../lib/paths.js';
import { openReport, type Report } from '../../lib/report.js';
import { noCancellation, withCancellation, type Cancellation } from '../../lib/cancellation.js';
import { withLive, type Live } from '../../access/open.js';
import { lockMachines } from '../machines/lock.js';
import { refuseNewerCluster } from '../shared/version.js';

export interface ChangeTools {
  readonly settings: ClusterSettings;
  readonly report: Report;
  /** Signals that the user has pressed Ctrl-C. */
  readonly cancellation: Cancellation;
}

/**
 * Runs `work` on this checkout's cluster while no other command or deploy can change it.
 *
 * @param what the command line, shown by commands that find the lock taken
 * @param stoppable whether `work` handles Ctrl-C; otherwise Ctrl-C ends the process. @default true
 * @throws UserError naming the operation in progress, or the cluster's newer version; nothing was changed
 */
export async function changeCluster<T>(
  what: string,
  work: (live: Live, tools: ChangeTools) => Promise<T>,
  { stoppable = true }: { readonly stoppable?: boolean } = {},
): Promise<T> {
  const settings = loadSettings(projectDirectory);
  const opened = async (cancellation: Cancellation) =>
    withLive(settings, async (live) => {
      await refuseNewerCluster(settings.prefix, live.docker);
      return work(live, { settings, report: openReport(), cancellation });
    });
  return withOperation(settings.prefix, what, async () => {
    refuseDuringDeploy(settings.prefix);
    refuseDuringRollingUpdate(settings.prefix);
    const lock = await lockMachines(settings.prefix, what);
    // The release takes a moment. A signal then, such as npm's copy of a Ctrl-C, must not hide the outcome.
    const locked = async (cancellation: Cancellation) => opened(cancellation).finally(async () => lock.release());
    return stoppable ? withCancellation(locked) : locked(noCancellation);
  });
}
