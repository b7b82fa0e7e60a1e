/** npm run import: moves a database from another server into the cluster. */
import { InvalidArgumentError, Option } from 'commander';
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { nameMistake } from '../../cluster/settings/catalog.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { openDocker } from '../access/docker.js';
import { withLive, type Live } from '../access/open.js';
import { orInterrupted, withCancellation, type Cancellation } from '../lib/cancellation.js';
import { outliveOutput } from '../lib/command.js';
import { cut, openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { ask, askSecret } from '../lib/question.js';
import { openReport } from '../lib/report.js';
import { shellWord } from '../lib/single-quoted.js';
import { terminalLine } from '../lib/terminal-text.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { admit } from '../operations/entry/enter.js';
import { abandonImport } from '../operations/import/abandon.js';
import { namesFile, parseAddress } from '../operations/import/address.js';
import type { Compared } from '../operations/import/compare/compare-copy.js';
import { importDatabase, type Moved } from '../operations/import/import-database.js';
import { trialName } from '../operations/import/names.js';
import type { CommandTools } from '../operations/import/open-import.js';
import { tryImport, type Tried } from '../operations/import/trial.js';
import type { ImportRequest, OldAddress } from '../operations/import/types.js';
import { readParameterFile } from '../operations/import/workspace.js';

interface Options {
  readonly database?: string;
  readonly jobs: number;
  readonly asSuperuser?: true;
  readonly yes?: true;
  readonly trial?: true;
  readonly subscribe?: true;
  readonly cutOver?: true;
  readonly abandon?: true;
}

const mostJobs = 32;
const forms = ['trial', 'subscribe', 'cutOver', 'abandon'];

function formOption(flag: string, description: string): Option {
  const option = new Option(flag, description);
  return option.conflicts(forms.filter((name) => name !== option.attributeName()));
}

function jobsArgument(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= mostJobs) return Number(text);
  throw new InvalidArgumentError(`give a whole number from 1 to ${mostJobs}`);
}

const example = 'postgresql://postgres@old.example.com/shop';

export const command = openCommand('import')
  .description(
    'Move a database from another PostgreSQL server into a declared, empty database of the cluster. The clients of the old database are locked out while it is copied and compared.',
  )
  .argument('<url>', 'the old database, with a superuser and without a password')
  .option('--database <name>', "the cluster's database, if it has another name than the old one")
  .addOption(formOption('--trial', 'lock no client out, and only make a copy named <database>_trial'))
  .addOption(formOption('--subscribe', 'copy while the old database serves, and then follow its changes'))
  .addOption(formOption('--cut-over', 'finish the move that --subscribe has begun'))
  .addOption(formOption('--abandon', 'take back an unfinished import, on both sides'))
  .option('--jobs <number>', 'how many tables are copied at a time', jobsArgument, 4)
  .option('--as-superuser', "load as the superuser, who then runs the code of the database's owners")
  .option('--yes', 'agree to all questions')
  .addHelpText(
    'after',
    `
You are asked for the old server's password, unless the variable PGPASSWORD has it.
A failure opens the old database again, and a success never does. If the command is killed, repeat it, or use --abandon.
See docs/guide/move-in.md.

Examples: ${commandName('import', example, '--trial')}
          ${commandName('import', example)}`,
  );

