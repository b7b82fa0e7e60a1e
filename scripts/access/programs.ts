/** PostgreSQL's client programs, run inside a server's container. The temporary server has no other way in. */
import { asOptions, sessionSettings, superuserSettings } from '../../cluster/session-settings.js';
import type { Engine } from './engine.js';
import { collectErrors } from '../lib/child-errors.js';
import { waitForExit } from '../lib/command.js';
import { UserError } from '../lib/errors.js';

export interface Session {
  readonly engine: Engine;
  readonly container: string;
  /** The directory of the server's socket. @default - that of a member */
  readonly socket?: string;
  /** @default postgres */
  readonly database?: string;
  /** @default - the superuser */
  readonly login?: string;
  /** The time zone and the formats are those that a client would get. @default false */
  readonly hasOwnFormats?: boolean;
  /** For a server outside the container: libpq's variables, such as PGHOST. A process list shows them. @default - none */
  readonly variables?: Readonly<Record<string, string>>;
  /** Those of our sessions' settings that the server is too old to know. @default - none */
  readonly unknownSettings?: readonly string[];
  /** Ends the programs. Nothing else does, because a terminal's Ctrl-C does not reach them. */
  readonly end: AbortSignal;
}

export interface Program {
  readonly session: Session;
  readonly command: readonly string[];
}

/** Milliseconds. A dump or a count reads a whole database. */
const deadline = 86_400_000;
const formats = ['TimeZone', 'DateStyle', 'IntervalStyle', 'lc_monetary', 'extra_float_digits', 'bytea_output'];

export const psql = ['psql', '-XAtq', '--set', 'ON_ERROR_STOP=1'];

function execArguments({ session, command }: Program): string[] {
  const { container, socket, database = 'postgres', login, hasOwnFormats = false, unknownSettings = [] } = session;
  // a dump has amounts of money as lc_monetary prints them
  const settings = Object.entries({ ...sessionSettings, search_path: 'pg_catalog,pg_temp', lc_monetary: 'C' })
    .filter(([name]) => !hasOwnFormats || !formats.includes(name))
    .filter(([name]) => !unknownSettings.includes(name))
    .filter(([name]) => login === undefined || !superuserSettings.includes(name));
  // --dbname would take a name with "=" for a connection string
  const variables = Object.entries({
    PGDATABASE: database,
    PGUSER: login ?? 'postgres',
    PGOPTIONS: asOptions(Object.fromEntries(settings)),
    ...(socket !== undefined && { PGHOST: socket }),
    ...session.variables,
  }).map(([name, value]) => `${name}=${value}`);
  return ['exec', '--interactive', ...variables.flatMap((variable) => ['--env', variable]), container, ...command];
}

/** @returns its standard output @throws UserError; InterruptedError */
export async function runProgram(program: Program, input = ''): Promise<string> {
  const { engine, container, end } = program.session;
  end.throwIfAborted();
  const what = `${String(program.command[0])} in ${container}`;
  const outcome = await engine.run(execArguments(program), { input, deadline, end, detached: true }, what);
  end.throwIfAborted();
  if (!outcome.ok) throw new UserError(outcome.problem);
  return outcome.stdout;
}

/** Each statement is a transaction, unless the script says otherwise. */
export async function runSql(session: Session, script: string): Promise<string> {
  return runProgram({ session, command: psql }, script);
}

export async function readRows<Row>(session: Session, select: string): Promise<Row[]> {
  const json = await runSql(session, `select coalesce(json_agg(r), '[]') from (${select}) r`);
  return JSON.parse(json) as Row[];
}

/**
 * Gives the output of one program to another, through this process: they may be on different machines.
 *
 * @returns the standard error of `to`
 * @throws UserError unless both succeed; InterruptedError
 */
export async function pipePrograms(from: Program, input: string, to: Program): Promise<string> {
  const { end } = to.session;
  await Promise.all([from, to].map(async ({ session }) => session.engine.open()));
  end.throwIfAborted();
  const [writer, reader] = [startProgram(from), startProgram(to)];
  // docker exec would exit with 0 at a gentler signal
  const stop = () => [writer, reader].map(({ child }) => child.kill('SIGKILL'));
  end.addEventListener('abort', stop);
  writer.child.stdin.end(input);
  writer.child.stdout.pipe(reader.child.stdin);
  reader.child.stdout.resume();
  try {
    const read = await reader.ended;
    if (!read.ok) {
      stop();
      writer.child.stdout.destroy();
    } else writer.child.stdout.resume();
    const written = await writer.ended;
    end.throwIfAborted();
    const failed = [read, written].find(({ ok }) => !ok);
    if (failed !== undefined) throw new UserError(failed.errors || 'the connection to a container was lost');
    return read.errors;
  } finally {
    end.removeEventListener('abort', stop);
  }
}

/** Starts a program, and leaves its pipes and its end to the caller. */
export function startProgram(program: Program) {
  const child = program.session.engine.spawn(execArguments(program), { detached: true });
  const errors = collectErrors(child);
  // a program that fails stops reading, and tells why itself
  child.stdin.on('error', () => undefined);
  return { child, ended: waitForExit(child).then((status) => ({ ok: status === 0, errors: errors() })) };
}
