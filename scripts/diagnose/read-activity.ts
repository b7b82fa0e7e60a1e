/** Reads what is going on in one server: its sessions, their locks, and its slots. All of that is in shared memory. */
import * as z from 'zod';
import { shownStatement } from './statement-text.js';

/** Runs a SELECT in one database of one server. Its rows come as JSON, so a bigint that must be exact is cast to text. */
export type Ask = (text: string, values?: readonly unknown[]) => Promise<unknown[]>;

const session = z.object({
  pid: z.number(),
  /** PostgreSQL's backend_type. */
  type: z.string(),
  role: z.string().nullable(),
  database: z.string().nullable(),
  application: z.string(),
  state: z.string().nullable(),
  waitEvent: z.string().nullable(),
  statement: z.string().transform(shownStatement),
  /** When the process began, and when its transaction did, as exact as the server has them. */
  connectedAt: z.string(),
  beganAt: z.string().nullable(),
  /** The age of its transaction, and the time for which it has been in its state. */
  seconds: z.number().nullable(),
  stateSeconds: z.number().nullable(),
  /** By how many transactions it holds vacuum back; null if it does not. */
  heldBack: z.number().nullable(),
  /** It vacuums, analyzes or builds an index. */
  isMaintenance: z.boolean(),
});

/** The slotsync worker gives each of its short transactions the time at which the process began. */
const sessions = `
  select pid, backend_type as type, usename as role, datname as database, coalesce(application_name, '') as application,
         state, wait_event as "waitEvent", coalesce(query, '') as statement,
         backend_start::text as "connectedAt", xact_start::text as "beganAt",
         case when backend_type <> 'slotsync worker' then extract(epoch from clock_timestamp() - xact_start) end as seconds,
         extract(epoch from clock_timestamp() - state_change) as "stateSeconds",
         case when pid not in (select pid from pg_stat_progress_vacuum)
              then greatest(age(backend_xmin), age(backend_xid)) end as "heldBack",
         pid in (select pid from pg_stat_progress_vacuum union all select pid from pg_stat_progress_analyze
                 union all select pid from pg_stat_progress_create_index) as "isMaintenance"
    from pg_stat_activity
   where pid <> pg_backend_pid() and backend_type <> 'parallel worker' and backend_start is not null`;

const wait = z.object({
  pid: z.number(),
  seconds: z.number(),
  /** PostgreSQL's locktype. */
  lock: z.string(),
  /** The OIDs of the database and the relation, as `5/16384`; null for a lock on something else. */
  relation: z.string().nullable(),
  blockers: z.array(z.number()),
  /** The names of the prepared transactions among its blockers. */
  prepared: z.array(z.string()),
});

/** For each mode, those that conflict with it. PostgreSQL names every prepared transaction that blocks as process 0. */
const conflicts = `(values
  ('AccessShareLock', 'AccessExclusive'), ('RowShareLock', '(Access)?Exclusive'),
  ('RowExclusiveLock', 'Share|ShareRowExclusive|(Access)?Exclusive'),
  ('ShareUpdateExclusiveLock', 'Share.*|(Access)?Exclusive'), ('ShareLock', '.*Exclusive'),
  ('ShareRowExclusiveLock', 'Share|.*Exclusive'), ('ExclusiveLock', 'RowShare|Share|.*Exclusive'), ('AccessExclusiveLock', '.*')
) conflicts (wanted, held)`;

const locks = `
  with locks as materialized (
    select *, (locktype, database, relation, page, tuple, virtualxid, transactionid, classid, objid, objsubid)::text as tag
      from pg_locks where not granted or pid is null)`;

/** pg_blocking_pids() does not know a standby's replay. That waits only for exclusive locks, so every holder blocks it. */
const waits = `${locks}
  select leader as pid, coalesce(extract(epoch from clock_timestamp() - w.waitstart), 0) as seconds, w.locktype as lock,
         case when w.locktype = 'relation' then w.database || '/' || w.relation end as relation,
         case when backend_type = 'startup'
              then array(select distinct h.pid from pg_locks h
                          where h.granted and (h.database, h.relation) = (w.database, w.relation) and h.pid <> w.pid)
              else array(select distinct b from unnest(pg_blocking_pids(leader)) b where b <> 0) end as blockers,
         array(select distinct gid
                 from locks h join locks own using (virtualtransaction)
                 join pg_prepared_xacts on transaction = own.transactionid, ${conflicts}
                where h.pid is null and own.pid is null and h.tag = w.tag and wanted = w.mode
                  and h.mode ~ ('^(' || held || ')Lock$')) as prepared
    from locks w join pg_stat_activity a using (pid),
         coalesce(case when backend_type = 'parallel worker' then leader_pid end, pid) leader
   where not w.granted`;

