/** Provides one of PostgreSQL's own extensions for the time of a check, and leaves the database as it was. */
import type { Sql } from '../status/sql.js';
import { deadlineFor, type Inspection, type Subject } from './inspection.js';

/** Tells ours from the user's own installation, also after a run that was killed. */
const comment = 'installed by pgraft-cluster verify, which removes it';

const findSql = `
  select extnamespace::regnamespace::text as schema, obj_description(oid, 'pg_extension') = '${comment}' as ours
    from pg_extension where extname = $1`;

/** @param work gets the extension's quoted schema; it is not called if the extension cannot be installed */
export async function withExtension(
  inspection: Inspection,
  name: 'amcheck' | 'pg_walinspect',
  subject: Subject,
  work: (schema: string) => Promise<void>,
): Promise<void> {
  const { primary } = inspection;
  const query = async (sql: Sql, text: string, values: readonly unknown[] = []) =>
    sql.query(primary.endpoint, text, { values, deadline: deadlineFor() });
  const install = async (sql: Sql) => {
    const [present] = await query(sql, findSql, [name]);
    if (present !== undefined) return String(present['schema']);
    await query(sql, `create extension ${name} schema pg_catalog; comment on extension ${name} is '${comment}'`);
    return 'pg_catalog';
  };
  const remove = async (sql: Sql) => {
    const [present] = await query(sql, findSql, [name]);
    if (present?.['ours'] === true) await query(sql, `drop extension ${name}`);
  };
  await inspection.withSessions({ database: subject.database ?? 'postgres', lasting: true }, async (sql) => {
    try {
      const schema = (await inspection.ask([primary], subject, async () => install(sql))).get(primary);
      if (schema === undefined) {
        await inspection.skip(inspection.standbys, subject, `${name} cannot be installed on the primary`);
        return;
      }
      await inspection.catchUp();
      await work(schema);
    } finally {
      // after a failover the next run removes it
      await remove(sql).catch(() => undefined);
    }
  });
}
