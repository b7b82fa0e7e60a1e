/** Finds servers whose access rules are damaged, or are not those of the others. */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, type ClusterView } from '../access/view.js';

/** images/server/node/postgres/access.sh writes that comment. */
const query = `select substring(pg_read_file(current_setting('hba_file')) from '# access rules: (\\w+)') as rules`;
const answer = z.array(z.object({ rules: z.string().nullable() }));

export async function readAccessProblems(
  sql: Sql,
  view: Pick<ClusterView, 'nodes'>,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<string[]> {
  const answers = await readEach(
    answeringServers(view),
    async ({ container, endpoint }) =>
      answer.parse(await sql.query(endpoint, query, { deadline })).map(({ rules }) => ({ container, rules })),
    onUnknown,
  );
  const servers = answers.flat();
  const closed = servers.filter(({ rules }) => rules === 'closed');
  const open = servers.filter(({ rules }) => rules !== 'closed');
  const fix = `${commandName('start')} sends them again`;
  return [
    ...closed.map(({ container }) => `${container} admits no client: its access rules are damaged or missing; ${fix}`),
    ...(new Set(open.map(({ rules }) => rules)).size > 1 ? [`the servers have different access rules; ${fix}`] : []),
  ];
}
