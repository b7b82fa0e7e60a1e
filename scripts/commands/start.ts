/** npm start: brings the cluster up from any state and shows its status. */
import prettyMs from 'pretty-ms';
import { commandOutput } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { openProgress } from '../lib/progress.js';
import { progressReport } from '../lib/report.js';
import { paintFor } from '../status/format.js';
import { statusPage } from '../status/status-page.js';
import { bringUp } from '../operations/deploy/bring-up.js';
import { confirmChange } from '../operations/deploy/confirm-change.js';
import { finishedIn, progressIn } from '../operations/deploy/deploy-lines.js';

export const command = openCommand('start')
  .description('Bring the cluster up: create what is missing, start what was stopped, and show the status.')
  .option('-y, --yes', 'do not ask before a change that is not Safe')
  .option('--auto-approve', 'the same as --yes');

export async function run(): Promise<number> {
  const { yes = false, autoApprove = false } = command.opts<{ yes?: boolean; autoApprove?: boolean }>();
  // the question goes to standard error, where it is seen although the output is redirected
  const asks = !yes && !autoApprove && process.stdin.isTTY && process.stderr.isTTY;
  const begin = performance.now();
  const settings = loadSettings(projectDirectory);
  const { prefix, nodes } = settings;
  const servers = nodes === 1 ? '1 server' : `${nodes} servers`;
  const progress = openProgress(process.stdout, process.stderr);
  progress.print(`Bringing up cluster ${prefix}: ${servers} of PostgreSQL 17 that agree through Raft on one primary.`);
  const output = (line: string) => {
    const finished = finishedIn(line, prefix);
    if (finished !== undefined) progress.print(finished);
    const detail = progressIn(line);
    if (detail !== undefined) progress.detail(detail);
  };
  const confirm = async () => {
    if (asks) await confirmChange(settings, progress);
    progress.working('Terraform creates what is missing, and the servers become one cluster');
  };
  const view = await bringUp(settings, { report: progressReport(progress), confirm, output }).finally(() => {
    progress.end();
  });
  console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
  // the poolers of hosts are for the applications on those machines
  const isPooled = settings.pooler !== undefined && settings.hosts === undefined;
  const url = isPooled ? commandOutput('url', '--session') : commandOutput('url');
  console.log(`Done in ${prettyMs(performance.now() - begin)}. Connect with: psql "${url}"`);
  return 0;
}
