/** Lets a fake that knows single statements answer those of queryJointly(). */
import type { Sql, SqlRow } from '../../../scripts/access/sql.js';

export function byParts(sql: Sql): Sql {
  return {
    ...sql,
    query: async (endpoint, text, options) =>
      answerParts(text, options.values ?? [], async (part, values) =>
        sql.query(endpoint, part, { ...options, values }),
      ),
  };
}

export async function answerParts(
  text: string,
  values: readonly unknown[],
  answer: (text: string, values: readonly unknown[]) => SqlRow[] | Promise<SqlRow[]>,
): Promise<SqlRow[]> {
  const parts = [...text.matchAll(/\(select json_agg\(part\) from \(([^]*?)\) part\) as (part\d+)/g)];
  if (parts.length === 0) return answer(text, values);
  const columns = parts.map(async ([, part = '', name = '']) => {
    const own = [...part.matchAll(/\$(\d+)/g)].map(([, number]) => values[Number(number) - 1]);
    return [name, await answer(part, own)] as const;
  });
  return [Object.fromEntries(await Promise.all(columns))];
}
