/** npm start: brings the cluster up from any state and shows its status. */
import { join } from 'node:path';
import prettyMs from 'pretty-ms';
import { commandOutput } from '../../base/commands.mjs';
import { hasOwnApp } from '../../base/own-app.mjs';
import { hookBeginEmptyVariable } from '../../cluster/hook-input.js';
import { wayToBeginEmpty } from '../../cluster/marker.js';
import { loadSettings } from '../../cluster/settings/load.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import type { ClusterView } from '../access/view.js';
import { clusterInApp } from '../app/find-cluster.js';
import { openCommand } from '../lib/command-line.js';
import { statusOf } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { programDirectory, projectDirectory } from '../lib/paths.js';
import { openProgress, type Progress } from '../lib/progress.js';
import { progressReport } from '../lib/report.js';
import { $ } from '../lib/shell.js';
import { startDescription } from '../lib/start-flags.mjs';
import { paintFor } from '../status/format.js';
import { standbyOf } from '../status/standby.js';
import { statusPage } from '../status/status-page.js';
import { startCluster, type PlannedChange } from '../app/standalone/start.js';
import { confirmChange } from '../app/standalone/confirm-change.js';
import { showLines } from '../operations/deploy/deploy-lines.js';
import { repairOwnStack } from '../operations/deploy/repair-own-stack.js';
import { isInOwnStack } from '../operations/checks/stack-kind.js';

interface Options {
  readonly yes?: boolean;
  readonly autoApprove?: boolean;
  readonly beginEmpty?: boolean;
}

export const command = openCommand('start')
  .description(startDescription)
  .option('-y, --yes', 'do not ask before a change that is not Safe')
  .option('--auto-approve', 'the same as --yes')
  .option('--begin-empty', 'create a standalone cluster with an empty database, although it has backups');

export async function run(): Promise<number> {
  const { yes = false, autoApprove = false, beginEmpty = false } = command.opts<Options>();
  // the question goes to standard error, where it is seen although the output is redirected
  const asks = !yes && !autoApprove && process.stdin.isTTY && process.stderr.isTTY;
  const begin = performance.now();
  // also without servers: a standalone cluster of that name would stand in for the app's, empty
  const repairs = (await isInOwnStack(loadSettings(projectDirectory).prefix)) || (await clusterInApp()) !== undefined;
  if (repairs && beginEmpty)
    throw new UserError(
      `--begin-empty is only for a standalone cluster, and this one is in a stack of your own. To let a deploy of that stack begin it with an empty database, ${wayToBeginEmpty({ ownStack: true })}`,
    );
  // the launcher leaves that out in a user's app
  const setupStatus = !repairs && hasOwnApp(projectDirectory) ? await setUp() : 0;
  if (setupStatus !== 0) return setupStatus;
  // setup may have chosen the provider
  const settings = loadSettings(projectDirectory);
  if (beginEmpty) process.env[hookBeginEmptyVariable] = settings.prefix;
  const progress = openProgress(process.stdout, process.stderr);
  const work = repairs ? repair(settings, progress) : deploy(settings, progress, asks);
  const view = await work.finally(() => {
    progress.end();
  });
  console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
  // the poolers of hosts are for the applications on those machines
  const isPooled = view.poolers !== undefined && settings.hosts === undefined;
  const url = commandOutput('url', ...(standbyOf(view) ? ['--read-only'] : isPooled ? ['--session'] : []));
  console.log(`Done in ${prettyMs(performance.now() - begin)}. Connect with: psql "${url}"`);
  return 0;
}

async function setUp(): Promise<number> {
  const setup = join(programDirectory, 'setup.mjs');
  return statusOf(await $({ stdio: ['ignore', 'inherit', 'inherit'] })`${process.execPath} ${setup}`);
}

async function repair({ prefix }: ClusterSettings, progress: Progress): Promise<ClusterView> {
  progress.print(`Repairing cluster ${prefix} as its stack has last deployed it.`);
  return repairOwnStack(progressReport(progress));
}

async function deploy(settings: ClusterSettings, progress: Progress, asks: boolean): Promise<ClusterView> {
  const { prefix, nodes, postgresVersion } = settings;
  const servers = nodes === 1 ? '1 server' : `${nodes} servers`;
  progress.print(
    `Bringing up cluster ${prefix}: ${servers} of PostgreSQL ${postgresVersion} that agree through Raft on one primary.`,
  );
  const output = showLines(prefix, progress.print, progress.detail);
  const confirm = async (change: PlannedChange) => {
    if (asks) await confirmChange(change, progress);
    progress.working('Terraform creates what is missing, and the servers become one cluster');
  };
  return startCluster(settings, { report: progressReport(progress), confirm, picksPagePort: true, output });
}
