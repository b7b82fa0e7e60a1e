/** What the PostgreSQL of a FakeSite answers. A query that is not named here finds no row. */
import type { SqlRow } from '../../../scripts/access/sql.js';
import { lsnOf } from '../../../scripts/lib/lsn.js';
import { Failure, type FakeServer } from './fake-site.js';
import type { FakeWorld } from './fake-world.js';

const segmentBytes = 2 ** 24;

/** @throws Failure */
export function answerSql(
  world: FakeWorld,
  server: FakeServer,
  statement: string,
  values: readonly unknown[],
): SqlRow[] {
  const { site } = server;
  const text = statement.trim().replaceAll(/\s+/g, ' ');
  const own = site.rows.find(([pattern]) => pattern.test(text))?.[1];
  const [name] =
    /pgraft_(set_config|add_node|transfer_leadership)(?=\()|pg_switch_wal|pg_terminate_backend/.exec(text) ?? [];
  if (name === undefined && /^(select|with|show) /.test(text))
    return own?.() ?? answers(server, values).find(([pattern]) => pattern.test(text))?.[1]() ?? [];
  if (site.primary !== server && text !== 'checkpoint') throw new Failure('cannot write in a read-only transaction');
  world.change(server, `sql ${[name ?? text.slice(0, 80), ...values].join(' ').trim()}`, () => {
    const id = Number(values[0]);
    if (name === 'pgraft_add_node') site.members.push(id);
    if (name === 'pgraft_transfer_leadership') site.promote(site.server(id));
    if (name === 'pg_switch_wal') world.archive(server.archive).end = server.wal;
  });
  return own?.() ?? [];
}

function answers(server: FakeServer, [first]: readonly unknown[]): [RegExp, () => SqlRow[]][] {
  const { site, files, system } = server;
  const lsn = lsnOf(server.wal);
  const file = files.get(String(first));
  const empty = { archiving: null, slots: [], prepared: [], transaction: null, replay: null };
  return [
    [/as in_recovery/, () => [postgresRow(server)]],
    [/as flush_lag/, () => streamRows(server)],
    [/pg_logical_emit_message/, () => [{ lsn }]],
    [/pgraft_get_cluster_status/, () => [raftRow(server)]],
    [/pgraft_get_nodes/, () => memberRows(server)],
    [/pgraft\.chain/, () => [{ promotions: site.promotions.join('\n'), segmentBytes }]],
    [/as "absentMembers"/, () => [{ ...empty, wal: { bytes: 0, expected: 1, maximum: 1 } }]],
    [/as stored from pg_stat_archiver/, () => [{ stored: true }]],
    [/clock_timestamp\(\)\)::text as now/, () => [{ now: '1' }]],
    [/as "isIdle"/, () => [{ isIdle: site.cluster.backup !== undefined && server.backup === '' }]],
    [/as signed/, () => [{ signed: system }]],
    [/as marked$/, () => [{ marked: file !== undefined }]],
    [/::json as copy/, () => [{ copy: JSON.parse(file ?? 'null') as unknown }]],
    [/as snapshot/, () => [{ lsn, snapshot: lsn }]],
    [/^select datname as name from pg_database where datallowconn/, () => [{ name: 'app' }]],
    // a verification that finds no file, and so no damage
    [/pg_try_advisory_lock/, () => [{ taken: true }]],
    [/as identity/, () => [{ identity: system, freeConnections: 100 }]],
    [/as reached/, () => [{ reached: !server.isStuck, paused: server.isStuck }]],
    [/^show data_checksums/, () => [{ data_checksums: 'on' }]],
    [/as ours from pg_extension/, () => [{ schema: 'public' }]],
    [/as "keptFrom"/, () => [{ names: [], segmentBytes, keptFrom: 0 }]],
  ];
}

function postgresRow(server: FakeServer): SqlRow {
  const { site, timeline, system, version } = server;
  const lsn = lsnOf(server.wal);
  return {
    ...{ in_recovery: site.primary !== server, timeline, written_lsn: lsn, replayed_lsn: lsn },
    ...{ system_identifier: system, version: `${version}.1 (Debian ${version}.1-1)` },
  };
}

function streamRows(primary: FakeServer): SqlRow[] {
  return primary.site.peers
    .filter((peer) => peer !== primary)
    .map(({ node }) => ({ application_name: `${node.name}_0a1b`, state: 'streaming', sync_state: 'quorum' }));
}

function raftRow(server: FakeServer): SqlRow {
  if (server.follower !== undefined)
    throw Object.assign(new Failure('pgraft is not running in this server'), { code: '55000' });
  const { primary } = server.site;
  const leads = primary === server;
  const term = primary?.term ?? server.term;
  return {
    ...{ state: leads ? 'leader' : 'follower', role: leads ? 'primary' : 'standby', leader_id: primary?.id ?? 0 },
    ...{ current_term: term, promotion_term: term, commit_index: 5, quorum_met: primary !== undefined },
    ...{ writable: leads, writes: leads, synchronous_in_force: leads, failover_enabled: true, pause_limit: 0 },
    ...{ synchronous_names: '', confirming: server.site.peers.length - 1 },
  };
}

function memberRows({ site }: FakeServer): SqlRow[] {
  return site.members.map((id) => {
    const server = site.server(id);
    const state = site.primary === server ? 'leader' : server.serves ? 'follower' : 'unreachable';
    return { node_id: id, name: server.node.name, state, voter: site.voters.includes(id) };
  });
}
