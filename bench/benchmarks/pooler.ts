/** What clients of the pooler notice of planned and unplanned changes of the primary, and what it costs them. */
import pg from 'pg';
import { ask } from '../../test/cluster/pooler-clients.js';
import { eventually } from '../../test/support/eventually.js';
import { docker, mustRun } from '../../test/support/shell.js';
import { Writers } from '../../test/support/writers.js';
import type { BenchCluster } from '../cluster.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { killPrimary, poolerOf, primaryOf, tpsIn } from '../pooled-cluster.js';

const nodes = 3;
const clients = 100;
/** Milliseconds between two writes of a client. The shorter pause saturates two cores. */
const pauses = { moderate: 200, saturating: 50 };
/** Transactions a second of pgbench's clients together, when they run beside those of node-postgres. */
const pgbenchRate = 100;
/** Connections that are open and idle while others work. */
const idle = 2_000;
const seconds = 20;
const deadline = 60_000;

const cases = { switchover: measureSwitchovers, kill: measureKills, throughput: measureThroughput };

export const pooler: Benchmark = {
  name: 'pooler',
  about: `${clients} clients each of node-postgres and pgbench through the pooler, during switchovers, a roll and kills; then pgbench through it and directly, in turns`,
  runs: 20,
  cases: Object.keys(cases),
  async measure(tools) {
    const { cluster, only } = tools;
    await cluster.start(nodes, { PGRAFT_POOLER: 'true' });
    try {
      const url = (await cluster.npm('url', '--pooler')).trim();
      await ask(url, 'create table written (id bigserial primary key, client int)');
      const first = await primaryOf(cluster);
      await cluster.docker('exec', first, 'pgbench', '-i', '-q', '-s', '10', inside(url, first));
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

async function measureSwitchovers(url: string, tools: Tools): Promise<Series[]> {
  const { cluster } = tools;
  const switchover = async () => cluster.npm('switchover');
  // one more package makes another image
  const roll = async () => cluster.start(nodes, { PGRAFT_POOLER: 'true', PGRAFT_PACKAGES: 'less' });
  const moderate = { ...tools, pause: pauses.moderate };
  const seen: Record<string, Noticed> = {
    'switchover, moderate load': await watch(url, moderate, switchover),
    'switchover, saturated': await watch(url, { ...tools, pause: pauses.saturating }, switchover),
  };
  const aborted = await withPgbench(cluster, url, async () => {
    seen['switchover, beside pgbench'] = await watch(url, moderate, switchover);
    seen['another image, beside pgbench'] = await watch(url, { ...moderate, runs: 1 }, roll);
  });
  sayErrors(seen, tools);
  return [
    ...Object.entries(seen).flatMap(([what, { waits, errors }]): Series[] => [
      { what: `${what}: longest wait`, unit: 'ms', values: waits },
      { what: `${what}: errors`, unit: 'count', values: errors.map(({ length }) => length), limit: 0 },
    ]),
    { what: 'switchovers and another image: errors of pgbench', unit: 'count', values: [aborted], limit: 0 },
  ];
}

async function measureKills(url: string, tools: Tools): Promise<Series[]> {
  const { cluster } = tools;
  const kill = async () => killPrimary(cluster);
  const aborted: number[] = [];
  // a client of pgbench ends at its first error, so each kill gets a new pgbench
  const killBesidePgbench = async () => aborted.push(await withPgbench(cluster, url, kill));
  const seen = {
    'docker kill, saturated': await watch(url, { ...tools, pause: pauses.saturating }, kill),
    'docker kill, beside pgbench': await watch(url, { ...tools, pause: pauses.moderate }, killBesidePgbench),
  };
  sayErrors(seen, tools);
  const logins = (errors: string[]) => errors.filter((error) => error.includes('login')).length;
  return [
    ...Object.entries(seen).flatMap(([what, { silences, errors }]): Series[] => [
      { what: `${what}: time without writes`, unit: 'ms', values: silences, limit: { median: 300 } },
      { what: `${what}: errors`, unit: 'count', values: errors.map(({ length }) => length) },
      { what: `${what}: errors outside a transaction`, unit: 'count', values: errors.map(logins), limit: 0 },
    ]),
    { what: 'docker kill: errors of pgbench', unit: 'count', values: aborted },
  ];
}

async function measureThroughput(url: string, { cluster, signal }: Tools): Promise<Series[]> {
  const container = await primaryOf(cluster);
  const sides = [
    { what: 'pgbench directly', host: container, values: [] as number[] },
    { what: 'pgbench through the pooler', host: await poolerOf(cluster), values: [] as number[] },
  ];
  for (const { side } of inTurns(sides, 3)) {
    signal.throwIfAborted();
    side.values.push(await transactions(cluster, container, inside(url, side.host)));
  }
  return [
    ...sides.map(({ what, values }) => ({ what, unit: 'tps' as const, values })),
    { what: 'connections at once', unit: 'count', values: [await connect(url, idle)] },
  ];
}

function sayErrors(seen: Record<string, Noticed>, { say }: Tools): void {
  for (const [what, { errors }] of Object.entries(seen)) {
    const messages = errors.flat();
    for (const message of new Set(messages))
      say(`${what}: ${messages.filter((one) => one === message).length} × ${message}`);
  }
}

/** One entry for each change. */
interface Noticed {
  readonly waits: number[];
  readonly silences: number[];
  readonly errors: string[][];
}

/** What the clients notice of each `change`. */
async function watch(
  url: string,
  { runs, signal, pause }: { readonly runs: number; readonly pause: number; readonly signal: AbortSignal },
  change: () => Promise<unknown>,
): Promise<Noticed> {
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

/** Runs `work` while pgbench uses the pooler from a container of its own. @returns how many of its clients failed */
async function withPgbench(cluster: BenchCluster, url: string, work: () => Promise<void>): Promise<number> {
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
    await work();
    // the signal with which pgbench ends its own run
    await docker('kill', '--signal', 'ALRM', id);
    const status = await docker('wait', id);
    const output = await log();
    const aborted = new Set(output.match(/client \d+(?=.* aborted)/g)).size;
    if ((status !== '0' && aborted === 0) || !output.includes('failed transactions: 0 '))
      throw new Error(`pgbench failed:\n${output}`);
    return aborted;
  } finally {
    await docker('rm', '--force', id);
  }
}

/** The same login for a client in a container. */
function inside(url: string, host: string): string {
  return url.replace(/@[^/]+/, `@${host}:5432`);
}

async function transactions(cluster: BenchCluster, container: string, url: string): Promise<number> {
  const load = ['-n', '-c', '16', '-j', '2', '-T', String(seconds), '-M', 'prepared', url];
  return tpsIn(await cluster.docker('exec', container, 'pgbench', ...load));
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
