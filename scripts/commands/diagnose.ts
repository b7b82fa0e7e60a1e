/** npm run diagnose: says why the database is slow. */
import { InvalidArgumentError } from 'commander';
import { loadSettings } from '../../cluster/settings/load.js';
import { withLive } from '../access/open.js';
import { diagnosisOf } from '../diagnose/diagnosis.js';
import { diagnosisPage } from '../diagnose/page.js';
import { readDiagnosed } from '../diagnose/read-cluster.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { paintFor } from '../status/format.js';
import { noClusterMessage } from '../status/show-status.js';

const statuses = { clear: 0, findings: 1, noCluster: 2, incomplete: 3 };

/** Characters, if the output is no terminal. */
const usualWidth = 120;

interface Options {
  readonly json?: boolean;
  readonly database?: string;
}

export const command = openCommand('diagnose')
  .description('Say why the database is slow: each finding with its cause, and the command that ends it.')
  .option('--database <name>', 'look only at this database, and at what slows all databases', databaseArgument)
  .option('--json', 'print all findings and lists as one JSON value')
  .addHelpText(
    'after',
    '\nThe command asks every server and pooler. It changes nothing, and waits for no lock. See docs/reference/diagnose.md.\n' +
      '\nExit status: 0 no findings, 1 findings, 2 no cluster, 3 no findings, but something could not be checked.',
  );

function databaseArgument(name: string): string {
  if (name === '') throw new InvalidArgumentError('give the name of a database, such as app');
  return name;
}

export async function run(): Promise<number> {
  const { json = false, database } = command.opts<Options>();
  const settings = loadSettings(projectDirectory);
  const readings = await withLive(settings, async (live) => readDiagnosed(live, database));
  if (readings === undefined) {
    console.error(noClusterMessage(settings));
    return statuses.noCluster;
  }
  const diagnosis = diagnosisOf(readings);
  const { stdout } = process;
  const width = stdout.isTTY && stdout.columns >= 40 ? stdout.columns : usualWidth;
  console.log(json ? JSON.stringify(diagnosis, undefined, 2) : diagnosisPage(diagnosis, paintFor(stdout), width));
  return statuses[diagnosis.outcome];
}
