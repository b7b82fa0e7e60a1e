/** Reads backlogs that can eventually stop a server or slow a failover: WAL, slots, transactions, locks and replay. */
import { statusLimit } from '../../cluster/health-limits.js';
import { readEach, type OnUnknown, type ServerEndpoint, type Sql } from '../access/sql.js';
import { pressure, type Pressure } from '../access/view-details.js';
import { gaugesFile, roomFile } from '../access/image/paths.js';

const query = `
  with here as (
    select pg_is_in_recovery() as standby, pg_size_bytes(current_setting('wal_segment_size')) as segment,
           case when pg_is_in_recovery() then coalesce(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) else pg_current_wal_lsn() end as lsn
  ), slots as (
    select slot_name as name, active, wal_status is not distinct from 'lost' as lost, greatest(pg_wal_lsn_diff(lsn, restart_lsn), 0) as bytes,
           standby and synced as copied
      from pg_replication_slots, here where (restart_lsn is not null or wal_status = 'lost') and not temporary
  ), gauges as (
    -- images/server/node/loop/gauges.sh
    select string_to_array(rtrim(pg_read_file('${gaugesFile}', true), e'\\n'), ' ')::bigint[] as gauge
  ), sessions as (
    select * from pg_stat_activity
     where backend_type = 'client backend' and usesysid is not null and pid <> pg_backend_pid() and xact_start is not null
  ), startup as (
    select *, pg_blocking_pids(pid) as blockers from pg_stat_activity
     where backend_type = 'startup' and (wait_event_type in ('Lock', 'BufferPin') or wait_event like 'RecoveryConflict%')
  )
  select (
    select json_build_object('failedAt', failed, 'waitsSince', late, 'bytes', waiting * segment)
      from (select case when last_failed_time > coalesce(last_archived_time, '-infinity') then last_failed_time end as failed, last_archived_time as archived
              from pg_stat_archiver) a,
           (select current_setting('archive_command') = '' and current_setting('archive_library') = '' as nowhere) n,
           (select count(*) as waiting, min(modification) as oldest from pg_ls_archive_statusdir() where name like '%.ready') f,
           lateral (select greatest(oldest, archived) as still) s,
           lateral (select case when waiting > 0 and not nowhere and still < now() - interval '${statusLimit('PgraftArchivingLate')} s' then still end as late) l
     where (current_setting('archive_mode') = 'always' or current_setting('archive_mode') = 'on' and not standby)
       and (failed is not null or late is not null or waiting > 0 and nowhere)
  ) as archiving, json_build_object(
    'bytes', (select coalesce(sum(size), 0) from pg_ls_waldir()),
    'expected', pg_size_bytes(current_setting('max_wal_size')) +
      greatest(pg_size_bytes(current_setting('wal_keep_size')), (select max(bytes) from slots)),
    'maximum', pg_size_bytes(current_setting('max_wal_size'))
  ) as wal, (
    select coalesce(json_agg(slots order by bytes desc), '[]') from slots where name not like 'pgraft\\_node\\_%' and not copied
  ) as slots, (
    select coalesce(json_agg(json_build_object('id', id::int, 'since', inactive_since, 'transactions', held) order by id), '[]')
      from pg_replication_slots, substring(slot_name from '^pgraft_node_([0-9]+)$') id, greatest(age(xmin), age(catalog_xmin)) held
     where id is not null and held is not null and inactive_since is not null and not standby
  ) as "absentMembers", (
    select coalesce(json_agg(json_build_object('gid', gid, 'database', database, 'since', prepared) order by prepared), '[]')
      from pg_prepared_xacts where not standby
  ) as prepared, (
    select json_build_object('pid', pid, 'user', usename, 'state', state, 'since', xact_start) from sessions
     where not standby and (backend_xmin is not null or backend_xid is not null) order by xact_start limit 1
  ) as transaction, (
    -- reading pg_locks briefly holds up all locking, so it is read only if a session waits
    select json_build_object('clients', count(*), 'longestSeconds', greatest(floor(extract(epoch from clock_timestamp() - min(waitstart))), 0))
      from pg_locks
     where exists (select from sessions where wait_event_type = 'Lock') and not granted and pid in (select pid from sessions)
    having count(*) > 0
  ) as waiting, (
    select json_build_object('paused', pg_get_wal_replay_pause_state() = 'paused', 'blocker', (
      select json_build_object('pid', s.pid, 'user', s.usename, 'writesToClient', s.wait_event is not distinct from 'ClientWrite', 'since', s.xact_start)
        from startup, sessions s where blockers = '{}' or s.pid = any (blockers)
       order by s.wait_event is not distinct from 'ClientWrite' desc, s.xact_start limit 1)) where standby
  ) as replay, (
    select max(age(datfrozenxid)) from pg_database
  ) as "transactionAge",
  nullif(current_setting('pgraft.below_floor', true), '')::int as "belowFloor", (
    select coalesce(json_agg(distinct subname), '[]')
      from pg_stat_subscription join pg_stat_activity using (pid) where wait_event = 'PgraftRoom'
  ) as "waitingSubscriptions", (
    select json_build_object('freeBytes', gauge[1], 'sizeBytes', gauge[2]) from gauges where gauge[2] > 0
  ) as volume, (
    -- images/server/node/data/clone-room.sh
    select json_build_object('neededBytes', room[1], 'dataBytes', room[2])
      from string_to_array(rtrim(pg_read_file('${roomFile}', true), e'\\n'), ' ') room where room is not null
  ) as clone, (
    select gauge[5]::int from gauges, pg_settings
     where name = 'shared_buffers' and sourcefile like '%/sized-buffers.conf' and gauge[5] * 1024 * 1024 >= 2 * pg_size_bytes(current_setting(name))
  ) as "advisedBuffers"
  from here`;

/**
 * Queries every server, skipping those that do not answer. The query lists WAL directories, so use it for the status
 * page and not in wait loops.
 *
 * @param deadline milliseconds for each server
 */
export async function readPressures(
  sql: Sql,
  servers: readonly ServerEndpoint[],
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<Pressure[]> {
  return readEach(
    servers,
    async ({ id, endpoint }) => {
      const [row] = await sql.query(endpoint, query, { deadline });
      return { ...pressure.parse(row), id };
    },
    onUnknown,
  );
}
