/** Reads one server's PostgreSQL and Raft state over SQL. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { nodeName } from '../../cluster/topology.js';
import { codeOf, messageOf } from '../lib/errors.js';
import { isStatementError, queryJointly } from './joint-query.js';
import { overflowedJson, overflowedSchema } from './overflowed.js';
import { isBusy, tooManyConnections } from './patience.js';
import { readPreference } from './preference.js';
import type { Sql, SqlRow } from './sql.js';
import type { CopyView, MemberView, NetworkView, PostgresView, Promotion, RaftView, StreamView } from './view.js';

export interface SqlAnswer {
  readonly postgres: PostgresView;
  readonly raft: RaftView;
  readonly members: readonly MemberView[];
}

// The timeline of a primary is read off its WAL, since the control file names the old one until the next checkpoint.
const postgresFacts = `
  select pg_is_in_recovery() as in_recovery,
         case when pg_is_in_recovery()
           then coalesce((select received_tli from pg_stat_wal_receiver),
                         greatest((select timeline_id from pg_control_checkpoint()),
                                  (select min_recovery_end_timeline from pg_control_recovery())))
           else ('x' || substr(pg_walfile_name(pg_current_wal_flush_lsn()), 1, 8))::bit(32)::int
         end as timeline,
         case when pg_is_in_recovery()
           then coalesce(greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()), '0/0')
           else pg_current_wal_flush_lsn()
         end::text as written_lsn,
         case when pg_is_in_recovery()
           then coalesce(pg_last_wal_replay_lsn(), '0/0')
           else pg_current_wal_flush_lsn()
         end::text as replayed_lsn,
         not pg_is_in_recovery() and (select min_recovery_end_lsn <> '0/0' from pg_control_recovery()) as lacks_checkpoint,
         (select system_identifier from pg_control_system())::text as system_identifier,
         current_setting('synchronous_standby_names') as synchronous_names,
         current_setting('pgraft.logical_replication', true) as logical_replication,
         current_setting('server_version') as version,
         ${overflowedJson}::text as overflowed,
         (select coalesce(sum(checksum_failures), 0) from pg_stat_database)::int as checksum_failures`;

const streamFacts = `
  select application_name, state, sync_state,
         pg_wal_lsn_diff(pg_current_wal_flush_lsn(), flush_lsn)::bigint as flush_lag,
         pg_wal_lsn_diff(pg_current_wal_flush_lsn(), replay_lsn)::bigint as replay_lag,
         backup_streamed::text as copied
    from pg_stat_replication left join pg_stat_progress_basebackup using (pid)
   where not pg_is_in_recovery()
   order by application_name`;

const raftFacts = `
  select state, current_term, leader_id, role, writable, synchronous_in_force, quorum_met, commit_index, failover_enabled,
         message, promotion_term, promotion_node_id, promotion_timeline,
         current_setting('pgraft.pause_limit', true)::int as pause_limit,
         current_setting('pgraft.network', true) as network, current_setting('pgraft.preference', true) as preference
    from pgraft_get_cluster_status()`;

const memberFacts = `
  select node_id, name, state, voter, last_heartbeat_ms
    from pgraft_get_nodes()
   order by node_id`;

/** Reads a server's state in one statement, and in a second without pgraft if that fails. It never throws. */
export async function readNode(sql: Sql, endpoint: Endpoint, deadline: number): Promise<SqlAnswer> {
  const ask = async (...texts: string[]): Promise<SqlAnswer> => {
    // in one line, because a server without pgraft logs it each time
    const parts = [postgresFacts, streamFacts, ...texts].map((text) => ({ text: text.replaceAll(/\s+/g, ' ') }));
    const [[facts = {}] = [], streams = [], [raft] = [], members = []] = await queryJointly(
      sql,
      endpoint,
      parts,
      deadline,
    );
    const postgres = {
      ...readPostgres(facts, facts['in_recovery'] === false ? streams : []),
      ...(sql.refusesPassword?.(endpoint) === true && { refusesPassword: true }),
      ...(sql.wasSlow?.(endpoint) === true && { slow: true as const }),
    };
    return { postgres, raft: readRaft(raft), members: members.map(readMember) };
  };
  return ask(raftFacts, memberFacts)
    .catch(async (error: unknown): Promise<SqlAnswer> => {
      if (!isStatementError(error)) throw error;
      return { ...(await ask()), raft: { available: false, problem: messageOf(error) } };
    })
    .catch((error: unknown) => (isBusy(error) ? busyAnswer(error) : noAnswer(messageOf(error))));
}

/** The result for a server that could not be queried. */
export function noAnswer(problem: string): SqlAnswer {
  return { postgres: { accepting: false, problem }, raft: { available: false, problem }, members: [] };
}

