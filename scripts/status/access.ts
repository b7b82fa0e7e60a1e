/** Finds servers whose access rules are damaged, or are not those of the others. */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import type { OnUnknown, Sql } from '../access/sql.js';
import type { ClusterView } from '../access/view.js';
import { messageOf } from '../lib/errors.js';

/** images/server/node/postgres/access.sh writes that comment. */
const query = `select substring(pg_read_file(current_setting('hba_file')) from '# access rules: (\\w+)') as rules`;
const answer = z.array(z.object({ rules: z.string().nullable() }));

export async function readAccessProblems(
  sql: Sql,
  { nodes }: Pick<ClusterView, 'nodes'>,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<string[]> {
  const asked = nodes.map(async ({ id, container, endpoint, postgres }) => {
    if (endpoint === undefined || !postgres.accepting) return [];
    try {
      return answer.parse(await sql.query(endpoint, query, { deadline })).map(({ rules }) => ({ container, rules }));
    } catch (error) {
      onUnknown(id, messageOf(error));
      return [];
    }
  });
  const servers = (await Promise.all(asked)).flat();
  const closed = servers.filter(({ rules }) => rules === 'closed');
  const open = servers.filter(({ rules }) => rules !== 'closed');
  const fix = `${commandName('start')} sends them again`;
  return [
    ...closed.map(({ container }) => `${container} admits no client: its access rules are damaged or missing; ${fix}`),
    ...(new Set(open.map(({ rules }) => rules)).size > 1 ? [`the servers have different access rules; ${fix}`] : []),
  ];
}
