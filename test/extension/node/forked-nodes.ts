/**
 * Two nodes whose histories have forked: `source`, the confirmed primary, and `target`, which has rows of its own. Their PostgreSQL is
 * without pgraft; the source has a function that stands for pgraft_get_cluster_status() instead.
 */
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { mustRun } from '../../support/shell.js';
import { docker, image, NodeContainer, secrets } from './node-container.js';

export const dataDir = `/var/lib/postgresql/${major}/main`;
const rejoinFile = 'pgraft/rejoin';
const passfile = '/var/lib/postgresql/cluster/replication.pgpass';
const plain = "shared_preload_libraries = ''\nshared_buffers = '32MB'";

const createSlot = "SELECT pg_create_physical_replication_slot('pgraft_node_1')";

export const source = new NodeContainer('source', 2, { settings: plain });
export const target = new NodeContainer('target', 1, { settings: plain });

/** The source's promotion history. Its last entry is the fork, and the one before is the target's promotion. */
const promotions: string[] = [];
let ownPromotions: readonly string[] = [];

let lastTerm = 0;
let rows = 0;

/** Write a row that no standby confirms; says what it wrote. */
function insert(node: NodeContainer): string {
  rows += 1;
  const row = `${node.name}${rows}`;
  node.sql(`SET synchronous_commit = local; INSERT INTO t VALUES ('${row}')`);
  return row;
}

/** @param history gets the promotion, with a term that no other has */
function promote(node: NodeContainer, history: string[]): void {
  node.sql('SELECT pg_promote()');
  lastTerm += 1;
  history.push(`${history.length + 2} ${lastTerm} 0/0 ${history.length + 1} ${node === source ? 2 : 1}`);
  node.exec(['sh', '-c', `cat >${dataDir}/pgraft.chain`], `${history.join('\n')}\n`);
}

export async function setUpSource(): Promise<void> {
  source.create();
  await source.reaches({ phase: 'waiting' });
  source.configure();
  source.exec(['pgraft-node', 'initialize']);
  await source.reaches({ phase: 'running' }, 60_000);
  promote(source, promotions);
  source.sql('SET synchronous_commit = local; DROP EXTENSION pgraft; CREATE TABLE t (row text)');
  source.sql(createSlot); // as a primary has one for each member
  answerAs({});
}

/** Kills its postmaster; the entry point starts it again in recovery. */
async function demoteSource(): Promise<void> {
  const logged = source.log().length;
  source.exec(['kill', '-KILL', postmasterOf(source)]);
  await source.logs('database system is ready to accept read-only connections', logged, 30_000);
}

/** What the source says about itself. */
export function answerAs({ term = 1, writable = true }): void {
  source.sql(`SET synchronous_commit = local;
    CREATE OR REPLACE FUNCTION pg_catalog.pgraft_get_cluster_status(OUT node_id int, OUT role text, OUT writable boolean,
      OUT promotion_term bigint, OUT promotion_node_id int, OUT current_term bigint)
    LANGUAGE sql AS $$ SELECT 2, 'primary', ${writable}, ${term}, 2, ${term} $$`);
}

interface Fork {
  /** What the target does as the primary before the fork. */
  readonly meanwhile?: () => Promise<void>;
  /** The source never hears of the target's promotion, and gives its own the same timeline number. */
  readonly abandoned?: boolean;
}

/** A new target becomes the primary, and goes on writing after the source has taken over again. */
export async function fork({ meanwhile, abandoned = false }: Fork = {}): Promise<{ lost: string; kept: string }> {
  target.create();
  await target.reaches({ phase: 'waiting' });
  target.configure();
  target.exec(['pgraft-node', 'clone', source.hostname, '5432']);
  await target.reaches({ phase: 'running' }, 60_000);
  source.sql("SELECT pg_drop_replication_slot('pgraft_node_1_clone')"); // as a primary does
  // As the consensus worker does. A clone that the entry point asks for by itself names no primary.
  target.exec(['sh', '-c', 'cat >pgraft/members && sync'], `2 ${source.hostname} 5432\n`);
  await demoteSource();
  await catchUp(target, source);
  const history = abandoned ? [...promotions] : promotions;
  promote(target, history);
  ownPromotions = history.slice(-2);
  target.sql('CHECKPOINT'); // or it is not rewound (R19)
  await meanwhile?.();
  if (!abandoned) await catchUp(source, target);
  promote(source, promotions);
  return { lost: insert(target), kept: insert(source) };
}

