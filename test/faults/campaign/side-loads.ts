/** What else clients do with a cluster that is written to: each kind can be in a failover's way. All end with the round. */
import type { Endpoint } from '../../../cluster/endpoints.js';
import { BulkLoad } from '../../support/bulk-load.js';
import { connectPrimary, openSession, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { docker } from '../../support/shell.js';
import { application, superuser, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { inTurn } from '../turns.js';
import { raftEntry } from './ageing.js';
import { checkOf } from './contents.js';
import type { Ledger } from './ledger.js';
import type { SideLoadName } from './schedule.js';
import { useSessionTables } from './session-tables.js';

export interface SideLoad {
  end(): Promise<void>;
}

const patience = { connect: 5_000, statement: 60_000 };
/** Of bulk writes: 10 MB, and then time for the other servers of this machine. */
const bulk = { rows: 10_000, pause: 300 };
/** Milliseconds between two looks whether a server is a standby now. */
const standbyPace = 1_000;
const reportSeconds = 8;
/** More than all the buffers between a server and its client hold. */
const hugeResult = "SELECT repeat('x', 10000) FROM generate_series(1, 20000)";
const backup = { every: 4_000, seconds: 15, rate: '16M' };

/** Tables that all kinds need; to be called before the first. */
export async function prepareSideLoads(cluster: FaultCluster): Promise<void> {
  const primary = await cluster.primary();
  await primary.query('CREATE TABLE IF NOT EXISTS bulk (line text)', [], application);
}

export function beginSideLoad(cluster: FaultCluster, name: SideLoadName): SideLoad {
  const { endpoints } = cluster;
  switch (name) {
    case 'bulk writes':
      return new BulkLoad({ endpoints, login: application, ...bulk });
    case 'reports':
      return onStandbys(endpoints, report);
    case 'stopped readers':
      return onStandbys(endpoints, stopReading);
    case 'base backups':
      return new Backups(cluster);
    case 'session tables':
      return new SessionLoop({
        open: async (first) => connectPrimary(endpoints, application, { patience, first }),
        work: async ({ client }) => useSessionTables(client),
        pause: 100,
      });
    case 'checkpoints':
      return asSuperuser(endpoints, 'CHECKPOINT', 500);
    case 'Raft entries':
      return asSuperuser(endpoints, raftEntry, 50);
  }
}

/**
 * Each standby reads the tables that are judged, and so sets hint bits of its own. The answers are not judged: a standby may lag,
 * or show a commit that is taken back.
 */
export function readOnStandbys({ endpoints }: FaultCluster, ledger: Ledger, answered: () => void): SideLoad {
  // The session outlasts a promotion. The subquery is evaluated first, so a primary reads no table.
  const query = `SELECT * FROM (${checkOf(ledger.expected(false)).query}) AS tables WHERE (SELECT pg_is_in_recovery())`;
  return onStandbys(endpoints, async ({ client }) => {
    if ((await client.query(query)).rows.length > 0) answered();
  });
}

/** @param pause milliseconds between two of these statements on the primary */
function asSuperuser(endpoints: readonly Endpoint[], statement: string, pause: number): SideLoad {
  return new SessionLoop({
    open: async (first) => connectPrimary(endpoints, superuser, { patience, first }),
    work: async ({ client }) => {
      await client.query(statement);
    },
    pause,
  });
}

/** `work` in a session on each server, while that is a standby. */
function onStandbys(endpoints: readonly Endpoint[], work: (session: Session) => Promise<void>): SideLoad {
  const open = async (endpoint: Endpoint) => {
    const session = await openSession(endpoint, application, { patience });
    if (session.inRecovery) return session;
    session.destroy();
    throw new Error(`${endpoint.host}:${endpoint.port} is no standby`);
  };
  const loops = endpoints.map(
    (endpoint) => new SessionLoop({ open: async () => open(endpoint), work, pause: standbyPace, retry: standbyPace }),
  );
  return {
    end: async () => {
      await Promise.all(loops.map(async (loop) => loop.end()));
    },
  };
}

/** A lock on what is emptied again and again, for as long as the report takes: replay waits for it. */
async function report({ client }: Session): Promise<void> {
  await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
  await client.query('SELECT count(*), max(line) FROM bulk');
  await client.query('SELECT pg_sleep($1)', [reportSeconds]);
  await client.query('COMMIT');
}

/** The same lock, held by a server process that cannot get rid of its answer. It lasts until the session ends. */
async function stopReading({ client }: Session): Promise<void> {
  await client.query('BEGIN');
  await client.query('SELECT count(*) FROM bulk');
  const answered = client.query(hugeResult);
  client.connection.stream.pause();
  await answered;
}

/** One after the other, from a standby, so slow that it is there when the next fault comes. */
class Backups implements SideLoad {
  readonly #timer: NodeJS.Timeout;
  #last: Promise<void> = Promise.resolve();

  constructor(private readonly cluster: FaultCluster) {
    this.#timer = setInterval(() => {
      this.#last = this.#last.then(async () => this.#begin());
    }, backup.every);
  }

  async end(): Promise<void> {
    clearInterval(this.#timer);
    await this.#last;
  }

  async #begin(): Promise<void> {
    const statuses = await this.cluster.statuses();
    const standby = this.cluster.servers.find((_, index) => statuses[index]?.role === 'standby');
    if (standby !== undefined) await backUp(standby).catch(() => undefined);
  }
}

async function backUp({ container, host, node }: FaultServer): Promise<void> {
  const login = `host=${host?.address ?? '127.0.0.1'} user=pgraft_replication`;
  const options = `--pgdata - --format tar --wal-method none --checkpoint fast --max-rate ${backup.rate}`;
  const command = `timeout ${backup.seconds} pg_basebackup ${options} --dbname '${login}' >/dev/null`;
  const environment = ['--env', 'PGPASSFILE=/var/lib/postgresql/cluster/replication.pgpass'];
  await inTurn([container], async () => {
    await docker(...node.engine, 'exec', '--detach', ...environment, container, 'bash', '-c', command);
  });
}
