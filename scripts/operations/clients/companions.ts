/**
 * Configures the companions, which are the poolers and the exporter. Each gets the server addresses, and a role with a
 * new password that is stored nowhere else.
 */
import { randomBytes } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import { archiveIsDamaged } from '../../../cluster/archive-damage.js';
import type { Companion } from '../../../cluster/image-tag.js';
import type { PoolerSpec } from '../../../cluster/pooler.js';
import { exportersOf, peerEndpoint, type ClusterTopology } from '../../../cluster/topology.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { scramRounds, verifierOf } from '../../lib/verifier.js';
import { found, notYet, waitUntil, type WaitOptions } from '../../lib/wait.js';
import { archiveNameSql } from '../../status/backups.js';
import { findUnreached, firewallAdvice } from '../../status/pooler-reach.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';
import { companionRoleSql } from '../../catalog/statements.js';
import { refreshAccess } from '../access/apply.js';
import { ofCompanion, ofExporter, runIn } from '../../access/image/client.js';
import {
  backupFailureFile,
  backupListFile,
  recoveryProblemFile,
  recoveryRefusalFile,
  storeFile,
} from '../../access/image/paths.js';
import { seeLogs } from '../shared/node-commands.js';
import { sendCompanionTls } from '../shared/send-tls.js';
import { sendPeers } from './pool-peers.js';

const deadlines = { primary: 15_000, query: 10_000, exec: 10_000, ready: 60_000 };

interface CompanionSetup {
  /** Its program is `pgraft-<companion>`. Its role and the schema of its functions are `pgraft_<companion>`. */
  readonly companion: Companion;
  /** Each with the lines that tell it of its servers. */
  readonly containers: readonly { readonly container: string; readonly lines: readonly string[] }[];
  /** SQL that grants the role its privileges. */
  readonly grants: string;
  /** The hosts in those lines. */
  readonly servers: readonly string[];
  /** @default - a new one */
  readonly password?: string | undefined;
  /** Sends what else they must have before they serve anybody. */
  readonly prepare?: () => Promise<void>;
}

/** No companion was touched. */
export class NoPrimaryError extends UserError {}

/** @throws UserError when no server accepts writes, or a container rejects the configuration */
async function provisionCompanions(setup: CompanionSetup, live: Live): Promise<void> {
  const { companion, containers, grants, servers, password = randomBytes(24).toString('hex') } = setup;
  const { sql, docker, clock } = live;
  // several hooks run at once, so a single look can miss its short deadline
  const look = async () => {
    const endpoint = primaryOf(await readExistingCluster(live))?.endpoint;
    return sql === undefined || endpoint === undefined ? notYet('no server accepts writes') : found({ sql, endpoint });
  };
  const fix = `${commandName('status')} tells why; deploy again when one does`;
  const primary = await waitUntil('the primary', look, { deadline: deadlines.primary, fix, clock }).catch(
    (error: unknown) => {
      throw isRefusal(error) ? new NoPrimaryError(error.message) : error;
    },
  );
  // the hooks of both companions run at once, and PostgreSQL fails the second of two concurrent grants on a database
  const statements = `
    select pg_advisory_xact_lock(hashtextextended('pgraft-cluster companions', 0));
    ${companionRoleSql(`pgraft_${companion}`, verifierOf(password, randomBytes(16), scramRounds))};
    ${grants}`;
  const names = containers.map(({ container }) => container);
  await sendCompanionTls(companion, { containers: names, servers }, live);
  await setup.prepare?.();
  await primary.sql.query(primary.endpoint, statements, { deadline: deadlines.query });
  for (const { container, lines } of containers) {
    const input = [`password=${password}`, ...lines].map((line) => `${line}\n`).join('');
    const options = { input, deadline: deadlines.exec };
    const { ok, problem } = await runIn(docker, container, ofCompanion(companion, 'configure'), options);
    if (!ok) throw new UserError(`${container}: ${problem}; ${fixFor(container, docker)}`);
  }
}

function fixFor(container: string, docker: Live['docker']): string {
  return `${seeLogs(container, docker)}, then deploy again`;
}