/** Streams until it has replayed all that the other has, and no longer. */
async function catchUp(standby: NodeContainer, other: NodeContainer): Promise<void> {
  const follow = (conninfo: string) => {
    standby.sql(`ALTER SYSTEM SET primary_conninfo = '${conninfo}'`);
    standby.sql('SELECT pg_reload_conf()');
  };
  const holds = async (node: NodeContainer, condition: string) =>
    eventually(
      condition,
      () => node.sql(`SELECT ${condition}`),
      (answer) => answer === 't',
      30_000,
    );
  // A standby asks for a primary only once it has replayed all of its own WAL.
  await holds(
    other,
    "NOT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval')",
  );
  follow(`host=${other.hostname} user=pgraft_replication passfile=${passfile}`);
  await holds(standby, `pg_last_wal_replay_lsn() >= '${other.sql(endOfWal)}'`);
  follow('');
  standby.sql('ALTER SYSTEM RESET primary_conninfo');
  await holds(standby, 'NOT EXISTS (SELECT FROM pg_stat_wal_receiver)');
}

/** A slow checkpoint on the target: its record lies several segments after its redo point. */
export async function longCheckpoint(): Promise<void> {
  target.sql(
    'SET synchronous_commit = local; DROP TABLE IF EXISTS pages; CREATE TABLE pages AS SELECT generate_series(1, 5000)',
  );
  const ended = mustRun('docker', [
    ...['exec', target.hostname, 'psql', '-XAtq', '-U', 'postgres'],
    ...['-c', "SELECT pg_backup_start('spread')", '-c', 'SELECT lsn FROM pg_backup_stop(false)'],
  ]);
  const begun = `SELECT count(*) FROM pg_stat_activity
    WHERE backend_type = 'checkpointer' AND wait_event = 'CheckpointWriteDelay'`;
  await eventually(
    'the checkpoint to begin',
    () => target.sql(begun),
    (count) => count === '1',
    30_000,
  );
  for (let segment = 0; segment < 3; segment += 1) {
    insert(target);
    target.sql('SELECT pg_switch_wal()');
  }
  await ended;
}

/** How much WAL the source keeps beyond what it needs itself. */
export function keepWal(size: string): void {
  source.sql(`ALTER SYSTEM SET wal_keep_size = '${size}'`);
  source.sql('SELECT pg_reload_conf()');
}

/** The source recycles all segments before the one that it writes. */
export function recycleWal(): void {
  keepWal('0');
  source.sql('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots');
  source.sql(createSlot);
  source.sql('CHECKPOINT');
}

const rights = ['CONNECT ON DATABASE postgres', 'USAGE ON SCHEMA public'];

/** @returns a function that restores them */
export function withoutPublicRights(): () => void {
  const local = 'SET synchronous_commit = local';
  source.sql([local, ...rights.map((right) => `REVOKE ${right} FROM PUBLIC`)].join('; '));
  return () => {
    source.sql([local, ...rights.map((right) => `GRANT ${right} TO PUBLIC`)].join('; '));
  };
}

/** Opens more application sessions than the server allows. @returns a function that ends them */
export async function withoutConnections(): Promise<() => Promise<void>> {
  const session = 'while [ ! -e /tmp/enough ]; do psql -X -d app -U app -c "SELECT pg_sleep(600)"; sleep 1; done';
  const all = `for i in $(seq 110); do (${session}) >/dev/null 2>&1 & done; wait`;
  const environment = ['--env', `PGPASSWORD=${secrets.application_password}`];
  docker(['exec', '--detach', ...environment, source.hostname, 'sh', '-c', all]);
  const count = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'";
  await eventually(
    'the connections to be used up',
    () => Number(source.sql(count)),
    (sessions) => sessions >= 92,
    60_000,
  );
  // a condition on the name might come second, and end the one that asks
  const end = "SELECT count(CASE WHEN usename = 'app' THEN pg_terminate_backend(pid) END) FROM pg_stat_activity";
  return async () => {
    source.exec(['touch', '/tmp/enough']);
    await eventually(
      'the sessions to end',
      () => source.sql(end),
      (sessions) => sessions === '0',
      30_000,
    );
  };
}

