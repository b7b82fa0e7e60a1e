/** Reads what a deploy has to know of a running server: its settings, and the objects that depend on them. */
import pg from 'pg';
import * as z from 'zod';
import { askServer, type Answer } from './ask-server.js';
import type { Docker } from './docker.js';
import { volumeDirectory } from './image/paths.js';
import { overflowedJson, overflowedSchema } from './overflowed.js';
import { slotHasItsWal } from './slot-wal.js';
import { orUndefined } from '../lib/errors.js';

const schema = z.object({
  standby: z.boolean(),
  logicalSlots: z.array(z.string()),
  /** Those among them that are not invalidated; on a standby, only its copies of the primary's. */
  validSlots: z.array(z.object({ name: z.string(), failover: z.boolean(), active: z.boolean() })),
  /** The persistent slots that are not the cluster's own, physical ones too. */
  slots: z.array(
    z.object({
      name: z.string(),
      logical: z.boolean(),
      valid: z.boolean(),
      synced: z.boolean(),
      twoPhase: z.boolean(),
    }),
  ),
  /** The replication connections that are not the cluster's own. */
  consumers: z.number(),
  /** The replication origins in use. They have the same limit as the slots. */
  origins: z.number(),
  /** The enabled ones. Each keeps a background worker on the primary. */
  subscriptions: z.number(),
  overflowed: overflowedSchema,
  /** Those outside the volume. The extension refuses them, but an older version allowed them. */
  tablespaces: z.array(z.string()),
  /** The oldest first. Only a primary lists them. */
  prepared: z.array(z.string()),
  /** pg_settings, by the name in lower case. */
  running: z.record(
    z.string(),
    z.object({
      setting: z.string(),
      unit: z.string(),
      context: z.string(),
      source: z.string(),
      file: z.string(),
      pending: z.boolean(),
    }),
  ),
  /** pg_file_settings; of two entries with one name the later one counts. */
  files: z.array(
    z.object({ name: z.string(), value: z.string(), file: z.string(), applied: z.boolean(), error: z.string() }),
  ),
  /** PostgreSQL's errors about the settings that were tried. */
  rejected: z.array(z.string()),
});

export type ServerFacts = z.infer<typeof schema>;

// Reading pg_file_settings first brings this session's pending_restart up to date, without waiting for a reload.
const facts = String.raw`
select count(*) from pg_file_settings \gset
select json_build_object(
  'standby', pg_is_in_recovery(),
  'logicalSlots', array(select slot_name from pg_replication_slots where slot_type = 'logical' and not temporary),
  'validSlots', array(select json_build_object('name', slot_name, 'failover', failover, 'active', active) from pg_replication_slots
                       where slot_type = 'logical' and not temporary and invalidation_reason is null
                         and (synced and ${slotHasItsWal} or not pg_is_in_recovery())),
  'slots', array(select json_build_object('name', slot_name, 'logical', slot_type = 'logical', 'valid', invalidation_reason is null,
                          'synced', synced, 'twoPhase', two_phase)
                   from pg_replication_slots where not temporary and slot_name !~ '^pgraft_node_' order by slot_name),
  'consumers', (select count(*) from pg_stat_replication where usename <> 'pgraft_replication'),
  'origins', (select count(*) from pg_show_replication_origin_status()),
  'subscriptions', (select count(*) from pg_subscription where subenabled),
  'overflowed', ${overflowedJson},
  'tablespaces', array(select format('%I in %s', spcname, location) from pg_tablespace, pg_tablespace_location(oid) location
                        where location like '/%' and location not like '${volumeDirectory}/%'),
  'prepared', array(select format('%L in database %I', gid, database) from pg_prepared_xacts order by prepared),
  'running', (select json_object_agg(lower(name), json_build_object('setting', coalesce(setting, ''), 'unit', coalesce(unit, ''),
                       'context', context, 'source', source, 'file', coalesce(sourcefile, ''), 'pending', pending_restart))
                from pg_settings),
  'files', array(select json_build_object('name', coalesce(lower(name), ''), 'value', coalesce(setting, ''),
                          'file', coalesce(sourcefile, ''), 'applied', applied, 'error', coalesce(error, ''))
                   from pg_file_settings order by seqno),
  'rejected', coalesce(current_setting('scripts.rejected', true), '[]')::json);`;

/** Sets each value for this session and takes it back. Other errors say that a session cannot set it at all. */
const trial = (settings: Readonly<Record<string, string>>) => String.raw`
select set_config('scripts.tried', ${pg.escapeLiteral(JSON.stringify(settings))}, false) \gset
do $$
declare
  one record;
  rejected text[] := '{}';
begin
  for one in select * from json_each_text(current_setting('scripts.tried')::json) loop
    begin
      perform set_config(one.key, one.value, true);
      raise exception 'taken back';
    exception
      when invalid_name or invalid_parameter_value then rejected := rejected || sqlerrm;
      when others then null;
    end;
  end loop;
  perform set_config('scripts.rejected', to_json(rejected)::text, false);
end $$;`;

interface FactsOptions {
  /** Settings to try in the session. @default - none */
  readonly tried?: Readonly<Record<string, string>>;
  /** Has the server reload its files first, so that they are what it runs with. @default false */
  readonly reload?: boolean;
}

/** @throws UserError only when Docker itself does not answer */
export async function readServerFacts(
  docker: Docker,
  container: string,
  { tried = {}, reload = false }: FactsOptions = {},
): Promise<Answer<ServerFacts>> {
  const script = [
    reload ? String.raw`select pg_reload_conf() \gset` : '',
    Object.keys(tried).length === 0 ? '' : trial(tried),
    facts,
  ];
  const answer = await askServer(docker, container, `${script.join('\n')}\n`);
  if (!answer.ok) return answer;
  const value = orUndefined(() => schema.parse(JSON.parse(answer.value)));
  return value === undefined
    ? { ok: false, down: false, problem: 'its answer could not be read' }
    : { ok: true, value };
}
