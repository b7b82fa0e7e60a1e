/** npm run drill: the documented failover drill, with times. With --faults, the acceptance test of a cluster. */
import { Option } from 'commander';
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { ask } from '../lib/question.js';
import { openReport } from '../lib/report.js';
import { drillFaults } from '../operations/drill/fault-drill.js';
import { stepNames, type StepName } from '../operations/drill/result.js';
import { drillMarkdown, drillText } from '../operations/drill/table.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { drill } from '../operations/leader/drill.js';
import { failoverSentence } from '../status/failover.js';
import { primaryOf } from '../access/view.js';

interface Options {
  readonly faults?: boolean;
  readonly reboot?: boolean;
  readonly step?: StepName;
  readonly yes?: boolean;
  readonly json?: boolean;
  readonly markdown?: boolean;
}

const statuses = { passed: 0, failed: 1, incomplete: 3 };

export const command = openCommand('drill')
  .description('Make a switchover, and check the cluster afterwards. With --faults, also kill and hang its servers.')
  .option('--faults', 'test the cluster with faults while clients write, and print what each fault did to them')
  .option('--reboot', 'with --faults: also reboot each machine of hosts, without stopping its server first')
  .addOption(new Option('--step <name>', 'with --faults: take only this step').choices(stepNames))
  .option('--yes', 'with --faults: do not ask')
  .option('--json', 'with --faults: print the result as one JSON value')
  .addOption(new Option('--markdown', 'with --faults: print the result for a ticket or an audit').conflicts('json'))
  .addHelpText(
    'after',
    `
The drill begins only with a healthy cluster. Clients have to connect again, and unlogged tables are emptied.
It waits for migrations, and refuses if one lasts.
Without --faults it needs two servers or more, and it enables failover if that was paused.

With --faults it kills the primary, hangs the primary, kills a standby, and makes a switchover. If backups are on, it
then looks for its rows in a restore. It writes only to a database of its own. If you interrupt it, the cluster heals
by itself. See docs/guide/drill.md.

Exit status: 0 passed, 1 failed or refused, 3 it found no problem but could not check everything.`,
  );

export async function run(): Promise<number> {
  const options = command.opts<Options>();
  if (options.faults === true) return runWithFaults(options);
  // npm's own configuration can set these options too, which must not fail a plain drill
  const stray = Object.keys(options).find((name) => process.argv.some((word) => word.startsWith(`--${name}`)));
  if (stray !== undefined) command.error(`error: option '--${stray}' needs --faults`);
  const begin = performance.now();
  return changeCluster('drill', commandName('drill'), async (live, { report, cancellation: { end } }) => {
    const view = await drill(live, report, end);
    const took = prettyMs(performance.now() - begin);
    console.log(
      `Drill passed in ${took}. Primary: ${primaryOf(view)?.container ?? 'none'}. Failover safe now: ${failoverSentence(view)}`,
    );
    return 0;
  });
}

async function runWithFaults({ reboot, step, yes = false, json = false, markdown = false }: Options): Promise<number> {
  const output = json || markdown ? process.stderr : process.stdout;
  const confirm = async (warning: readonly string[]) => {
    output.write(`\n${warning.join('\n')}\n\n`);
    if (!yes) await askOperator();
  };
  const result = await changeCluster('drill', commandName('drill', '--faults'), async (live, tools) =>
    drillFaults(live, {
      settings: loadSettings(projectDirectory),
      step,
      reboots: reboot === true || step === 'reboot',
      confirm,
      report: openReport(output),
      ...tools.cancellation,
      retakeLock: tools.retakeLock,
    }),
  );
  if (json) console.log(JSON.stringify(result, undefined, 2));
  else console.log(markdown ? drillMarkdown(result) : `\n${drillText(result)}`);
  return statuses[result.outcome];
}

async function askOperator(): Promise<void> {
  const unchanged = 'nothing was changed';
  if (!process.stdin.isTTY)
    throw new UserError(`${unchanged}: there is no terminal to ask you; add --yes to agree to the drill`);
  const answer = await ask('Run the drill? [y/N] ', { output: process.stderr, interrupted: unchanged });
  if (!/^y(es)?$/i.test(answer)) throw new UserError(unchanged);
}