const endOfWal =
  'SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END';

/** What the role worker would write. */
export function request(how: 'rewind' | 'clone', more: Readonly<Record<string, string | number>> = {}): void {
  const wanted = {
    how,
    state: 'requested',
    data: 'whole',
    node: 2,
    host: source.hostname,
    port: 5432,
    term: 1,
    until: '0/1',
    end: how === 'rewind' ? target.sql(endOfWal) : '0/1',
  };
  const lines = Object.entries({ ...wanted, ...more }).map(([key, value]) => `${key} ${value}\n`);
  const links = how === 'rewind' ? ownPromotions.map((promotion) => `link ${promotion}\n`) : [];
  target.exec(['sh', '-c', `cat >${rejoinFile} && sync`], [...lines, ...links].join(''));
}

/** What pgraft/rejoin says, `none` when it is gone. */
export const rejoinSays = (key: string): string =>
  target.exec(['sh', '-c', `sed -n 's/^${key} //p' ${rejoinFile} 2>/dev/null || echo none`]).trim();

const postmasterOf = (node: NodeContainer) => node.exec(['head', '-n1', `${dataDir}/postmaster.pid`]).trim();

/** End PostgreSQL, and wait until the entry point says `then`. */
export async function stopPostmaster(signal: 'INT' | 'KILL', then = 'PostgreSQL was stopped'): Promise<void> {
  const logged = target.log().length;
  target.exec(['kill', `-${signal}`, postmasterOf(target)]);
  await target.logs(then, logged, 30_000);
}

/** Change the stopped target's volume. */
export function whileAway(change: string): void {
  docker(['kill', target.hostname]);
  const volume = `${target.volume}:/var/lib/postgresql`;
  docker(['run', '--rm', '--volume', volume, '--entrypoint', 'sh', image, '-ec', `${change}; sync`]);
}

/** Start it again; from then on its state is that of this run. */
export async function start(): Promise<void> {
  const logged = target.log().length;
  docker(['start', target.hostname]);
  await target.logs('node target (1) starts', logged, 30_000);
}

export const rowsOf = (node: NodeContainer): string => node.sql("SELECT string_agg(row, ' ' ORDER BY row) FROM t");

/** Files and their sums. */
export const sums = () =>
  target.exec(['sh', '-c', `find ${dataDir} -type f ! -name postmaster.pid -exec sha256sum {} + | sort`]);

/** Streams from the source, as the role worker would. The target needs the WAL since the copy to be consistent. */
async function followWhenStarted(): Promise<void> {
  const conninfo = `host=${source.hostname} user=pgraft_replication passfile=${passfile}`;
  await eventually(
    'the rejoined target to be started',
    () => rejoinSays('state') === 'done' && target.attempt(['test', '-s', `${dataDir}/postmaster.pid`]).status === 0,
    (started) => started,
    30_000,
  );
  target.exec(['sh', '-c', 'cat >>pgraft/role.conf'], `primary_conninfo = '${conninfo}'\n`);
  target.exec(['kill', '-HUP', postmasterOf(target)]);
}

/** Once the replaced data is deleted, which goes on beside the start. */
export async function directoriesLeft(): Promise<string> {
  const list = () => target.exec(['ls', `/var/lib/postgresql/${major}`]).trim();
  return eventually('the old data to be deleted', list, (names) => !names.includes('main.gone'), 30_000);
}

/** It runs as a standby with the source's rows, the old position stays, and nothing is left over. */
export async function expectRejoined(incarnation: string): Promise<void> {
  await followWhenStarted();
  await target.reaches({ phase: 'running', incarnation: 'match' }, 30_000);
  const seen = {
    recovery: target.sql('SELECT pg_is_in_recovery()'),
    rows: rowsOf(target),
    incarnation: target.exec(['cat', `${dataDir}/pgraft.incarnation`]),
    state: rejoinSays('state'),
    left: await directoriesLeft(),
  };
  const wanted = { recovery: 't', rows: rowsOf(source), incarnation, state: 'done', left: 'main' };
  if (JSON.stringify(seen) !== JSON.stringify(wanted)) {
    throw new Error(
      `the target is ${JSON.stringify(seen)}, not ${JSON.stringify(wanted)}:\n${target.log().slice(-3_000)}`,
    );
  }
}