/** A standby's replay takes these locks too, for as long as their transaction on the primary lasts. */
const exclusiveLock = z.object({
  pid: z.number().nullable(),
  prepared: z.string().nullable(),
  relations: z.array(z.string()),
});

const exclusiveLocks = `
  with locks as materialized (select * from pg_locks where granted and mode in ('AccessExclusiveLock', 'ExclusiveLock'))
  select pid, (select gid from locks own join pg_prepared_xacts on transaction = own.transactionid
                where own.pid is null and own.virtualtransaction = l.virtualtransaction limit 1) as prepared,
         array_agg(database || '/' || relation) as relations
    from locks l where locktype = 'relation' and mode = 'AccessExclusiveLock' and not pg_is_in_recovery()
   group by pid, virtualtransaction`;

const prepared = z.object({
  name: z.string(),
  role: z.string().nullable(),
  database: z.string(),
  seconds: z.number(),
  heldBack: z.number(),
});

const preparedTransactions = `
  select gid as name, owner as role, database, extract(epoch from clock_timestamp() - prepared) as seconds,
         age(transaction) as "heldBack"
    from pg_prepared_xacts where not pg_is_in_recovery() order by prepared`;

const slot = z.object({
  name: z.string(),
  /** Null while a consumer is connected. */
  idleSeconds: z.number().nullable(),
  /** By how many transactions it holds back the vacuum of all tables, and that of the catalogs. */
  heldBack: z.number().nullable(),
  catalogsHeldBack: z.number().nullable(),
});

const slots = `
  select slot_name as name, age(xmin) as "heldBack", age(catalog_xmin) as "catalogsHeldBack",
         case when not active then coalesce(extract(epoch from clock_timestamp() - inactive_since), 0) end as "idleSeconds"
    from pg_replication_slots
   where (xmin is not null or catalog_xmin is not null) and invalidation_reason is null and not pg_is_in_recovery()`;

const database = z.object({
  name: z.string(),
  isTemplate: z.boolean(),
  isOpen: z.boolean(),
  /** A login, or a read of its catalogs, would wait for a lock. No lock_timeout applies that early in a login. */
  isLocked: z.boolean(),
});

/** The limit -2 marks a database whose DROP was interrupted. OIDs below 12000 are those of the catalogs. */
const databases = `
  select datname as name, datistemplate as "isTemplate", datallowconn as "isOpen", oid in (
           select case when locktype = 'object' then objid else database end from pg_locks
            where locktype = 'relation' and relation < 12000 and mode = 'AccessExclusiveLock'
               or locktype = 'object' and classid = 'pg_database'::regclass and mode in ('ShareLock', 'AccessExclusiveLock')
         ) is true as "isLocked"
    from pg_database where datconnlimit <> -2 order by oid`;

const facts = z.object({
  /** How many connections clients may have. */
  connections: z.number(),
  sendsFeedback: z.boolean(),
  /** On a standby: the age of the last transaction that it has replayed. */
  replaySeconds: z.number().nullable(),
  /** The schema of pg_stat_statements, quoted for SQL. */
  statementsSchema: z.string().nullable(),
});

const serverFacts = `
  select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
           - current_setting('reserved_connections')::int as connections,
         pg_is_in_recovery() and current_setting('hot_standby_feedback')::bool as "sendsFeedback",
         extract(epoch from clock_timestamp() - pg_last_xact_replay_timestamp()) as "replaySeconds",
         (select extnamespace::regnamespace::text from pg_extension where extname = 'pg_stat_statements') as "statementsSchema"`;

export type Session = z.infer<typeof session>;
export type Wait = z.infer<typeof wait>;
export type Prepared = z.infer<typeof prepared>;
export type Slot = z.infer<typeof slot>;
export type Activity = Awaited<ReturnType<typeof readActivity>>;

export async function rowsOf<T>(ask: Ask, row: z.ZodType<T>, text: string, values?: readonly unknown[]): Promise<T[]> {
  return z.array(row).parse(await ask(text, values));
}

export async function readActivity(ask: Ask) {
  const read = await Promise.all([
    rowsOf(ask, facts, serverFacts),
    rowsOf(ask, session, sessions),
    rowsOf(ask, wait, waits),
    rowsOf(ask, exclusiveLock, exclusiveLocks),
    rowsOf(ask, prepared, preparedTransactions),
    rowsOf(ask, slot, slots),
    rowsOf(ask, database, databases),
  ]);
  return {
    ...facts.parse(read[0][0]),
    ...{ sessions: read[1], waits: read[2], exclusiveLocks: read[3] },
    ...{ prepared: read[4], slots: read[5], databases: read[6] },
  };
}