/** On the cluster's network the ports are fixed. With `hosts`, all servers have the same. */
function portLines(companion: Companion, [node]: ClusterTopology['nodes']): string[] {
  if (node?.address === undefined) return [];
  const health = companion === 'pooler' && node.healthPort !== undefined ? [`health_port=${node.healthPort}`] : [];
  return [`postgres_port=${node.postgresPort}`, ...health];
}

function serverLines(hosts: readonly string[]): string[] {
  return [...new Set(hosts)].map((host) => `server=${host}`);
}

/** Polls the companion's `state` command until `isReady` accepts the output. `unready` is reported until then. */
async function waitForCompanion(
  { companion, container }: { readonly companion: Companion; readonly container: string },
  { isReady, unready }: { readonly isReady: (state: string) => boolean; readonly unready: string },
  { docker, clock, progress }: Pick<Live, 'docker' | 'clock'> & Pick<WaitOptions, 'progress'>,
): Promise<void> {
  const probe = async () => {
    const options = { deadline: deadlines.exec };
    const { ok, problem, stdout } = await runIn(docker, container, ofCompanion(companion, 'state'), options);
    return ok && isReady(stdout) ? found(stdout) : notYet(ok ? unready : problem);
  };
  const fix = fixFor(container, docker);
  await waitUntil(`${container} to be ready`, probe, { deadline: deadlines.ready, fix, clock, progress });
}

/**
 * For images/pooler/lookup/watch.c, which asks several times a second, so its questions stay out of the log. `usable`
 * are the connections that a role without a reserve may have. Only a privileged role sees the type of others' processes.
 */
const roomGrants = `
  create or replace function pgraft_pooler.room(out server text, out free int, out usable int)
    language sql volatile security definer set search_path = pg_catalog, pg_temp
    as $$
      select current_setting('pgraft.name'), greatest(usable - used, 0), usable
        from (select current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
                       - current_setting('reserved_connections')::int) limits (usable),
             (select count(*)::int from pg_stat_get_activity(null) where backend_type = 'client backend') sessions (used)
    $$;
  revoke all on function pgraft_pooler.room() from public;
  grant execute on function pgraft_pooler.room() to pgraft_pooler;
  alter role pgraft_pooler in database postgres set log_statement = 'mod';
  alter role pgraft_pooler in database postgres set log_duration = off;
  alter role pgraft_pooler in database postgres set log_min_duration_statement = -1`;

/**
 * The pooler can log in, count connections, and read password verifiers, also of roles created later. A role that may not
 * log in gets a random secret, because PgBouncer takes NULL for the password `md5`, and no row for the empty password.
 *
 * The checks are those of PostgreSQL's login, which a pooled connection has behind it. images/pooler/lookup names the
 * client's database. One that does not exist has no pooled connection, and PostgreSQL's own error reaches the client.
 */
const poolerGrants = `
  grant usage on schema pgraft_pooler to pgraft_pooler;
  create or replace function pgraft_pooler.login(role text) returns table (name text, secret text)
    language sql volatile security definer set search_path = pg_catalog, pg_temp
    as $$
      select role, coalesce(
        (select rolpassword from pg_authid r
          where rolname = role and rolcanlogin and (rolvaliduntil is null or rolvaliduntil >= now())
            and (rolsuper or rolconnlimit <> 0)
            and not exists (
              select from pg_database d
               where datname = current_setting('pgraft_pooler.database', true)
                 and not (datallowconn and (rolsuper or datconnlimit <> 0)
                          and has_database_privilege(r.oid, d.oid, 'connect')))),
        gen_random_uuid()::text)
    $$;
  revoke all on function pgraft_pooler.login(text) from public;
  grant execute on function pgraft_pooler.login(text) to pgraft_pooler;
  ${roomGrants};`;

/**
 * Lets the poolers find the servers and check passwords.
 *
 * @param further the hosts of servers besides the declared ones
 * @param password that of other poolers, which are to go on working
 * @throws UserError when clients cannot connect through them
 */
