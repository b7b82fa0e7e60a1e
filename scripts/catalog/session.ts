/** SQL as the superuser in any database of one server. */
import { commandName } from '../../base/commands.mjs';
import type { Endpoint } from '../../cluster/endpoints.js';
import { UserError } from '../lib/errors.js';
import { found, notYet, waitUntil } from '../lib/wait.js';
import { openClusterSql, type Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import type { SessionOptions, Sql } from '../access/sql.js';
import { primaryOf, type NodeView } from '../access/view.js';

export interface QueryOptions {
  /** @default postgres */
  readonly database?: string | undefined;
  readonly values?: readonly unknown[];
  /** Milliseconds. @default 30000 */
  readonly deadline?: number;
  /** Keeps the text out of the server's log and statistics, also if it fails. @default false */
  readonly hasVerifier?: boolean;
  /** The one that the session begins with. The text must then look up no name by it. @default pg_catalog,pg_temp */
  readonly searchPath?: string;
  /** For a statement that waits for other transactions, and holds up none meanwhile. @default false */
  readonly waitsForLocks?: boolean;
}

/** Several statements in one text are one transaction. */
export type Query = <Row>(text: string, options?: QueryOptions) => Promise<Row[]>;

const settings = {
  // the owner of a database could otherwise have the superuser call functions of the owner's
  search_path: 'pg_catalog,pg_temp',
  // a statement must not outlive the command that gave up on it
  client_connection_check_interval: '1s',
  lock_timeout: '20s',
};

const unrecorded = {
  log_statement: 'none',
  log_min_error_statement: 'panic',
  log_min_duration_statement: '-1',
  log_min_duration_sample: '-1',
  log_transaction_sample_rate: '0',
  debug_print_parse: 'off',
  debug_print_rewritten: 'off',
  debug_print_plan: 'off',
  track_activities: 'off',
  'pg_stat_statements.track': 'none',
};

/** Keeps the further statements of a superuser's session out of the server's log and statistics. */
export const unrecordedSql = Object.entries(unrecorded)
  .map(([name, value]) => `set ${name} = '${value}';`)
  .join('\n');

/** A query for the server at `endpoint`. Each call has its own connection, so that 50 databases do not take 50 at once. */
export function queryAt(endpoint: Endpoint, open: (options: SessionOptions) => Sql): Query {
  return async <Row>(text: string, options: QueryOptions = {}) => {
    const { database = 'postgres', values = [], deadline = 30_000, hasVerifier = false } = options;
    const { searchPath = settings.search_path } = options;
    const own = { ...(hasVerifier && unrecorded), ...(options.waitsForLocks === true && { lock_timeout: '0' }) };
    const sql = open({ database, settings: { ...settings, search_path: searchPath, ...own } });
    try {
      return (await sql.query(endpoint, text, { values, deadline })) as Row[];
    } finally {
      sql.close();
    }
  };
}

/** @throws UserError when the secrets are missing */
export function superuserPassword({ prefix, secrets }: Live): string {
  if (secrets !== undefined) return secrets.superuser_password;
  throw new UserError(
    `no server of ${prefix} answered when asked for the cluster's passwords and keys; start the servers, then run this again`,
  );
}

/** @throws UserError when the secrets are missing */
export function queryOf(live: Live, endpoint: Endpoint): Query {
  const password = superuserPassword(live);
  return queryAt(endpoint, (options) => openClusterSql(live.docker, live.prefix, password, options));
}

/** A query for the primary, if there is one now. */
export async function findPrimary(live: Live): Promise<Query | undefined> {
  const endpoint = primaryOf(await readExistingCluster(live, { askEntryPoint: false }))?.endpoint;
  return endpoint && queryOf(live, endpoint);
}

/** A query for the primary. @throws UserError when there is none for half a minute */
export async function awaitPrimary(live: Live): Promise<Query> {
  return awaitServer(live, async () => findPrimary(live));
}

/** Like awaitPrimary(), but any server of a standby cluster will do. */
export async function awaitReader(live: Live): Promise<Query> {
  return awaitServer(live, async () => findServer(live, () => true));
}

/** Like findPrimary(), but any server of a standby cluster will do. None admits us once its source has a new password. */
export async function findReader(live: Live): Promise<Query | undefined> {
  return findServer(live, ({ postgres }) => postgres.accepting || postgres.busy === true);
}

async function findServer(live: Live, isUsable: (node: NodeView) => boolean): Promise<Query | undefined> {
  const follows = ({ entryPoint }: NodeView) =>
    entryPoint?.asked === true && entryPoint.state.follow?.replayed !== undefined;
  const view = await readExistingCluster(live);
  const endpoint = (primaryOf(view) ?? view.nodes.filter(follows).find(isUsable))?.endpoint;
  return endpoint && queryOf(live, endpoint);
}

async function awaitServer(live: Live, find: () => Promise<Query | undefined>): Promise<Query> {
  const probe = async () => {
    const query = await find();
    return query === undefined ? notYet('no server accepts writes') : found(query);
  };
  const fix = `${commandName('status')} tells why; run this again when one does`;
  return waitUntil('the primary', probe, { deadline: 30_000, fix, clock: live.clock });
}

/** As many as PostgreSQL reserves for superusers. */
const connections = 3;

/** Runs `work` for a few databases at a time. After a failure it begins no more, and waits for those under way. */
export async function inEachDatabase(
  databases: readonly string[],
  work: (database: string) => Promise<void>,
): Promise<void> {
  const waiting = [...databases];
  const failures: unknown[] = [];
  const worker = async () => {
    for (let next = waiting.shift(); next !== undefined && failures.length === 0; next = waiting.shift()) {
      await work(next).catch((error: unknown) => failures.push(error));
    }
  };
  await Promise.all(Array.from({ length: connections }, worker));
  if (failures.length > 0) throw failures[0];
}
