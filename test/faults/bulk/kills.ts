/** Kills of the primary while a client writes as much WAL as it takes: how long until writes are back, and until all servers are healthy. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UserError } from '../../../scripts/lib/errors.js';
import { BulkLoad, type BulkLoadOptions } from '../../support/bulk-load.js';
import { closely, eventually } from '../../support/eventually.js';
import { WriteLoad } from '../../support/write-load.js';
import { isAcknowledged, longestGap } from '../../support/write-record.js';
import { application, FaultCluster } from '../fault-cluster.js';
import { verify, whole } from '../verify.js';
import { shareCheckpoint } from '../write-alone.js';
import { describeKill } from './report.js';
import type { Round } from './schedule.js';
import { strikeAll } from './strikes.js';
import { dataDirectoryOf, wayBackIn, type WayBack } from './way-back.js';

export interface BulkKillsOptions {
  readonly rounds: readonly Round[];
  /** Of data that is there before the first kill. */
  readonly gigabytes: number;
  /** How the bulk writer writes. @default - as fast as the primary takes it */
  readonly manner?: Pick<BulkLoadOptions, 'rows' | 'pause' | 'rate'>;
  /** Each round's primary first finishes a checkpoint, without which it is cloned (safety.md R19). @default false */
  readonly checkpointed?: boolean;
  readonly signal: AbortSignal;
  readonly tell: (line: string) => void;
}

export interface BulkKill {
  /** The longest time without an acknowledged row, in milliseconds; undefined when no writes came back. */
  readonly outage: number | undefined;
  /** Milliseconds from the last start of a killed server until all were healthy; undefined when they were not by the deadline. */
  readonly healthy: number | undefined;
  /** Megabytes of WAL a second, while writes went on. */
  readonly wal: number;
  /** Of every server, by its name. */
  readonly ways: ReadonlyMap<string, WayBack>;
  readonly killed: readonly string[];
}

export interface BulkKills {
  readonly kills: readonly BulkKill[];
  readonly acknowledged: number;
  /** A sentence for each row that a server lacks, or that was acknowledged in the past. */
  readonly lost: readonly string[];
  /** Whether the rows were compared at the end, which an interrupted run does not do. */
  readonly compared: boolean;
}

const formDeadline = 90_000;
const writesDeadline = 60_000;
const healthyDeadline = 120_000;
/** Between two looks at the servers. */
const healthyPause = 500;
const fillDeadline = 120_000;
/** Milliseconds between two rows of a client beside the bulk writes. */
const pace = 25;
const rowsOfGigabyte = 1_000_000;
const rowsOfStatement = 200_000;
/** What is not set has PostgreSQL's default. */
const asDeployed = '';

interface Stage {
  readonly cluster: FaultCluster;
  readonly load: WriteLoad;
  readonly bulk: BulkLoad;
}

/** A cluster that does not come back is replaced by another one, after its logs were saved. */
export async function killUnderBulkWrites(options: BulkKillsOptions): Promise<BulkKills> {
  const { rounds, gigabytes, signal, tell } = options;
  const kills: BulkKill[] = [];
  const lost: string[] = [];
  let acknowledged = 0;
  let stage: Stage | undefined;
  const isInterrupted = () => signal.aborted;
  const leave = async () => {
    if (stage === undefined) return;
    const { cluster, load, bulk } = stage;
    stage = undefined;
    acknowledged += load.acknowledged;
    await Promise.all([load.end(), bulk.end()]).finally(() => {
      cluster.remove();
    });
  };
  const check = async ({ cluster, load, bulk }: Stage) => {
    await bulk.end();
    const verdict = await verify(cluster, load, healthyDeadline);
    const wrong = [
      ...verdict.lost,
      ...verdict.stale.map((stale) => `stale: ${JSON.stringify(stale)}`),
      ...(verdict.stuck === undefined ? [] : [`not verified: ${verdict.stuck}`]),
      ...(await missingData(cluster, gigabytes)),
    ];
    lost.push(...wrong);
    if (wrong.length > 0) await saveEvidence(cluster, load, wrong, tell);
  };
  try {
    for (const [index, round] of rounds.entries()) {
      if (isInterrupted()) break;
      stage ??= await open(options);
      if (options.checkpointed === true) await shareCheckpoint(await stage.cluster.primary());
      const { failure, ...result } = await playRound(stage, round, signal);
      if (isInterrupted()) break;
      kills.push(result);
      tell(`${String(index + 1).padStart(3)}  ${describeKill(result)}`);
      if (failure === undefined) continue;
      tell(`     ${failure}`);
      await saveEvidence(stage.cluster, stage.load, [failure], tell);
      // its primary, if it has one, says what is lost
      lost.push(...(await verify(stage.cluster, stage.load, 1_000)).lost);
      await leave();
    }
    if (stage !== undefined && !isInterrupted()) await check(stage);
  } finally {
    await leave();
  }
  return { kills, acknowledged, lost, compared: !isInterrupted() };
}

