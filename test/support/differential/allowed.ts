/**
 * The only ways in which a pool may differ from a direct connection. docs/reference/pooler.md lists the same ones.
 * Some are left out of the sequences, some are masked in the answers, and the others are recognised when they occur.
 */
import type { Parameters } from './line.js';
import { sync } from './requests.js';
import { hasAnswer, type Exchange } from './transcript.js';

// Left out of the sequences. These also never ask whether pg_temp exists, never read pg_backend_pid(), random() or the names of drivers' statements on the
// server, keep unnamed statements far below 16 MiB, and log in with no other parameters than the six that a pool accepts.

const mark = '/* momentary */ ';

/**
 * A pool may parse a statement again at a later use. This marks one whose meaning depends on the settings, the cursors or the
 * temporary objects of that moment. It is not used again after these may have changed.
 */
export const momentary = (sql: string) => mark + sql;
export const isMomentary = (sql: string) => sql.includes(mark);

/**
 * A shared statement may have a generic plan where the client's own would not, or the other way round. An error that the
 * planner can foresee then moves between the Bind and the Execute. So a parameter can fail only at its input or in a row.
 */
export const divisionByParameter = 'select 100 / ($1::int + n) as quotient from generate_series(0, 0) n';
export const mayHaveTextParameter = (sql: string) => !sql.includes('$1::int');

/** SQL does not know a driver's names for its statements, except in a DEALLOCATE that is alone in its query. */
export const mayShareQuery = (sql: string) => !/deallocate (?!all)/i.test(sql);

/** A function cannot free a driver's statements. */
export const mayRunInFunction = (sql: string) => sql !== 'deallocate all';

/** A custom setting that the client has not set may be empty or missing. */
export const readCustomSetting = (name: string) => `coalesce(current_setting('${name}', true), '')`;

/** After a COPY by Execute and Sync, a Sync must directly follow the CopyDone or CopyFail. */
export const afterCopyByExecute = [sync];

// Masked in the answers.

/** The server's own spelling of a startup value may come later than the login, or never. */
export function misspelledParameters(startup: Parameters, directGreeting: readonly string[]): string[] {
  return Object.keys(startup).filter((name) => !directGreeting.includes(`S${name}\0${startup[name] ?? ''}\0`));
}

export function masked(answers: readonly string[], misspelled: readonly string[]): string[] {
  return answers
    .filter((answer) => !misspelled.some((name) => answer.startsWith(`S${name}\0`)))
    .map((answer) => {
      // the process and the temporary schema are those of the server connection
      if (answer.startsWith('A')) return `A${answer.slice(5)}`;
      return /^[EN]/.test(answer) ? answer.replace(/pg_temp_\d+/g, 'pg_temp') : answer;
    });
}

/** An error may give the server's name for a statement in place of the client's. */
export function isSameAnswer(direct: string, pool: string): boolean {
  if (direct === pool) return true;
  const [before = '', after] = pool.split(/PGBOUNCER_\d+/);
  return pool.startsWith('E') && after !== undefined && direct.startsWith(before) && direct.endsWith(after);
}

// Recognised when they occur.

export interface Difference {
  readonly direct: Exchange;
  readonly pool: Exchange;
  /** The session's earlier exchanges on the direct connection. */
  readonly earlier: readonly Exchange[];
}

export interface Allowance {
  readonly name: string;
  /** Whether the two sessions are still in the same state afterwards. Otherwise the comparison of this session ends. */
  readonly goesOn?: boolean;
  applies(difference: Difference): boolean;
}

/** Whether the request is a Bind or a Describe of a statement that the client has parsed at some time. */
function usesStatement({ direct: { request }, earlier }: Difference): boolean {
  const name = request.statement?.slice(0, 63);
  return (
    'BD'.includes(request.type) &&
    earlier.some((one) => hasAnswer(one, '1') && one.request.statement?.slice(0, 63) === name)
  );
}

/** The exchanges that were still open when the client sent this request to the pool. */
const unanswered = ({ pool, earlier }: Difference) => earlier.slice(pool.sentAfter);

export const allowances: readonly Allowance[] = [
  {
    name: 'a statement cannot be parsed again in an aborted transaction',
    applies: (difference) =>
      usesStatement(difference) && difference.direct.status === 'E' && hasAnswer(difference.pool, 'E25P02'),
  },
  {
    name: "a Describe that parses its statement again takes the transaction's snapshot",
    applies: ({ pool, earlier }) =>
      hasAnswer(pool, 'E25001|SERROR|MSET TRANSACTION') &&
      earlier.slice(earlier.findLastIndex((one) => hasAnswer(one, 'ZI')) + 1).some((one) => hasAnswer(one, 't')),
  },
  {
    name: 'a Parse behind an unanswered Execute replaces a statement',
    applies: (difference) =>
      hasAnswer(difference.direct, 'E42P05') &&
      hasAnswer(difference.pool, '1') &&
      unanswered(difference).findLast(({ request }) => 'ES'.includes(request.type))?.request.type === 'E',
  },
  {
    name: 'a statement outlives a DEALLOCATE ALL or DISCARD ALL until that is answered',
    applies: (difference) =>
      hasAnswer(difference.direct, 'E26000') &&
      (usesStatement(difference) || hasAnswer(difference.pool, 'CDEALLOCATE')) &&
      unanswered(difference).some((one) => hasAnswer(one, 'CDEALLOCATE ALL') || hasAnswer(one, 'CDISCARD ALL')),
  },
  {
    name: 'a DEALLOCATE by Execute works only in the unnamed portal, directly after its Bind',
    applies: ({ direct: { request, answers }, pool, earlier }) =>
      request.type === 'E' &&
      answers.includes('CDEALLOCATE\0') &&
      hasAnswer(pool, 'E26000') &&
      (request.portal !== '' || earlier.findLast((one) => !'DH'.includes(one.request.type))?.request.type !== 'B'),
  },
  {
    name: 'the server connection decides whether temp_buffers may still be set',
    applies: ({ direct, pool }) =>
      [direct, pool].some((one) => hasAnswer(one, 'E22023|SERROR|Minvalid value for parameter "temp_buffers"')),
  },
  {
    name: 'currval() and lastval() fail in a later transaction',
    goesOn: true,
    applies: ({ direct, pool }) =>
      /^select (currval|lastval)\(/.test(direct.request.sql ?? '') &&
      direct.status === 'I' &&
      hasAnswer(pool, 'E55000'),
  },
];
