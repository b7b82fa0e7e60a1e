/** The dump in the workspace, and the programs that write and read it. No row passes through this process. */
import { psql, readRows, runProgram, type Session } from '../../../access/programs.js';
import { unrecordedSql } from '../../../catalog/session.js';
import { isRefusal, UserError } from '../../../lib/errors.js';
import { count, listSome } from '../../../plan/format.js';
import { sizeText } from '../../../status/format.js';
import type { Entry } from '../../backups/database/dump-plan.js';
import type { Import } from '../types.js';
import { planLoad, type Plan } from './plan.js';
import { withProgress } from './progress.js';
import { omittedExtensions, type Survey } from './survey.js';

const pathOf = ({ workspace }: Import) => `${workspace.directory}/dump`;
const listOf = (entries: readonly Entry[]) => entries.map(({ id }) => `${id};\n`).join('');

/** What the user reads when pg_dump or pg_restore has failed. Their warnings come first, and are not the cause. */
export function failureText(what: string, problem: string, mayLackRights = false): string {
  const cause = problem.replace(/^.*?pg_(dump|restore): error: /s, '');
  const fix =
    mayLackRights && /permission denied|must be (superuser|owner)/.test(cause)
      ? "\nThe load runs without a superuser's rights. If you trust every role that owns a function in the old database, add --as-superuser."
      : '';
  return `${what} has failed: ${cause}${fix}`;
}

const explaining = (what: string, mayLackRights?: boolean) => (error: unknown) => {
  throw isRefusal(error) ? new UserError(failureText(what, error.message, mayLackRights)) : error;
};

export interface DumpOptions {
  readonly title: string;
  readonly options: readonly string[];
  /** The standard input of pg_dump. @default - none */
  readonly input?: string;
}

/** Replaces the workspace's dump. */
export async function dumpOld(run: Import, survey: Survey, { title, options, input }: DumpOptions): Promise<Plan> {
  const session = run.workspace.old;
  const command = [
    ...['sh', '-c', 'rm -rf "$0" && pg_dump --file="$0" "$@" && pg_restore --list --verbose "$0"', pathOf(run)],
    ...['--format=directory', `--jobs=${run.jobs}`, '--compress=lz4', '--no-sync', '--no-password'],
    // a conversion refuses some characters, and changes others
    ...[`--encoding=${survey.encoding}`, '--lock-wait-timeout=60s', '--no-subscriptions'],
    ...omittedExtensions.map((name) => `--exclude-extension=${name}`),
    ...options,
  ];
  const look = async () => {
    const script = 'du -sb "$0" | cut -f1 && ls "$0" | grep -c "^[0-9]"';
    const [bytes, files] = (await runProgram({ session, command: ['sh', '-c', script, pathOf(run)] })).split('\n');
    return `${sizeText(Number(bytes))} written, from ${files ?? 0} of ${count(survey.tables.length, 'table')}`;
  };
  const dump = async () => runProgram({ session, command }, input).catch(explaining('the dump of the old database'));
  return planLoad(await withProgress(run, title, look, dump), survey);
}

export async function removeDump(run: Import): Promise<void> {
  await runProgram({ session: run.workspace.old, command: ['rm', '-rf', pathOf(run)] });
}

const restoreOptions = ['--no-owner', '--no-tablespaces', '--use-list=/dev/stdin'];

/** Loads `entries`, and stops at the first error. */
export async function restore(
  run: Import,
  session: Session,
  entries: readonly Entry[],
  ...options: string[]
): Promise<void> {
  if (entries.length === 0) return;
  const command = ['pg_restore', `--dbname=${run.staging}`, '--no-password', '--exit-on-error', ...restoreOptions];
  await runProgram({ session, command: [...command, ...options, pathOf(run)] }, listOf(entries)).catch(
    explaining('the load', session.login !== undefined && !run.asSuperuser),
  );
}

/** Prints only its errors, each in a line and without the statement, which may have a password. */
const tolerantPsql = `${psql.join(' ')} --set ON_ERROR_STOP=0 --set VERBOSITY=terse --file=- 2>&1 >/dev/null`;

export function errorsIn(output: string): string[] {
  const errors = [...output.matchAll(/^psql:<stdin>:\d+: [^:]+: +(.*?)(?: at character \d+)?$/gm)];
  return [...new Set(errors.map(([, error = '']) => error))];
}

/** Goes on after a statement that fails. @returns the errors @throws UserError if the connection is lost */
export async function tryEach(session: Session, script: string): Promise<string[]> {
  if (script === '') return [];
  const command = ['sh', '-c', tolerantPsql];
  return errorsIn(await runProgram({ session, command }, `set client_min_messages = error;\n${script}`));
}

/** As tryEach(), for the statements of `entries`. pg_restore would give up a whole entry at its first error. */
export async function tryRestore(run: Import, superuser: Session, entries: readonly Entry[]): Promise<string[]> {
  if (entries.length === 0) return [];
  // a user mapping has a password
  const settings = `set lc_messages = 'C'; ${unrecordedSql}`;
  const script = `{ echo "$0" && pg_restore --file=- "$@"; } | ${tolerantPsql}`;
  const command = ['bash', '-o', 'pipefail', '-c', script, settings, ...restoreOptions, pathOf(run)];
  const output = await runProgram({ session: superuser, command }, listOf(entries));
  return errorsIn(output.replace(/^psql:<stdin>:\d+: WARNING: .*$/gm, ''));
}

/** How far a load is. */
export async function loadProgress(superuser: Session, { bytes }: Survey): Promise<string> {
  const [now] = await readRows<{ size: number; busy: string[] }>(
    superuser,
    `select pg_database_size(current_database()) as size,
            array(select 'the rows of ' || relid::regclass from pg_stat_progress_copy where datname = current_database()
                  union select 'an index of ' || relid::regclass from pg_stat_progress_create_index where datname = current_database()) as busy`,
  );
  const { size = 0, busy = [] } = now ?? {};
  return `${sizeText(size)} of about ${sizeText(bytes)}${busy.length > 0 ? `, now ${listSome(busy)}` : ''}`;
}
