/** Asks the servers what a run must know before it reads their data. No table is queried. */
import * as z from 'zod';
import { deadlineFor, type Inspection } from './inspection.js';
import type { Server } from './replay.js';

/**
 * A clone, a rewind and a restore each start from a new backup_label, which PostgreSQL then renames. Files that were
 * copied back by other means have a new time of change. A restart changes neither.
 */
const factsSql = `
  select concat_ws(' ', system_identifier, extract(epoch from (pg_stat_file('PG_VERSION')).change)::bigint,
                   extract(epoch from (pg_stat_file('backup_label.old', true)).change)::bigint,
                   encode(sha256(pg_read_binary_file('backup_label.old', true)), 'hex')) as identity,
         current_setting('max_connections')::int
           - (select count(*)::int from pg_stat_get_activity(null) where backend_type = 'client backend') as "freeConnections"
    from pg_control_system()`;

const factsSchema = z.object({
  /** Changes when the server's data is replaced. */
  identity: z.string(),
  freeConnections: z.number(),
});

/** A server that does not answer is left out, and is a gap. */
export async function factsOf(inspection: Inspection): Promise<Map<Server, z.infer<typeof factsSchema>>> {
  return inspection.withSessions({}, async (sql) =>
    inspection.ask(inspection.servers, { check: 'pages' }, async ({ endpoint }) =>
      factsSchema.parse((await sql.query(endpoint, factsSql, { deadline: deadlineFor() }))[0]),
    ),
  );
}
