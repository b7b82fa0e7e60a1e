/** What writes to the old database although its clients are locked out. It changes nothing. */
import { shownName } from '../../../cluster/catalog.js';
import { readRows, runSql, type Session } from '../../access/programs.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import { UserError } from '../../lib/errors.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { someOf } from '../../preflight/findings.js';
import { applicationName } from './names.js';
import type { Import } from './types.js';

export interface Writers {
  readonly superusers: readonly { pid: number; role: string; application: string; client: string | null }[];
  /** The kinds of the background workers that are connected. */
  readonly workers: readonly string[];
  readonly cronJobs: readonly string[];
  readonly timescaleJobs: readonly string[];
  readonly hasPartman: boolean;
  readonly subscriptions: readonly string[];
  readonly prepared: readonly string[];
}

/** These write no rows, or are judged by their jobs. */
const judgedOtherwise =
  '^(client backend|autovacuum worker|parallel worker|walsender|logical replication|pg_cron launcher|TimescaleDB Background Worker Scheduler)';

/** A session that leaves within three seconds, such as that of a monitor, is no reason to refuse. */
function lastingSql(run: Import): string {
  const others = `pg_stat_activity a left join pg_roles r on r.oid = usesysid
    where datname = current_database() and application_name <> ${literal(applicationName(run))}
      and backend_start < current_setting('pgraft_import.since')::timestamptz
      and (backend_type = 'client backend' and rolsuper or backend_type !~ ${literal(judgedOtherwise)})`;
  const wait = `begin
    for attempt in 1..30 loop
      exit when not exists (select from ${others});
      perform pg_sleep(0.1), pg_stat_clear_snapshot();
    end loop;
  end`;
  return `
    select from set_config('pgraft_import.since', now()::text, false) \\gset
    do ${literal(wait)};
    select json_build_object(
      'superusers', array(select json_build_object('pid', pid, 'role', rolname, 'application', application_name, 'client', client_addr)
                            from ${others} and backend_type = 'client backend' order by pid),
      'workers', array(select distinct backend_type from ${others} and backend_type <> 'client backend'),
      'hasPartman', exists (select from pg_settings, regexp_split_to_table(setting, ',') one
                             where name = 'pg_partman_bgw.dbname' and current_database() in (lower(trim(one)), trim(one, ' "'))),
      'subscriptions', array(select subname from pg_subscription join pg_database d on d.oid = subdbid
                              where subenabled and datname = current_database()),
      'prepared', array(select gid from pg_prepared_xacts where database = current_database()),
      'cronDatabase', (select datname from pg_settings join pg_database on datname = setting
                        where name = 'cron.database_name' and datallowconn
                          and current_setting('cron.launch_active_jobs', true) is distinct from 'off'),
      'hasScheduler', exists (select from pg_stat_activity where datname = current_database()
                                 and backend_type = 'TimescaleDB Background Worker Scheduler'))`;
}

/** @param select of one column `name`, with `%s` for that table of the extension. No row without the extension */
async function readJobs(session: Session, extension: string, table: string, select: string): Promise<string[]> {
  const [found] = await readRows<{ name: string }>(
    session,
    `select c.oid::regclass::text as name from pg_extension e join pg_depend d on (refclassid, refobjid) = (e.tableoid, e.oid)
       join pg_class c on (classid, objid) = (c.tableoid, c.oid)
      where deptype = 'e' and extname = ${literal(extension)} and relname = ${literal(table)} and relkind = 'r'`,
  );
  if (found === undefined) return [];
  const jobs = await readRows<{ name: string }>(
    session,
    select.replace('%s', () => found.name),
  );
  return jobs.map(({ name }) => name);
}

export async function readWriters(run: Import): Promise<Writers> {
  const { old } = run.workspace;
  type Seen = Omit<Writers, 'cronJobs' | 'timescaleJobs'> & { cronDatabase: string | null; hasScheduler: boolean };
  const { cronDatabase, hasScheduler, ...seen } = JSON.parse(await runSql(old, lastingSql(run))) as Seen;
  // each run of any job is logged in pg_cron's own database
  const cronSql = `select coalesce(jobname, jobid::text) as name from %s
                    where active and ${literal(run.address.database)} in (database, current_database()) order by jobid`;
  const timescaleSql = 'select application_name as name from %s where scheduled and id >= 1000 order by id';
  return {
    ...seen,
    cronJobs:
      cronDatabase === null ? [] : await readJobs({ ...old, database: cronDatabase }, 'pg_cron', 'job', cronSql),
    timescaleJobs: hasScheduler ? await readJobs(old, 'timescaledb', 'bgw_job', timescaleSql) : [],
  };
}

/** One line for each kind of writer, with the way to stop it. Pure. */
export function writerProblems(writers: Writers): string[] {
  const line = (names: readonly string[], text: (list: string) => string) =>
    names.length === 0 ? [] : [terminalLine(text(someOf(names)))];
  const sessions = writers.superusers.map(
    ({ pid, role, application, client }) =>
      `${shownName(role)} (process ${pid}, ${application || 'no application name'}, from ${client ?? 'a local socket'})`,
  );
  const reload = 'SELECT pg_reload_conf()';
  return [
    ...line(sessions, (list) => `A superuser is connected: ${list}. Stop that application, or close that session.`),
    ...line(
      writers.cronJobs.map(shownName),
      (list) =>
        `pg_cron has active jobs: ${list}. Stop them with ALTER SYSTEM SET cron.launch_active_jobs = off and ${reload}.`,
    ),
    ...line(
      writers.timescaleJobs.map(shownName),
      (list) =>
        `TimescaleDB runs jobs: ${list}. Stop them with SELECT _timescaledb_functions.stop_background_workers().`,
    ),
    ...(writers.hasPartman
      ? [`The worker of pg_partman maintains it. Take the database out of pg_partman_bgw.dbname, and run ${reload}.`]
      : []),
    ...line(writers.workers, (list) => `A background worker is connected: ${list}. Stop that worker.`),
    ...line(
      writers.subscriptions.map(shownName),
      (list) => `It has enabled subscriptions: ${list}. Stop them with ALTER SUBSCRIPTION … DISABLE.`,
    ),
    ...line(
      writers.prepared.map(shownName),
      (list) => `It has prepared transactions: ${list}. End them with COMMIT PREPARED or ROLLBACK PREPARED.`,
    ),
  ];
}

/** @throws UserError */
export async function expectNoWriters(run: Import): Promise<void> {
  const problems = writerProblems(await readWriters(run));
  if (problems.length === 0) return;
  const lines = problems.map((problem) => `- ${problem}`).join('\n');
  throw new UserError(
    `the old database could still be written after the lock-out, and those writes would be lost:\n${lines}`,
  );
}