export async function configurePoolers(
  { poolers = [], nodes }: Pick<ClusterTopology, 'poolers' | 'nodes'>,
  live: Live,
  report: Report,
  { further = [], password }: { readonly further?: readonly string[]; readonly password?: string | undefined } = {},
): Promise<void> {
  const hosts = [...nodes.map((node) => peerEndpoint(node).host), ...further];
  const lines = [...portLines('pooler', nodes), ...serverLines(hosts)];
  const containers = poolers.map(({ container }) => ({ container, lines }));
  const prepare = async () => {
    await refreshAccess(live);
    await sendPeers({ poolers, nodes }, live.docker);
  };
  const setup = { companion: 'pooler', containers, grants: poolerGrants, servers: hosts, password, prepare } as const;
  const onMachines = poolers.filter(({ machine }) => machine !== undefined).map(({ container }) => container);
  const [, unreached] = await report.step('the poolers know the servers', async () =>
    Promise.all([provisionCompanions(setup, live), findUnreached(live, onMachines)]),
  );
  // No refusal: the poolers may serve all the same, and this deploy may be a repair.
  for (const { problem } of unreached) report.note(`warning: ${problem}`);
  const leads = { isReady: (state: string) => state.includes('held=no'), unready: 'clients wait' };
  for (const { container, port } of poolers) {
    const wait = async (progress: (line: string) => void) =>
      waitForCompanion({ companion: 'pooler', container }, leads, { ...live, progress });
    if (unreached.some(({ pooler }) => pooler === container)) await wait(() => undefined);
    else await report.step(`${container} routes clients of port ${port} to a server`, wait);
  }
}

/** In PL/pgSQL, because the tables (images/server/node/backups/archive-record.sh) exist only once backups are on. */
const archiveMetrics = `
  create or replace function pgraft_exporter.archive(out damaged int, out verified_timestamp_seconds bigint)
    language plpgsql stable security definer set search_path = pg_catalog, pg_temp
    as $$ begin
      if to_regclass('public.pgraft_archives') is not null then
        select ${archiveIsDamaged}::int,
               extract(epoch from verified)
          into damaged, verified_timestamp_seconds
          from public.pgraft_archives where name = ${archiveNameSql};
      end if;
      damaged := coalesce(damaged, 0);
      verified_timestamp_seconds := coalesce(verified_timestamp_seconds, 0);
    end $$`;

const recoveryMetrics = `
  create or replace function pgraft_exporter.recovery_files() returns table (failed int)
    language sql stable security definer set search_path = pg_catalog, pg_temp
    as $$
      select (coalesce((pg_stat_file('${recoveryProblemFile}', true)).size,
                       (pg_stat_file('${recoveryRefusalFile}', true)).size) is not null)::int
       where not pg_is_in_recovery() and (pg_stat_file('${storeFile}', true)).size is not null
    $$;
  revoke all on function pgraft_exporter.recovery_files() from public;
  grant execute on function pgraft_exporter.recovery_files() to pg_monitor`;

/** All zero without `logicalReplication`, where the table may not exist. A standby knows only its copies. */
const slotMetrics = `
  create or replace function pgraft_exporter.slots(out valid bigint, out lost bigint, out wal_limit_ratio float8)
    language plpgsql stable security definer set search_path = pg_catalog, pg_temp
    as $$ begin
      valid := 0; lost := 0; wal_limit_ratio := 0;
      if current_setting('pgraft.logical_replication', true) is distinct from 'on' then return; end if;
      select count(*), greatest(max(1 - safe_wal_size::float8 / nullif(pg_size_bytes(current_setting('max_slot_wal_keep_size')), 0)), 0)
        into valid, wal_limit_ratio from pg_replication_slots
       where slot_type = 'logical' and not temporary and invalidation_reason is null and (synced or not pg_is_in_recovery());
      if to_regclass('pgraft_lost_slots') is not null then select count(*) into lost from pgraft_lost_slots; end if;
    end $$`;

