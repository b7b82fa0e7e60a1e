/** What the pool costs beside a bare PgBouncer, and what its clients notice of planned and unplanned changes of the primary. */
import pg from 'pg';
import { ask } from '../../test/cluster/pooler-clients.js';
import { eventually } from '../../test/support/eventually.js';
import { addressFormat, docker, mustRun } from '../../test/support/shell.js';
import { Writers } from '../../test/support/writers.js';
import type { BenchCluster } from '../cluster.js';
import type { Benchmark, Series, Tools } from '../kit.js';
import { barePgbouncer } from '../peers/pgbouncer.js';
import { createPgbenchTables, inside, killPrimary, poolerOf, primaryOf } from '../pooled-cluster.js';
import { compareRates } from '../proxy-rates.js';

const nodes = 3;
const clients = 100;
/** Milliseconds between two writes of a client. */
const pause = 200;
/** Transactions a second of pgbench's clients together, which run beside those of node-postgres. */
const pgbenchRate = 100;
/** Connections that are open and idle while others work. */
const idle = 2_000;
/** Of the rate of a bare PgBouncer. */
const leastShare = 0.9;
const deadline = 60_000;

const cases = { throughput: measureThroughput, switchover: measureSwitchovers, kill: measureKills };

export const pooler: Benchmark = {
  name: 'pooler',
  about: `pgbench directly, through a bare PgBouncer and through the pool, in turns; then ${clients} clients each of node-postgres and pgbench during switchovers and kills`,
  runs: 10,
  cases: Object.keys(cases),
  async measure(tools) {
    const { cluster, only } = tools;
    await cluster.start(nodes, { PGRAFT_POOLER: 'true' });
    try {
      const url = (await cluster.npm('url', '--pooler')).trim();
      await ask(url, 'create table written (id bigserial primary key, client int)');
      await createPgbenchTables(cluster, url);
      const series: Series[] = [];
      for (const [name, measure] of Object.entries(cases)) {
        if (only?.includes(name) ?? true) series.push(...(await measure(url, tools)));
      }
      return series;
    } finally {
      await cluster.remove();
    }
  },
};

async function measureThroughput(url: string, tools: Tools): Promise<Series[]> {
  const { cluster } = tools;
  const pool = await poolerOf(cluster);
  const image = await docker('inspect', '--format', '{{.Image}}', pool);
  const server = await docker('inspect', '--format', addressFormat, await primaryOf(cluster));
  const rates = await compareRates(tools, {
    ours: { name: 'pool', url: inside(url, pool) },
    bare: { name: 'bare PgBouncer', run: barePgbouncer(image, server, url) },
    least: leastShare,
    protocol: 'prepared',
  });
  return [...rates, { what: 'connections at once', unit: 'count', values: [await connect(url, idle)] }];
}

async function measureSwitchovers(url: string, tools: Tools): Promise<Series[]> {
  const { cluster } = tools;
  const { result: seen, aborted } = await withPgbench(cluster, url, async () =>
    watch(url, tools, async () => cluster.npm('switchover')),
  );
  sayErrors('switchover', seen, tools);
  return [
    { what: 'switchover: longest wait', unit: 'ms', values: seen.waits },
    { what: 'switchover: errors', unit: 'count', values: seen.errors.map(({ length }) => length), limit: 0 },
    { what: 'all switchovers: errors of pgbench', unit: 'count', values: [aborted], limit: 0 },
  ];
}

async function measureKills(url: string, tools: Tools): Promise<Series[]> {
  const { cluster } = tools;
  const kill = async () => killPrimary(cluster);
  const aborted: number[] = [];
  // a client of pgbench ends at its first error, so each kill gets a new pgbench
  const seen = await watch(url, tools, async () => aborted.push((await withPgbench(cluster, url, kill)).aborted));
  sayErrors('docker kill', seen, tools);
  const logins = (errors: string[]) => errors.filter((error) => error.includes('login')).length;
  return [
    { what: 'docker kill: time without writes', unit: 'ms', values: seen.silences, limit: { median: 300 } },
    { what: 'docker kill: errors', unit: 'count', values: seen.errors.map(({ length }) => length) },
    { what: 'docker kill: errors outside a transaction', unit: 'count', values: seen.errors.map(logins), limit: 0 },
    { what: 'docker kill: errors of pgbench', unit: 'count', values: aborted },
  ];
}

function sayErrors(what: string, { errors }: Noticed, { say }: Tools): void {
  const messages = errors.flat();
  for (const message of new Set(messages))
    say(`${what}: ${messages.filter((one) => one === message).length} × ${message}`);
}

/** One entry for each change. */
interface Noticed {
  readonly waits: number[];
  readonly silences: number[];
  readonly errors: string[][];
}

/** What the clients notice of each `change`. */
async function watch(url: string, { runs, signal }: Tools, change: () => Promise<unknown>): Promise<Noticed> {
  const seen: Noticed = { waits: [], silences: [], errors: [] };
  const writers = new Writers(url, clients, pause);
  const more = async (rows: number) => {
    const until = writers.written + rows;
    await eventually(
      'writes',
      () => writers.written,
      (written) => written >= until,
      deadline,
    );
  };
  try {
    for (let run = 0; run < runs; run += 1) {
      signal.throwIfAborted();
      await more(5 * clients);
      writers.forget();
      await change();
      await more(5 * clients);
      seen.waits.push(writers.longest);
      seen.silences.push(writers.silence);
      seen.errors.push(writers.errors.splice(0));
    }
  } finally {
    await writers.end();
  }
  return seen;
}

/** Runs `work` while pgbench uses the pooler from a container of its own. `aborted` is how many of its clients failed. */
async function withPgbench<T>(cluster: BenchCluster, url: string, work: () => Promise<T>) {
  const pooler = await poolerOf(cluster);
  const load = [
    '-n',
    '-N',
    '-c',
    String(clients),
    '-R',
    String(pgbenchRate),
    '-T',
    '3600',
    '-P',
    '1',
    inside(url, pooler),
  ];
  const options = ['--detach', '--no-healthcheck', '--network', `container:${pooler}`, '--entrypoint', 'pgbench'];
  const id = (await cluster.docker('run', ...options, await cluster.image(), ...load)).trim();
  try {
    const log = async () => (await mustRun('docker', ['logs', id])).output;
    await eventually('pgbench to write', log, (output) => /progress: [\d.]+ s, [1-9]/.test(output), deadline);
    const result = await work();
    // the signal with which pgbench ends its own run
    await docker('kill', '--signal', 'ALRM', id);
    const status = await docker('wait', id);
    const output = await log();
    const aborted = new Set(output.match(/client \d+(?=.* aborted)/g)).size;
    if ((status !== '0' && aborted === 0) || !output.includes('failed transactions: 0 '))
      throw new Error(`pgbench failed:\n${output}`);
    return { result, aborted };
  } finally {
    await docker('rm', '--force', id);
  }
}

/** How many of `wanted` connections are open at once, and each has had an answer. */
async function connect(url: string, wanted: number): Promise<number> {
  const open: pg.Client[] = [];
  try {
    for (let begun = 0; begun < wanted; begun += 50) {
      const next = Array.from({ length: 50 }, () => new pg.Client({ connectionString: url }));
      open.push(...next);
      await Promise.all(next.map(async (client) => client.connect()));
    }
    const answers = await Promise.all(open.map(async (client) => client.query('select 1')));
    return answers.length;
  } finally {
    await Promise.all(open.map(async (client) => client.end()));
  }
}
