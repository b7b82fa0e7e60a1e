/** npm run dump: writes a database into a file that a plain PostgreSQL server can load. */
import { InvalidArgumentError } from 'commander';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { withLive } from '../access/open.js';
import { withCancellation, orInterruptedAt } from '../lib/cancellation.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory, userPath } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { shellWord } from '../lib/single-quoted.js';
import { dumpToFile, type DumpRequest } from '../operations/dump/dump-database.js';
import { expectNoFile } from '../operations/dump/new-file.js';
import { startJobsSql } from '../operations/dump/script.js';
import type { Survey } from '../operations/dump/survey.js';
import { findRefusal } from '../operations/entry/enter.js';
import { primarySessions } from '../operations/import/primary.js';
import { sizeText } from '../status/format.js';

export const command = openCommand('dump')
  .description('Write one database, with its roles, into a file that psql can load into a plain PostgreSQL server.')
  .option('--database <name>', 'the database to dump')
  .option('--file <path>', 'the file to create; it must not exist', pathArgument)
  .addHelpText(
    'after',
    `
The file is plain SQL, and has the database as it was when the dump began. Clients go on reading and writing, but a
change of a table's definition waits until the dump ends. Only you can read the file, which has the hashes of the
roles' passwords.

Example: ${commandName('dump', '--database shop --file shop.sql')}`,
  );

function pathArgument(text: string): string {
  if (text === '-' || /(^|\/)$/.test(text)) throw new InvalidArgumentError('give the name of a file, such as shop.sql');
  return text;
}

export async function run(): Promise<number> {
  const { database, file } = command.opts<Partial<DumpRequest>>();
  if (database === undefined || file === undefined)
    throw new UserError(
      `give both --database and --file, as in ${commandName('dump', '--database shop --file shop.sql')}`,
    );
  const request = { database, file: userPath(file) };
  expectNoFile(request.file);
  const settings = loadSettings(projectDirectory);
  const report = openReport();
  const { survey, bytes } = await withLive(settings, async (live) => {
    const refusal = await findRefusal('dump', live.prefix, live.docker);
    if (refusal !== undefined) throw new UserError(refusal);
    return withCancellation(async ({ end }) => {
      const dump = async () => dumpToFile(await primarySessions(live, end)(), request, report);
      return orInterruptedAt(end, dump(), () => 'no file was written');
    });
  });
  const lines = [
    `${file} (${sizeText(bytes)}) has ${shownName(database)} as it was when the dump began, and its roles with their passwords.`,
    ...jobNotes(survey),
    'To create the database on another server, log in there as a superuser:',
    `  psql postgresql://postgres@HOST/postgres --no-psqlrc --file ${shellWord(file)}`,
  ];
  for (const line of lines) report.note(line);
  return 0;
}

function jobNotes(survey: Survey): string[] {
  const { cronDatabase, database } = survey;
  if (cronDatabase !== null && cronDatabase !== database.name)
    return [`The file has no jobs of pg_cron, because those are kept in the database ${shownName(cronDatabase)}.`];
  return startJobsSql(survey) === undefined
    ? []
    : ['The jobs of pg_cron arrive turned off. The load prints how to start them.'];
}
