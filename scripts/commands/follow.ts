/** npm run follow: gives a standby cluster its source's archive. Exit status: 0 it follows, 3 Dangerous, 1 error. */
import { commandName } from '../../base/commands.mjs';
import { openCommand } from '../lib/command-line.js';
import { terminalLines } from '../lib/terminal-text.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { DangerousError, follow } from '../operations/cutover/follow.js';
import { paintFor } from '../status/format.js';
import { statusPage } from '../status/status-page.js';

export const command = openCommand('follow')
  .description(
    "Make this standby cluster replay the newest backup archive of its source, which is the cluster that the setting standbyOf names. The standby cluster also takes that archive's key, passwords and certificate authority.",
  )
  .option('--again', 'restore the data again, even if it already comes from that archive')
  .option('--archive <name>', 'follow this archive instead of the newest one')
  .option('--allow-dangerous', "replace this cluster's data even if it may have commits that the source lacks")
  .addHelpText(
    'after',
    `
The servers first restore a backup if the archive is not the one that they followed, if this cluster was demoted, or
if a failover of the source has abandoned WAL that they had replayed. They serve no reads during that restore.
If the command is interrupted, run it again. See docs/guide/sites.md.

Exit status: 0 the cluster follows its source, 3 stopped because data could be lost, 1 error.`,
  );

export async function run(): Promise<number> {
  const {
    again = false,
    allowDangerous = false,
    archive,
  } = command.opts<{
    again?: boolean;
    allowDangerous?: boolean;
    archive?: string;
  }>();
  try {
    const view = await changeCluster(
      'follow',
      commandName('follow'),
      async (live, { report }) => follow(live, { again, allowDangerous, archive }, report),
      { stoppable: false },
    );
    console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
    return 0;
  } catch (error) {
    if (!(error instanceof DangerousError)) throw error;
    console.error(`error: ${terminalLines(error.message)}`);
    return 3;
  }
}
