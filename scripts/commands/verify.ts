/** npm run verify: checks that all servers hold the same, intact data. */
import { withoutLost } from '../../cluster/hosts.js';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { withCancellation } from '../lib/cancellation.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { openProgress } from '../lib/progress.js';
import { progressReport } from '../lib/report.js';
import { terminalLine } from '../lib/terminal-text.js';
import { answeringObjects } from '../access/docker.js';
import { withLive } from '../access/open.js';
import { refusalOf } from '../operations/entry/command-modes.js';
import { readModeIfKnown } from '../operations/entry/enter.js';
import { noClusterMessage } from '../status/show-status.js';
import { defaultJobs, loadOf } from '../verify/load.js';
import { AbandonedError } from '../verify/replay.js';
import { outcomeOf } from '../access/verification.js';
import { detailLines, leftoverLines, standbyLines, standbyVerdict } from '../verify/summary.js';
import { verdictOf } from '../status/verification-lines.js';
import { verifyCluster, type ClusterVerification } from '../verify/verify-cluster.js';
import { verifyStandby, type StandbyVerification } from '../verify/verify-standby.js';

const statuses = { passed: 0, failed: 1, noCluster: 2, incomplete: 3 };

interface Options {
  readonly json?: boolean;
  readonly jobs?: string;
  readonly maxRate?: string;
  readonly fresh?: boolean;
  readonly removeLeftovers?: boolean;
}

export const command = openCommand('verify')
  .description('Check that all servers hold the same, intact data: rows, indexes, page checksums and retained WAL.')
  .option('--json', 'print the result as one JSON value')
  .option('--jobs <count>', `how many statements each server runs at once (default: ${defaultJobs})`)
  .option('--max-rate <size>', 'how much each server may read per second on average, such as 50MB (default: no limit)')
  .option('--fresh', 'begin again, instead of resuming a check that was interrupted')
  .option('--remove-leftovers', 'afterwards remove the large files that belong to no table or index, from all servers')
  .addHelpText(
    'after',
    '\nThe command reads all data on every server, while clients keep writing. It discards no data. See docs/reference/verify.md.\n' +
      'An interrupted check is resumed, even from another computer. In a standby cluster, only the pages are checked.\n' +
      '\nExit status: 0 passed, 1 failed, 2 no cluster, 3 something could not be checked or removed.',
  );

export async function run(): Promise<number> {
  const { json = false, fresh = false, removeLeftovers = false, ...flags } = command.opts<Options>();
  const load = loadOf(flags);
  const settings = loadSettings(projectDirectory);
  return withLive(settings, async (live) => {
    const objects = await answeringObjects(settings.prefix, live.docker);
    const { containers, machines = [] } = objects;
    if (containers.length === 0 && withoutLost(machines).every(({ problem }) => problem === undefined)) {
      console.error(noClusterMessage(settings));
      return statuses.noCluster;
    }
    try {
      const reading = await readModeIfKnown(settings.prefix, live.docker, objects);
      const refusal = refusalOf('verify', settings.prefix, reading);
      if (refusal !== undefined) throw new AbandonedError(refusal);
      const isStandby = reading.mode === 'following' && !reading.isHalfway;
      if (isStandby && removeLeftovers)
        throw new AbandonedError(
          "a standby cluster removes files only by replaying its source cluster's WAL; use --remove-leftovers on the source cluster",
        );
      const progress = openProgress(json ? process.stderr : process.stdout, process.stderr);
      const verify = isStandby ? verifyStandby : verifyCluster;
      const verifying = withCancellation(async ({ end }) =>
        verify(live, {
          report: progressReport(progress),
          end,
          load,
          fresh,
          leftovers: removeLeftovers ? 'remove' : 'find',
        }),
      );
      return print(await verifying.finally(progress.end));
    } catch (error) {
      if (!(error instanceof AbandonedError)) throw error;
      console.error(`error: ${terminalLine(error.message)}`);
      return statuses.incomplete;
    }
  });
}

function print(result: ClusterVerification | StandbyVerification): number {
  const { json = false, removeLeftovers = false } = command.opts<Options>();
  const { leftovers = { found: [], removed: [], problems: [] } } = 'primary' in result ? result : {};
  const outcome = outcomeOf(result);
  const again =
    outcome === 'failed'
      ? [`Then run ${commandName('verify')} again: the cluster counts as not healthy until it passes.`]
      : [];
  const lines =
    'primary' in result
      ? [...leftoverLines(leftovers), ...detailLines(result), ...again, `Verification ${verdictOf(result)}`]
      : [...standbyLines(result), `Verification ${standbyVerdict(result)}`];
  const text = ['', ...lines].join('\n');
  console.log(json ? JSON.stringify({ outcome, ...result }, undefined, 2) : text);
  const isUndone = removeLeftovers && leftovers.problems.length > 0;
  return statuses[outcome === 'passed' && isUndone ? 'incomplete' : outcome];
}
