/** The frame of the commands that change a cluster while it runs. */
import { loadSettings } from '../../cluster/load-settings.js';
import type { ClusterSettings } from '../../cluster/settings.js';
import { refuseDuringDeploy, refuseDuringRollingUpdate, withOperation } from '../lib/operation.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport, type Report } from '../lib/report.js';
import { noCancellation, withWishes, type Cancellation } from '../lib/stoppable.js';
import { withLive, type Live } from '../status/open.js';

export interface ChangeTools {
  readonly settings: ClusterSettings;
  readonly report: Report;
  /** What the person at the terminal asks for meanwhile. */
  readonly cancellation: Cancellation;
}

/**
 * Do `work` on the cluster of this checkout while no other command and no deploy changes it.
 *
 * @param what the command line, for whoever comes meanwhile
 * @param stoppable Ctrl-C is the work's to answer; otherwise it ends the process. @default - it is
 * @throws UserError naming what is under way; nothing was changed then
 */
export async function changeCluster<T>(
  what: string,
  work: (live: Live, tools: ChangeTools) => Promise<T>,
  { stoppable = true }: { readonly stoppable?: boolean } = {},
): Promise<T> {
  const settings = loadSettings(projectDirectory);
  const opened = async (cancellation: Cancellation) =>
    withLive(settings, async (live) => work(live, { settings, report: openReport(), cancellation }));
  return withOperation(settings.prefix, what, async () => {
    refuseDuringDeploy(settings.prefix);
    refuseDuringRollingUpdate(settings.prefix);
    return stoppable ? withWishes(opened) : opened(noCancellation);
  });
}
