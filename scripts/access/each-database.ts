/** Asks each database of a server, for what only a session in that database can see. */
import * as z from 'zod';
import { askFunction, withSession, type Answer } from './ask-server.js';
import type { Docker } from './docker.js';
import { escapeLiteral } from './sql.js';

/** A query for something that most databases do not have. */
export interface DatabaseQuestion {
  /** Its FROM and WHERE clauses. */
  readonly rows: string;
  /** The arguments of json_build_object() for each row. The key `database` is added. */
  readonly fields: string;
  readonly orderBy: string;
}

export interface DatabaseSurvey {
  /** For each question, its rows of all databases. */
  readonly answers: readonly (readonly unknown[])[];
  /** The databases that allow no connections. */
  readonly closed: readonly string[];
  /** The errors of other databases that could not be read. */
  readonly unread: readonly string[];
}

export interface SurveyOptions {
  /** Milliseconds. */
  readonly deadline: number;
  /** Each takes a connection; the oldest come first. @default - all */
  readonly databases?: number;
}

/** Reads the key `database` of a row. */
export const databaseName = z.string().transform((hex) => Buffer.from(hex, 'hex').toString());

const line = z.looseObject({ question: z.number().optional(), closed: z.string().optional() });

// As text, the name would be converted from its database's encoding, in which it is not stored.
const nameInHex = String.raw`encode(replace(current_database(), '\', '\\')::bytea, 'hex')`;

const closed = `select json_build_object('closed', datname) from pg_database where not datallowconn and datname <> 'template0'`;

function detailsOf(questions: readonly DatabaseQuestion[]): string {
  const selects = questions.map(
    ({ rows, fields, orderBy }, index) =>
      `select json_build_object('question', ${index}, 'database', ${nameInHex}, ${fields}) ${rows} order by ${orderBy}`,
  );
  return selects.join(';\n');
}

/** A script for psql that prints those of the databases `names` that have no row. It tries only names that need no escape. */
function quickPass(names: string, questions: readonly DatabaseQuestion[]): string {
  const hasNone = questions.map(({ rows }) => `not exists (select ${rows})`).join(' and ');
  const nameIfNone = escapeLiteral(`select current_database() where ${hasNone}`);
  return String.raw`
  select format(E'\\connect "%s"\n%s;', datname, ${nameIfNone}) from (${names}) listed where datname ~ '^[A-Za-z0-9_]+$'`;
}

// Starting psql, and planning the details, each take longer than a session. So one psql first goes through all databases,
// until a connection fails. Those that it has not found current get their own.
const script = String.raw`
  set -o pipefail
  ${askFunction}
  current=" $(ask postgres "$3" | psql -XAtq --username postgres --dbname postgres 2>/dev/null | tr '\n' ' ') "
  ask postgres "$1" &&
    ask postgres "$2" --record-separator-zero | while IFS= read -r -d '' database; do
      if [[ $database != *' '* && $current == *" $database "* ]]; then continue
      elif lines=$(ask "$database" "$4" 2>&1); then printf '%s\n' "$lines"
      else printf 'unread %s\n' "$(tr '\n' ' ' <<<"$database: $lines" | sed 's/ *$//')"; fi
    done`;

/** @throws UserError only when Docker itself does not answer */
export async function askEachDatabase(
  docker: Pick<Docker, 'exec'>,
  container: string,
  questions: readonly DatabaseQuestion[],
  { deadline, databases }: SurveyOptions,
): Promise<Answer<DatabaseSurvey>> {
  // -2 marks a database whose DROP was interrupted
  const names = `select datname from pg_database where datallowconn and datconnlimit <> -2 order by oid limit ${databases ?? 'all'}`;
  const statements = [closed, names, quickPass(names, questions), detailsOf(questions)];
  const command = [...withSession, 'bash', '-c', script, 'bash', ...statements];
  const { ok, stdout, problem, timedOut } = await docker.exec(container, command, { deadline });
  if (!ok)
    return { ok, down: false, problem: timedOut === true ? `it did not answer in ${deadline / 1000} s` : problem };
  const lines = stdout.split('\n');
  // other lines are warnings of PostgreSQL
  const rows = lines.filter((one) => one.startsWith('{')).map((one) => line.parse(JSON.parse(one)));
  const errors = lines.flatMap((one) => /^unread (.*)/.exec(one)?.[1] ?? []);
  return {
    ok,
    value: {
      answers: questions.map((_, index) => rows.filter(({ question }) => question === index)),
      closed: rows.flatMap((row) => row.closed ?? []),
      unread: errors.filter((error) => !/database ".*" does not exist/.test(error)),
    },
  };
}
