/** The jobs of pg_cron. A server keeps them all in one database, which need not be the one in which they run. */
import { shownName } from '../../../../cluster/catalog.js';
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import { count, listSome } from '../../../plan/format.js';
import type { Import } from '../types.js';

export interface CronJob {
  readonly id: string;
  readonly name: string | null;
  readonly schedule: string;
  readonly command: string;
  readonly database: string;
  readonly user: string;
  readonly isSuperuser: boolean;
  readonly isActive: boolean;
}

/** @returns the database that cron.database_name names, if pg_cron is loaded and that database exists */
async function findHome(session: Session): Promise<string | undefined> {
  const select =
    "select datname as name from pg_database join pg_settings s on datname = setting where s.name = 'cron.database_name'";
  return (await readRows<{ name: string }>(session, select))[0]?.name;
}

/** The jobs in the session's database, and the roles that may schedule some. @returns undefined without pg_cron */
export async function readCron(session: Session): Promise<{ jobs: CronJob[]; users: string[] } | undefined> {
  const json = await runSql(
    session,
    `select exists (select from pg_extension where extname = 'pg_cron') as has_cron \\gset
     \\if :has_cron
     select json_build_object(
       'jobs', array(select json_build_object('id', jobid::text, 'name', to_json(j) -> 'jobname', 'schedule', schedule, 'command', command,
                              'database', database, 'user', username, 'isSuperuser', coalesce(rolsuper, false), 'isActive', active)
                       from cron.job j left join pg_roles on rolname = username order by jobid),
       'users', array(select rolname from pg_namespace, aclexplode(nspacl) join pg_roles r on r.oid = grantee
                       where nspname = 'cron' and privilege_type = 'USAGE' and not rolsuper));
     \\endif`,
  );
  return json.trim() === '' ? undefined : (JSON.parse(json) as { jobs: CronJob[]; users: string[] });
}

async function readOldCron({ workspace: { old }, address }: Pick<Import, 'workspace' | 'address'>) {
  // the old server may have been started without the library, to stop the jobs
  const [own, home = 'postgres'] = await Promise.all([readCron(old), findHome(old)]);
  const isHome = own !== undefined || home === address.database;
  const exists = async () =>
    (await readRows(old, `select from pg_database where datname = ${literal(home)} and datallowconn`)).length > 0;
  const all = (isHome || !(await exists()) ? own : await readCron({ ...old, database: home }))?.jobs ?? [];
  return { own, jobs: all.filter(({ database }) => database === address.database) };
}

/** The old server's jobs that run in the old database. */
export async function findCronJobs(run: Pick<Import, 'workspace' | 'address'>): Promise<CronJob[]> {
  return (await readOldCron(run)).jobs;
}

/**
 * Adds the jobs that are not there yet. A job keeps its id if that is free, because an application may have stored it. A
 * name that its role uses for another job gets the database's name appended.
 */
function scheduleSql(jobs: readonly CronJob[], database: string): string {
  return `
    lock table cron.job in share row exclusive mode;
    select from setval('cron.jobid_seq', greatest((select last_value from cron.jobid_seq), ${jobs.map(({ id }) => id).join(', ')}));
    insert into cron.job (jobid, jobname, schedule, command, nodename, nodeport, database, username, active)
    select case when id in (select jobid from cron.job) then nextval('cron.jobid_seq') else id end,
           case when exists (select from cron.job where (jobname, username) = (j.name, j.user)) or place > 1
                then format('%s (%s, %s)', name, ${literal(database)}, id) else name end,
           schedule, command, current_setting('cron.host'), current_setting('port')::int, ${literal(database)}, j.user, "isActive"
      from (select *, count(name) over (partition by name, j.user order by id) as place
              from json_to_recordset(${literal(JSON.stringify(jobs))})
                   j (id bigint, name text, schedule text, command text, "user" text, "isActive" boolean)) j
     where not exists (select from cron.job had
                        where (had.schedule, had.command, had.database, had.username) = (j.schedule, j.command, ${literal(database)}, j.user));`;
}

/** Creates pg_cron in the cluster, with the old database's jobs. It can be repeated. @returns notes */
export async function startCron(run: Import, primary: Session): Promise<string[]> {
  const { own, jobs } = await readOldCron(run);
  if (own === undefined && jobs.length === 0) return [];
  const home = await findHome(primary);
  if (home === undefined)
    throw new UserError(
      `the old database's jobs need pg_cron; add it to preloadLibraries, set cron.database_name to ${shownName(run.database)} in postgresSettings, deploy, and run this again`,
    );
  // a superuser's job would run the functions that now belong to the database's owner
  const superusers = await readRows<{ name: string }>(primary, 'select rolname as name from pg_roles where rolsuper');
  // on the old server, `postgres` may be an ordinary role
  const isOwners = ({ isSuperuser, user }: CronJob) =>
    isSuperuser ? !run.asSuperuser : superusers.some(({ name }) => name === user);
  const userOf = (job: CronJob) => (isOwners(job) ? run.owner : job.isSuperuser ? 'postgres' : job.user);
  const moved = jobs.map((job) => ({ ...job, user: userOf(job) }));
  const users = home === run.database ? (own?.users ?? []) : [];
  await runSql(
    { ...primary, database: home },
    `begin;
     create extension if not exists pg_cron;
     select format('grant usage on schema cron to %I', rolname) from pg_roles where rolname = any (array[${users.map(literal).join(', ')}]::name[]) \\gexec
     ${moved.length === 0 ? '' : scheduleSql(moved, run.database)}
     commit`,
  );
  const names = (some: readonly CronJob[]) =>
    listSome(some.map(({ id, name }) => (name === null ? id : shownName(name))));
  const notes: [readonly CronJob[], string][] = [
    [jobs.filter(({ isActive }) => !isActive), 'these jobs of pg_cron were off on the old server, and stay off'],
    [jobs.filter(isOwners), `these jobs of pg_cron run as ${shownName(run.owner)}, and not as a superuser`],
    [
      own?.jobs.filter((job) => !jobs.includes(job)) ?? [],
      'these jobs of pg_cron run in other databases, and were not copied',
    ],
  ];
  return [
    `pg_cron has ${count(jobs.length, 'job')} of the old database in ${shownName(home)}; the log of their runs was not copied`,
    ...notes.filter(([some]) => some.length > 0).map(([some, text]) => `${text}: ${names(some)}`),
  ];
}