export async function run(): Promise<number> {
  const { trial, subscribe, cutOver, abandon } = command.opts<Options>();
  const request = readRequest();
  const password = await readPassword(request.address);
  // a closed terminal must not end the process while the old database is closed
  outliveOutput();
  const withTools = async (work: (tools: CommandTools) => Promise<string>) => {
    const begin = async (live: Live, cancellation: Cancellation) =>
      orInterrupted(cancellation.end, work({ live, report: openReport(), ...cancellation, password, confirm }));
    if (!trial && !subscribe)
      return changeCluster('import', commandName('import'), async (live, { cancellation }) =>
        begin(live, cancellation),
      );
    // these take hours while the old database serves, and must not keep an urgent deploy or switchover waiting
    const settings = loadSettings(projectDirectory);
    await admit('import', settings.prefix, openDocker());
    return withCancellation(async (cancellation) => withLive(settings, async (live) => begin(live, cancellation)));
  };
  const outcome = await withTools(async (tools) => {
    if (abandon) return abandonImport(request, tools);
    if (trial) return triedText(request, await tryImport(request, tools));
    const moved = await importDatabase(subscribe ? 'subscribe' : cutOver ? 'cut-over' : 'dump', request, tools);
    return moved === undefined ? followingText : movedText(request, moved);
  });
  for (const line of outcome.split('\n')) console.log(terminalLine(line));
  return 0;
}

/** @throws UserError */
function readRequest(): ImportRequest {
  const { database: given, jobs, asSuperuser = false, trial, subscribe, cutOver } = command.opts<Options>();
  const address = parseAddress(command.args[0] ?? '');
  for (const [name, value] of Object.entries(address.parameters))
    if (namesFile(name, value)) readParameterFile(name, value);
  const database = given ?? address.database;
  const mistake = nameMistake(database);
  if (mistake !== undefined) throw new UserError(`--database ${shownName(cut(database))}: ${mistake}`);
  const way = trial ? 'trial' : subscribe || cutOver ? 'subscription' : 'dump';
  return { address, database, way, jobs, asSuperuser };
}

async function readPassword({ user, host }: OldAddress): Promise<string> {
  const given = process.env['PGPASSWORD'];
  // the programs that this process starts would inherit it
  delete process.env['PGPASSWORD'];
  if (/[\r\n]/.test(given ?? ''))
    throw new UserError("PGPASSWORD has a line break, which PostgreSQL's password file cannot hold; remove it");
  if (given !== undefined || !process.stdin.isTTY) return given ?? '';
  const question = `Password of ${terminalLine(shownName(user))} at ${host}: `;
  return askSecret(question, { output: process.stderr, interrupted: 'nothing was changed' });
}

async function confirm(question: string): Promise<void> {
  if (command.opts<Options>().yes) return;
  const shown = terminalLine(question);
  if (!process.stdin.isTTY) throw new UserError(`there is no terminal to ask you "${shown}"; add --yes to agree`);
  const answer = await ask(`${shown} [y/N] `, { output: process.stderr, interrupted: 'the question was not answered' });
  if (!/^y(es)?$/i.test(answer)) throw new UserError('you did not agree, so the command has stopped');
}

const followingText = `All tables are copied, and the cluster follows the old database, which still serves. This is no move yet.
Run no migration from now on. To move, repeat the command with --cut-over in place of --subscribe.`;

function totalsText({ tables, rows, sequences }: Compared): string {
  return `(tables: ${tables}, rows: ${rows}, sequences: ${sequences})`;
}

function urlCommand(owner: string, database: string): string {
  return commandName('url', '--role', shellWord(owner), '--database', shellWord(database));
}

function movedText({ database }: ImportRequest, { totals, owner, outage }: Moved): string {
  const length = outage === undefined ? '' : ` It was ready ${prettyMs(outage)} after the lock-out.`;
  return `Database ${shownName(database)} is moved, and equals the old one ${totalsText(totals)}.${length}
The old database stays closed, so the outage lasts until your applications have the new URL.
1. Print that URL: ${urlCommand(owner, database)}
2. Make a backup: ${commandName('backup')}`;
}

function triedText({ database }: ImportRequest, { totals, owner, outage }: Tried): string {
  const name = trialName(database);
  return `This was a trial, and no move: the old database still serves, and ${shownName(database)} is unchanged.
The outage of a move by a dump would be about ${prettyMs(outage)}, and the time that your applications need for the new URL.
The copy is database ${shownName(name)} ${totalsText(totals)}. Its jobs are off, and DROP DATABASE removes it.
Print its URL with: ${urlCommand(owner, name)}`;
}
