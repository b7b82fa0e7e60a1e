/** Connects the checks to a running cluster: to its servers as the superuser, and to its poolers' consoles. */
import { withoutLost } from '../../cluster/hosts.js';
import type { Endpoint } from '../../cluster/endpoints.js';
import { answeringObjects, type Docker, type Pooler } from '../access/docker.js';
import { isStatementError, joining } from '../access/joint-query.js';
import { openClusterSql, type Live } from '../access/open.js';
import { backendsOf } from '../access/pool-backends.js';
import { readWaitingPools } from '../access/pool-console.js';
import { readCluster } from '../access/read.js';
import type { SessionOptions, Sql } from '../access/sql.js';
import { isReportReplica, primaryOf, type ClusterView, type NodeView } from '../access/view.js';
import { superuserPassword } from '../catalog/session.js';
import { messageOf } from '../lib/errors.js';
import { readServers, type Server } from './read-servers.js';
import type { PoolReading, Readings, Unchecked } from './readings.js';

/** Milliseconds for a statement, with its login. */
const deadline = 20_000;

const settings = {
  // the owner of a database could otherwise have the superuser call functions of the owner's
  search_path: 'pg_catalog,pg_temp',
  default_transaction_read_only: 'on',
  // The checks avoid every lock that is held. This is for one that is taken just as they run.
  lock_timeout: '1ms',
  statement_timeout: `${deadline - 1_000}`,
  jit: 'off',
  max_parallel_workers_per_gather: '0',
  'pg_stat_statements.track': 'none',
};

/** @returns undefined if there is no cluster @throws UserError when Docker does not answer, or there is no such database */
export async function readDiagnosed(live: Live, database?: string): Promise<Readings | undefined> {
  const { prefix, docker } = live;
  const objects = await answeringObjects(prefix, docker);
  const view = await readCluster(live, { objects, askEntryPoint: false });
  if (view === undefined) return undefined;
  // a full server has only a few connections for superusers
  live.sql?.close();
  const open = (options: SessionOptions) => openClusterSql(docker, prefix, superuserPassword(live), options);
  const primary = primaryOf(view) ?? view.nodes.find(({ postgres }) => postgres.accepting && !postgres.inRecovery);
  const servers = view.nodes.map((node) => ({
    ...{ id: node.id, name: node.name, isPrimary: node === primary, isReportReplica: isReportReplica(view, node.id) },
    inSession: sessionsOf(node, open),
  }));
  // The pools come first. A transaction that fills a pool is then at least as old as the waits behind it,
  // and is not taken for a short one.
  const ofPoolers = await Promise.all((objects.poolers ?? []).map(async (pooler) => readPooler(docker, pooler, view)));
  const read = await readServers(servers, database);
  const silent = withoutLost(objects.machines ?? []).flatMap(({ id, problem }): Unchecked[] =>
    problem === undefined || ofPoolers.length === 0 ? [] : [{ check: 'pools', server: `machine ${id}`, problem }],
  );
  const unchecked = [...read.unchecked, ...ofPoolers.flatMap((one) => one.unchecked), ...silent];
  return {
    ...read,
    takenAt: new Date().toISOString(),
    database,
    pools: ofPoolers.flatMap(({ pools }) => pools),
    unchecked,
  };
}

function sessionsOf({ endpoint, postgres }: NodeView, open: (options: SessionOptions) => Sql): Server['inSession'] {
  if (postgres.accepting && endpoint !== undefined) return sessionsAt(endpoint, open);
  const problem = postgres.accepting ? 'its port is not published' : postgres.problem;
  return async () => Promise.reject(new Error(problem));
}

/** What a session is asked at the same time goes to the server as one statement. */
export function sessionsAt(endpoint: Endpoint, open: (options: SessionOptions) => Sql): Server['inSession'] {
  // a server that has stopped answering must not cost the deadline once for each database
  let silence: Error | undefined;
  return async (database, work) => {
    const sql = open({ database, settings });
    const query: Sql['query'] = async (at, text, options) => {
      if (silence !== undefined) throw silence;
      const began = performance.now();
      return sql.query(at, text, { ...options, isFirm: true }).catch((error: unknown) => {
        if (!isStatementError(error) && performance.now() - began > deadline / 2) silence = new Error(messageOf(error));
        throw error;
      });
    };
    const joined = joining({ ...sql, query });
    try {
      return await work(async (text, values = []) => joined.query(endpoint, text, { values, deadline }));
    } finally {
      sql.close();
    }
  };
}

async function readPooler(
  docker: Docker,
  pooler: Pooler,
  { nodes }: ClusterView,
): Promise<{ pools: PoolReading[]; unchecked: Unchecked[] }> {
  const { container, status } = pooler;
  try {
    if (status !== 'running') throw new Error(`the container is ${status}`);
    const waiting = await readWaitingPools(docker, container);
    const processesOn = async (node: NodeView) =>
      [node.name, (await backendsOf(pooler, node, docker)).processes.map(Number)] as const;
    const processes = Object.fromEntries(waiting.length === 0 ? [] : await Promise.all(nodes.map(processesOn)));
    return { pools: waiting.map((pool) => ({ ...pool, pooler: container, processes })), unchecked: [] };
  } catch (error) {
    return { pools: [], unchecked: [{ check: 'pools', server: container, problem: messageOf(error) }] };
  }
}
