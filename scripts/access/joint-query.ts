/** Sends several SELECTs as one statement, because each round trip to a distant machine counts. */
import { setImmediate } from 'node:timers/promises';
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import { codeOf } from '../lib/errors.js';
import type { Sql, SqlRow } from './sql.js';

type Part = { readonly text: string } & Pick<Parameters<Sql['query']>[2], 'values'>;

/** The rows of each part. They come as JSON, so a bigint is a number and a time is text. @throws if any part fails */
export async function queryJointly(sql: Sql, endpoint: Endpoint, parts: readonly Part[], deadline: number) {
  const values: unknown[] = [];
  const columns = parts.map(({ text, values: own = [] }, index) => {
    const renumbered = text.replaceAll(/\$(\d+)/g, (_, number) => `$${values.length + Number(number)}`);
    values.push(...own);
    return `(select json_agg(part) from (${renumbered}) part) as part${index}`;
  });
  const [row] = await sql.query(endpoint, `select ${columns.join(', ')}`, { values, deadline });
  return parts.map((_, index) => (row?.[`part${index}`] ?? []) as SqlRow[]);
}

/** Whether a server has refused the statement, by an SQLSTATE that is not of a login or of a session's end. */
export function isStatementError(error: unknown): boolean {
  return /^(?!08|28|3D|53300|57P)[\dFHPX][\dA-Z]{4}$/.test(codeOf(error));
}

/**
 * For readers that run at once: what they ask of a server together is one statement. If it refuses that, each is asked
 * alone. A server gets one statement at a time, since one that times out in its session's queue ends the one that runs.
 */
export function joining(sql: Sql): Sql {
  const turns = new Map<string, Promise<unknown>>();
  const waiting = new Map<string, { parts: Part[]; answers: Promise<SqlRow[][]> }>();
  const inTurn = async <T>(key: string, work: () => Promise<T>) => {
    const result = Promise.allSettled([turns.get(key), setImmediate()]).then(work);
    turns.set(key, result);
    return result;
  };
  const query: Sql['query'] = async (endpoint, text, { values = [], deadline }) => {
    const key = addressOf(endpoint);
    const ask = async (parts: readonly Part[]) => queryJointly(sql, endpoint, parts, deadline);
    const parts = waiting.get(key)?.parts ?? [];
    const send = async () => {
      waiting.delete(key);
      return ask(parts);
    };
    const answers = waiting.get(key)?.answers ?? inTurn(key, send);
    waiting.set(key, { parts, answers });
    const index = parts.push({ text, values }) - 1;
    try {
      return (await answers)[index] ?? [];
    } catch (error) {
      if (parts.length === 1 || !isStatementError(error)) throw error;
      return (await inTurn(key, async () => ask([{ text, values }]))).flat();
    }
  };
  return { ...sql, query };
}