async function open({ gigabytes, manner, tell }: BulkKillsOptions): Promise<Stage> {
  const cluster = await FaultCluster.form(3, { settings: asDeployed });
  try {
    await whole(cluster, formDeadline);
    const begun = performance.now();
    await fill(cluster, gigabytes);
    await whole(cluster, healthyDeadline);
    const seconds = ((performance.now() - begun) / 1000).toFixed(0);
    tell(`three servers with ${gigabytes} GB of data, made in ${seconds} s: ${cluster.names.join(' ')}`);
    const writers = { endpoints: cluster.endpoints, login: application };
    const load = await WriteLoad.begin({ ...writers, pace });
    return { cluster, load, bulk: new BulkLoad({ ...writers, ...manner }) };
  } catch (error) {
    cluster.remove();
    throw error;
  }
}

async function fill(cluster: FaultCluster, gigabytes: number): Promise<void> {
  const primary = await cluster.primary();
  const query = async (text: string, values: readonly unknown[] = []) =>
    primary.query(text, values, application, fillDeadline);
  await query('CREATE TABLE kept (id int, line text)');
  const rows = Math.round(gigabytes * rowsOfGigabyte);
  for (let first = 1; first <= rows; first += rowsOfStatement) {
    const last = Math.min(first + rowsOfStatement - 1, rows);
    await query('INSERT INTO kept SELECT g, repeat(md5(g::text), 30) FROM generate_series($1::int, $2::int) AS g', [
      first,
      last,
    ]);
  }
}

async function missingData(cluster: FaultCluster, gigabytes: number): Promise<string[]> {
  const wanted = Math.round(gigabytes * rowsOfGigabyte);
  const missing: string[] = [];
  // one after the other: each reads all of it
  for (const server of cluster.servers) {
    const [row] = await server.query<{ rows: number }>(
      'SELECT count(*)::int AS rows FROM kept',
      [],
      application,
      fillDeadline,
    );
    if (row?.rows !== wanted) missing.push(`${server.name} has ${row?.rows ?? 0} of ${wanted} rows written beforehand`);
  }
  return missing;
}

/** Play a round, and wait until all servers are healthy. `failure` says what did not happen by its deadline. */
async function playRound(
  { cluster, load, bulk }: Stage,
  round: Round,
  signal: AbortSignal,
): Promise<BulkKill & { failure: string | undefined }> {
  const { turns } = bulk;
  const before = { ...bulk.written };
  await eventually(
    'bulk writes',
    () => bulk.turns,
    (seen) => seen > turns,
    writesDeadline,
  );
  const directories = await Promise.all(cluster.servers.map(dataDirectoryOf));
  const since = new Date();
  let killed: string[] = [];
  let outage: number | undefined;
  let healthy: number | undefined;
  let failure: string | undefined;
  try {
    const struck = await strikeAll(cluster, round, { signal });
    killed = [...struck.killed].map(({ name }) => name);
    // without a majority nobody writes before the others are started
    if (killed.length > 1) await struck.started;
    const newest = () => load.writes.findLast(isAcknowledged)?.sent ?? 0;
    await eventually('a write after the kill', newest, (sent) => sent > struck.last, writesDeadline, closely);
    outage = longestGap(load.acknowledgedWrites(), struck.first, performance.now());
    const started = await struck.started;
    await whole(cluster, healthyDeadline, healthyPause);
    healthy = performance.now() - started;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    failure = error.message;
  }
  const ways = new Map<string, WayBack>();
  for (const [index, server] of cluster.servers.entries()) {
    const directory = await dataDirectoryOf(server).catch(() => undefined);
    ways.set(server.name, wayBackIn(await server.log(since), directory !== directories[index]));
  }
  const { bytes, milliseconds } = bulk.written;
  const wal = ((bytes - before.bytes) / 1024 ** 2 / (milliseconds - before.milliseconds)) * 1_000;
  return { outage, healthy, wal, ways, killed, failure };
}

async function saveEvidence(
  cluster: FaultCluster,
  load: WriteLoad,
  findings: readonly string[],
  tell: (line: string) => void,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-bulk-kills-'));
  writeFileSync(join(directory, 'findings.txt'), `${findings.join('\n')}\n`);
  writeFileSync(join(directory, 'statuses.json'), JSON.stringify(await cluster.statuses(), undefined, 2));
  writeFileSync(join(directory, 'writes.json'), JSON.stringify(load.writes.slice(-10_000)));
  await cluster.saveLogs(directory);
  tell(`     logs of all servers: ${directory}`);
}
