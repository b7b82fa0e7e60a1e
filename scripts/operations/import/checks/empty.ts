/** The copy takes the place of the declared database, so whatever that has is lost. */
import { shownName } from '../../../../cluster/catalog.js';
import { readRows, type Session } from '../../../access/programs.js';
import { UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import { isUsers } from '../../backups/database/contents.js';
import { readCron } from '../load/cron.js';

/** A deploy creates extensions, their schemas and rights, so these do not count. The rows of tables are not read. */
const objectsSql = `
  with objects (catalog, id) as (
    select tableoid, oid from pg_class o where relkind in ('r', 'p', 'v', 'm', 'S', 'f', 'c') and relpersistence <> 't' and ${isUsers('o')}
    union all
    select tableoid, oid from pg_proc o where pronamespace::regnamespace::text !~ '^pg_temp_' and ${isUsers('o')}
    union all
    select tableoid, oid from pg_type o where typtype in ('d', 'e', 'r') and ${isUsers('o')}
    union all
    select 'pg_largeobject'::regclass, oid from pg_largeobject_metadata
    union all
    select tableoid, oid from pg_publication
    union all
    select tableoid, oid from pg_subscription where subdbid = (select oid from pg_database where datname = current_database())
  )
  select pg_describe_object(catalog, id, 0) as description, count(*) over () as total from objects limit 5`;

/** Undefined if `database` is empty. pg_cron may keep the jobs of other databases in it, so those count. */
export async function whyNotEmpty(session: Session, database: string): Promise<string | undefined> {
  const [objects, cron] = await Promise.all([
    readRows<{ description: string; total: number }>({ ...session, database }, objectsSql),
    readCron({ ...session, database }),
  ]);
  const jobs = (cron?.jobs ?? []).map((job) => `job ${job.id} of pg_cron for database ${shownName(job.database)}`);
  const total = (objects[0]?.total ?? 0) + jobs.length;
  if (total === 0) return undefined;
  const some = someOf([...objects.map(({ description }) => description), ...jobs], 5, total);
  return terminalLine(
    `database ${shownName(database)} of the cluster is not empty, and an import overwrites nothing: it has ${some}; declare another database and name it with --database, or drop these if you no longer need them`,
  );
}

/** @param session the superuser's, on the primary @throws UserError unless `database` is empty */
export async function expectEmpty(session: Session, database: string): Promise<void> {
  const problem = await whyNotEmpty(session, database);
  if (problem !== undefined) throw new UserError(problem);
}