function busyAnswer(error: unknown): SqlAnswer {
  const isFull = codeOf(error) === tooManyConnections;
  const problem = isFull ? `it has no free connection (${messageOf(error)})` : messageOf(error);
  return { ...noAnswer(problem), postgres: { accepting: false, problem, busy: true } };
}

function readPostgres(facts: SqlRow, streams: readonly SqlRow[]): PostgresView {
  const overflowed =
    typeof facts['overflowed'] === 'string' ? overflowedSchema.parse(JSON.parse(facts['overflowed'])) : [];
  return {
    accepting: true,
    inRecovery: facts['in_recovery'] === true,
    timeline: Number(facts['timeline']),
    writtenLsn: String(facts['written_lsn']),
    replayedLsn: String(facts['replayed_lsn']),
    systemIdentifier: String(facts['system_identifier']),
    release: /\(Debian ([^)]+)\)/.exec(String(facts['version']))?.[1],
    synchronousNames: typeof facts['synchronous_names'] === 'string' ? facts['synchronous_names'] : '',
    ...(facts['lacks_checkpoint'] === true && { lacksCheckpoint: true }),
    checksumFailures: Number(facts['checksum_failures'] ?? 0),
    ...(facts['logical_replication'] === 'on' && { logicalReplication: true }),
    ...(overflowed.length > 0 && { overflowed }),
    streams: streams.filter((row) => !isCopy(row)).map(readStream),
    copies: streams.filter((row) => isCopy(row) && typeof row['copied'] === 'string').map(readCopy),
  };
}

/** A base backup connection (`<name>_clone`), not a standby yet. */
function isCopy(row: SqlRow): boolean {
  return String(row['application_name']).endsWith('_clone');
}

function readCopy(row: SqlRow): CopyView {
  return { name: nameOfApplication(String(row['application_name'])), bytes: Number(row['copied']) };
}

/** An incomplete standby streams under a name that is not in synchronous_standby_names (R3). */
const incompleteName = /^pgraft_node_(\d+)_incomplete$/;

function readStream(row: SqlRow): StreamView {
  const application = String(row['application_name']);
  return {
    name: nameOfApplication(application),
    ...(incompleteName.test(application) ? { incomplete: true } : {}),
    state: String(row['state']),
    syncState: String(row['sync_state']),
    flushLagBytes: Number(row['flush_lag'] ?? 0),
    replayLagBytes: Number(row['replay_lag'] ?? 0),
  };
}

/** A standby's application_name is its node name followed by its incarnation (R10). */
export function nameOfApplication(applicationName: string): string {
  const incomplete = incompleteName.exec(applicationName)?.[1];
  if (incomplete !== undefined) return nodeName(Number(incomplete));
  return /^[a-z]+[0-9]?(?![a-z0-9])/.exec(applicationName)?.[0] ?? applicationName;
}

function readRaft(row: SqlRow | undefined): RaftView {
  if (row === undefined) return { available: false, problem: 'pgraft_get_cluster_status() returned no row' };
  const state = String(row['state']);
  if (state === 'unavailable') return { available: false, problem: 'the consensus worker is not available' };
  return {
    available: true,
    state,
    term: Number(row['current_term']),
    leaderId: Number(row['leader_id']),
    role: String(row['role']),
    writable: row['writable'] === true,
    synchronousInForce: row['synchronous_in_force'] === true,
    quorumMet: row['quorum_met'] === true,
    commitIndex: Number(row['commit_index']),
    failoverEnabled: row['failover_enabled'] === true,
    pauseLimit: row['pause_limit'] as number | null,
    promotion: readPromotion(row),
    message: typeof row['message'] === 'string' ? row['message'] : undefined,
    network: readNetwork(row['network']),
    preference: readPreference(row['preference']),
  };
}

function readNetwork(json: unknown): NetworkView | undefined {
  if (typeof json !== 'string' || json === '') return undefined;
  const { broken, unchecked } = JSON.parse(json) as NetworkView;
  return { broken, unchecked };
}

function readPromotion(row: SqlRow): Promotion | undefined {
  const [term, nodeId, timeline] = ['promotion_term', 'promotion_node_id', 'promotion_timeline'].map((column) =>
    Number(row[column] ?? 0),
  );
  if (!term || !nodeId || !timeline) return undefined;
  return { term, nodeId, timeline };
}

function readMember(row: SqlRow): MemberView {
  const heard = row['last_heartbeat_ms'] ?? undefined;
  return {
    id: Number(row['node_id']),
    name: String(row['name']),
    state: String(row['state']),
    voter: row['voter'] === true,
    lastHeartbeatMs: heard === undefined ? undefined : Number(heard),
  };
}
