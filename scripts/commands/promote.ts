/** npm run promote: makes a standby cluster the one that accepts writes. */
import { commandName } from '../../base/commands.mjs';
import { placeFromApp } from '../app/find-cluster.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { parseRecoveryTarget, recoveryTargetText } from '../operations/backups/recovery-target.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { promote, undoPromotion } from '../operations/cutover/promote.js';
import { unfence } from '../operations/sites/fence.js';
import { paintFor } from '../status/format.js';
import { statusPage } from '../status/status-page.js';

interface Options {
  readonly force?: boolean;
  readonly to?: string;
  readonly allowPartial?: boolean;
  readonly fence?: boolean;
  readonly unfence?: boolean;
  readonly undo?: boolean;
  readonly sourceDirectory?: string;
}

export const command = openCommand('promote')
  .description(
    'Make this standby cluster accept writes in place of its source, which is the cluster that it copies. The source stops accepting writes first, so no commit is lost unless you give --force.',
  )
  .option(
    '--source-directory <path>',
    "the directory of the source's app or checkout, if this project does not declare the source",
  )
  .option('--undo', 'take back an interrupted promotion, unless this cluster has already accepted it')
  .option(
    '--force',
    'promote without reaching the source; the source may go on accepting writes, and the commits that it has not archived are lost',
  )
  .option(
    '--to <time>',
    'with --force: leave out the commits after this time, if this cluster has not replayed them yet',
  )
  .option('--allow-partial', "with --force: promote even if the source's archive cannot be read to its end")
  .option(
    '--fence',
    "with --force: put a file into the backup store that tells the source's servers to stop; this also works after the promotion",
  )
  .option('--unfence', 'make a cluster that was stopped with --fence by mistake accept writes again')
  .addHelpText(
    'after',
    `
Writes pause for some seconds, and clients must then connect to this cluster. If the command is interrupted, run it
again. See docs/guide/sites.md.

Example: ${commandName('promote', '--force', '--to', "'2026-12-01 09:29:00 UTC'")}`,
  );

export async function run(): Promise<number> {
  const { force = false, to, allowPartial = false, undo = false, sourceDirectory } = command.opts<Options>();
  const { fence = false, unfence: unfences = false } = command.opts<Options>();
  if (unfences && Object.keys(command.opts()).length > 1)
    command.error('error: --unfence takes no other option; leave them out');
  if (unfences) {
    const what = commandName('promote', '--unfence');
    console.log(
      await changeCluster('promote --unfence', what, async (live, { report }) => unfence(live, report), {
        stoppable: false,
      }),
    );
    return 0;
  }
  if (fence && !force) command.error('error: --fence is for a source that is not demoted as planned; add --force');
  if (undo && (force || to !== undefined || allowPartial))
    command.error('error: --undo takes only --source-directory; leave the other options out');
  if (!force && (to !== undefined || allowPartial))
    command.error(
      `error: ${to === undefined ? '--allow-partial' : '--to'} gives up commits of the source; add --force`,
    );
  const time = to === undefined ? undefined : secondsOf(to);
  const place = { directory: sourceDirectory, hidden: Object.keys(placeFromApp()) };
  const page = await changeCluster(
    'promote',
    commandName('promote'),
    async (live, { report }) =>
      undo
        ? undoPromotion(live, place)
        : `\n${statusPage(await promote(live, { force, fence, time, allowPartial, place }, report), paintFor(process.stdout))}\n`,
    { stoppable: false },
  );
  console.log(page);
  return 0;
}

/** Since 1970, with all digits. @throws UserError unless it is a time in the past */
function secondsOf(text: string): string {
  const moment = parseRecoveryTarget(text);
  if (moment.kind !== 'time')
    throw new UserError(`--to "${text}" is no time; write one such as 2026-12-01 09:29:00 UTC`);
  if (moment.at > Date.now())
    throw new UserError(`--to "${text}" is ${recoveryTargetText(moment)}; give a time in the past`);
  console.log(`promotes to ${recoveryTargetText(moment)}`);
  return `${Math.floor(moment.at / 1000)}.${String(moment.at % 1000).padStart(3, '0')}${moment.microseconds ?? ''}`;
}
