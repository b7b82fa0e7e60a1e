/** The common wrapper of all commands that change a running cluster. */
import { loadSettings } from '../../../cluster/settings/load.js';
import { refuseDuringRollingUpdate } from '../../lib/operation.js';
import { projectDirectory } from '../../lib/paths.js';
import { openReport, type Report } from '../../lib/report.js';
import type { Cancellation } from '../../lib/cancellation.js';
import { withLive, type Live } from '../../access/open.js';
import { readSecrets, secretsPath } from '../../state/secrets.js';
import type { Command } from './command-modes.js';
import { enter, refuseWhileChanging } from './enter.js';

export interface ChangeTools {
  readonly report: Report;
  /** Signals that the user has pressed Ctrl-C. */
  readonly cancellation: Cancellation;
  /** For work that reboots a machine, which ends that machine's part of the lock. @throws UserError */
  readonly retakeLock: () => Promise<void>;
}

/**
 * Runs `work` on this checkout's cluster while no other command or deploy can change it.
 *
 * @param what the command line, shown by commands that find the lock taken
 * @param stoppable whether `work` handles Ctrl-C; otherwise Ctrl-C ends the process. @default true
 * @throws UserError naming the operation in progress, the cluster's newer version, or its mode; nothing was changed
 */
export async function changeCluster<T>(
  command: Command,
  what: string,
  work: (live: Live, tools: ChangeTools) => Promise<T>,
  { stoppable = true }: { readonly stoppable?: boolean } = {},
): Promise<T> {
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  refuseWhileChanging(prefix);
  refuseDuringRollingUpdate(prefix);
  // a file that cannot be read is named in every mode, before a refusal advises a command that would stop at it
  readSecrets(secretsPath(prefix));
  return enter(command, { prefix, what, stoppable }, async (cancellation, lock) => {
    const retakeLock = async () => lock.retake?.();
    return withLive(settings, async (live) => work(live, { report: openReport(), cancellation, retakeLock }));
  });
}