/** What the exporter uses through PUBLIC, from which hardening guides revoke it. */
const catalogGrants = `
  grant select on pg_database, pg_locks, pg_replication_slots, pg_roles, pg_settings, pg_stat_activity, pg_stat_archiver,
    pg_stat_bgwriter, pg_stat_checkpointer, pg_stat_database, pg_stat_database_conflicts, pg_stat_replication
    to pg_monitor;
  grant execute on function version(), current_setting(text), pg_show_all_settings(), pg_stat_get_activity(int),
    pg_stat_get_wal_senders(), pg_get_replication_slots(), pg_lock_status(), pg_database_size(name), pg_database_size(oid)
    to pg_monitor`;

/**
 * The exporter has only pg_monitor, and the reserved connections, so that it can report a full server.
 *
 * Only superusers can read the files with pgBackRest's latest result, so
 * images/exporter/queries.yml calls this function. It answers on the primary only: a former primary's files are stale.
 */
export const exporterGrants = `
  grant pg_monitor, pg_use_reserved_connections to pgraft_exporter;
  ${catalogGrants};
  grant usage on schema pgraft_exporter to pg_monitor;
  create or replace function pgraft_exporter.backup() returns table (last_timestamp_seconds bigint, failed int)
    language sql stable security definer set search_path = pg_catalog, pg_temp
    as $$
      select coalesce((newest -> 'timestamp' ->> 'stop')::bigint, 0),
             ((pg_stat_file('${backupFailureFile}', true)).size is not null
               or (newest ->> 'error')::boolean is true)::int
        from (select pg_read_file('${backupListFile}', true)::json -> 0 -> 'backup' -> -1 as newest) list
       where not pg_is_in_recovery()
         and (pg_stat_file('${storeFile}', true)).size is not null
    $$;
  ${archiveMetrics};
  ${recoveryMetrics};
  ${slotMetrics};
  revoke all on function pgraft_exporter.backup(), pgraft_exporter.archive(), pgraft_exporter.slots() from public;
  grant execute on function pgraft_exporter.backup(), pgraft_exporter.archive(), pgraft_exporter.slots() to pg_monitor;`;

/** The exporter of an earlier version reports on no pooler, and stays until the next deploy. */
async function namePoolers(exporter: string, poolers: readonly PoolerSpec[], docker: Live['docker']): Promise<void> {
  const options = { input: poolers.map(({ container }) => `${container}\n`).join(''), deadline: deadlines.exec };
  const { ok, problem, code } = await runIn(docker, exporter, ofExporter('poolers'), options);
  if (!ok && code !== 'unsupported') throw new UserError(`${exporter}: ${problem}; ${fixFor(exporter, docker)}`);
}

/** Lets the exporter read the servers' metrics; with `hosts`, each those of its machine. @throws UserError when one reaches no server */
export async function configureExporter(
  cluster: Pick<ClusterTopology, 'exporter' | 'exporters' | 'nodes' | 'poolers'>,
  live: Live,
  report: Report,
): Promise<void> {
  const exporters = exportersOf(cluster);
  const [first] = exporters;
  if (first === undefined) return;
  const containers = exporters.map(({ container, machine }) => {
    const nodes = cluster.nodes.filter(({ id }) => machine === undefined || id === machine);
    const hosts = nodes.map((node) => peerEndpoint(node).host);
    return { container, lines: [...portLines('exporter', nodes), ...serverLines(hosts)] };
  });
  const who = exporters.length === 1 ? `${first.container} has` : 'the exporters have';
  await report.step(`${who} the servers' metrics for Prometheus at port ${first.port}`, async (progress) => {
    const servers = cluster.nodes.map((node) => peerEndpoint(node).host);
    await provisionCompanions({ companion: 'exporter', containers, grants: exporterGrants, servers }, live);
    // one server is enough: the exporter queries the others when they are back
    const isReady = (state: string) => state.includes('=1');
    for (const { container, machine } of exporters) {
      const advice = machine === undefined ? '' : `; ${firewallAdvice(live.prefix, machine, machine)}`;
      const answers = { isReady, unready: `no server answers it${advice}` };
      const beside = (cluster.poolers ?? []).filter((pooler) => pooler.machine === machine);
      await namePoolers(container, beside, live.docker);
      await waitForCompanion({ companion: 'exporter', container }, answers, { ...live, progress });
    }
  });
}
