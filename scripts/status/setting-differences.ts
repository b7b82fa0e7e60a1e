/** Finds PostgreSQL settings that differ unexpectedly between servers. */
import { readEach, type OnUnknown, type ServerEndpoint, type Sql } from '../access/sql.js';
import type { SettingDifference } from '../access/view.js';

/** Settings that depend on a server's name, address or current role. */
const perServerSettings = [
  'cluster_name',
  'pgraft.name',
  'pgraft.node_id',
  'pgraft.listen_address',
  'pgraft.advertise_address',
  'pgraft.health_address',
  'listen_addresses',
  // lists the servers that existed when this one was added; only used to form the group
  'pgraft.initial_cluster',
  // written by the role worker, see docs/internals/interfaces.md
  'pgraft.sync_generation',
  'primary_conninfo',
  'primary_slot_name',
  'synchronous_standby_names',
  'sync_replication_slots',
  'wal_retrieve_retry_interval',
  'checkpoint_completion_target',
  // off on a primary that applied lowered limits, until its next restart (images/server/node/postgres/limits.sh)
  'hot_standby',
  // states that PostgreSQL shows as settings
  'in_hot_standby',
  'transaction_read_only',
  // they follow from other settings
  'num_os_semaphores',
  'shared_memory_size',
  'shared_memory_size_in_huge_pages',
];

// A server sizes these by its own memory and disk (images/server/node/postgres/sizing.sh), and PostgreSQL other buffers by those.
const isAutomatic = `s.sourcefile like '%/sized-%.conf' or s.source = 'default' and (s.name in ('wal_recycle', 'io_max_concurrency') or s.name like '%\\_buffers' and s.context = 'postmaster')`;

// For settings that our session overrides (sql.ts), read the value from the configuration files instead.
const settings = `
  select s.name, case when s.source = 'client' then coalesce(f.setting, s.boot_val)
                      when ${isAutomatic} then 'automatic'
                      else concat(s.setting, s.unit) end as value
    from pg_settings s
    left join (select distinct on (name) name, setting from pg_file_settings where error is null order by name, seqno desc) f
      on s.source = 'client' and lower(f.name) = lower(s.name)
   where s.name <> all ($1)`;

/**
 * Ask every server for its settings and compare them. A server that does not answer is left out.
 *
 * @param deadline milliseconds for each server
 */
export async function readSettingDifferences(
  sql: Sql,
  servers: readonly ServerEndpoint[],
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<SettingDifference[]> {
  const answers = await readEach(
    servers,
    async ({ id, endpoint }) => {
      const rows = await sql.query(endpoint, settings, { values: [perServerSettings], deadline });
      return { id, values: new Map(rows.map(({ name, value }) => [String(name), String(value)])) };
    },
    onUnknown,
  );
  return compareSettings(answers);
}

/** The settings whose values differ among `servers`, sorted by name. Pure. */
export function compareSettings(
  servers: readonly { readonly id: number; readonly values: ReadonlyMap<string, string> }[],
): SettingDifference[] {
  const names = [...new Set(servers.flatMap(({ values }) => [...values.keys()]))].sort();
  return names
    .map((name) => ({ name, values: servers.map(({ id, values }) => ({ id, value: values.get(name) })) }))
    .filter(({ values }) => new Set(values.map(({ value }) => value)).size > 1);
}
