/** What the session address costs beside a bare HAProxy, and how soon it leads to the next primary after a kill. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { contentHash } from '../../cluster/content-hash.js';
import { ask } from '../../test/cluster/pooler-clients.js';
import { eventually } from '../../test/support/eventually.js';
import { buildImage } from '../../test/support/image.js';
import { docker } from '../../test/support/shell.js';
import type { BenchCluster } from '../cluster.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { killPrimary, poolerOf, primaryOf, tpsIn } from '../pooled-cluster.js';

const loads = { 'pgbench default': [], 'pgbench -S': ['-S'] };
/** Of one turn of pgbench. Many short turns share the machine's changes of speed more evenly than a few long ones. */
const seconds = 5;
const killsPerRun = 2;
/** A longer pause after an error would count against the URL of all servers, whose client has to try again and again. */
const retrySeconds = 0.005;
/** The session address promises 0.95 of HAProxy's throughput, and writes at most 100 ms after the URL of all servers. */
const limits = { slowdown: 1.052, lateness: 100 };
const deadline = 60_000;

const cases = { throughput: measureThroughput, kill: measureKills };

export const session: Benchmark = {
  name: 'session',
  about:
    'pgbench directly, through HAProxy and through the session address, in turns; then kills, beside the URL of all servers',
  runs: 10,
  cases: Object.keys(cases),
  async measure(tools) {
    const { cluster, only } = tools;
    const context = join(import.meta.dirname, '..', 'peers', 'haproxy');
    const image = buildImage(`pgraft-bench-haproxy:${contentHash(context)}`, () => [context]);
    await cluster.start(3, { PGRAFT_POOLER: 'true' });
    try {
      const series: Series[] = [];
      for (const [name, measure] of Object.entries(cases)) {
        if (only?.includes(name) ?? true) series.push(...(await withContainers(measure, { ...tools, image })));
      }
      return series;
    } finally {
      await cluster.remove();
    }
  },
};

interface Site extends Tools {
  /** It has HAProxy and psycopg. */
  readonly image: string;
  /** Starts a container for the time of the measurement. @returns its id */
  readonly detach: (...args: string[]) => Promise<string>;
}

async function withContainers(measure: (site: Site) => Promise<Series[]>, site: Omit<Site, 'detach'>) {
  const ids: string[] = [];
  const detach = async (...args: string[]) => {
    const id = await docker('run', '--detach', '--no-healthcheck', ...args);
    ids.push(id);
    return id;
  };
  try {
    return await measure({ ...site, detach });
  } finally {
    if (ids.length > 0) await docker('rm', '--force', '--volumes', ...ids);
  }
}

/** pgbench, HAProxy and the relay each have a container of their own on the cluster's network. */
async function measureThroughput({ cluster, image, detach, runs, signal }: Site): Promise<Series[]> {
  const primary = await primaryOf(cluster);
  const network = await docker('inspect', '--format', networkName, await poolerOf(cluster));
  await detach('--network', network, '--network-alias', 'haproxy', '--env', `PRIMARY=${primary}`, image);
  const client = await detach('--network', network, '--entrypoint', 'sleep', await cluster.image(), 'infinity');
  const pgbench = async (...args: string[]) => cluster.docker('exec', client, 'pgbench', ...args);
  const url = await urlOf(cluster, '--session', '--container');
  const at = (host: string) => url.replace(/@[^/]+/, `@${host}:5432`);
  await pgbench('-i', '-q', '-s', '10', at(primary));
  const series: Series[] = [];
  for (const [load, options] of Object.entries(loads)) {
    const side = (name: string, url: string) => ({ what: `${load}: ${name}`, url, values: [] as number[] });
    const haproxy = side('HAProxy', at('haproxy'));
    const ours = side('session address', url);
    const sides = [side('directly', at(primary)), haproxy, ours];
    const turn = async (url: string) =>
      tpsIn(await pgbench('-n', '-c', '16', '-j', '2', '-T', String(seconds), ...options, url));
    // or the first side would pay for the cold caches
    await turn(at(primary));
    for (const { side } of inTurns(sides, runs)) {
      signal.throwIfAborted();
      side.values.push(await turn(side.url));
    }
    series.push(...sides.map(({ what, values }): Series => ({ what, unit: 'tps', values })), {
      what: `${load}: HAProxy / session address, run by run`,
      unit: '×',
      values: haproxy.values.map((tps, run) => tps / (ours.values[run] ?? NaN)),
      limit: { median: limits.slowdown },
    });
  }
  return series;
}

const networkName = '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}';

/**
 * Two clients of psycopg write through the same kills. They use the ports of the host, where a dead server refuses at
 * once: on the cluster's network the URL of all servers would wait for its timeout.
 */
async function measureKills({ cluster, image, detach, runs, signal }: Site): Promise<Series[]> {
  const program = readFileSync(join(import.meta.dirname, '..', 'clients', 'psycopg_client.py'), 'utf8');
  const write = async (url: string) =>
    detach('--network', 'host', image, 'python3', '-c', program, url, String(retrySeconds));
  const url = await urlOf(cluster, '--session');
  await ask(url, 'create table client_tries (id bigserial)');
  const clients = { ours: await write(url), all: await write(await urlOf(cluster)) };
  const seen: { ours: Gap; all: Gap }[] = [];
  for (let kill = 0; kill < killsPerRun * runs; kill += 1) {
    signal.throwIfAborted();
    const since = Date.now();
    for (const client of Object.values(clients)) await writesSince(client, since);
    await killPrimary(cluster);
    seen.push({ ours: await longestGap(clients.ours, since), all: await longestGap(clients.all, since) });
  }
  const length = ({ from, until }: Gap) => until - from;
  return [
    { what: 'docker kill: no writes, URL of all servers', unit: 'ms', values: seen.map(({ all }) => length(all)) },
    { what: 'docker kill: no writes, session address', unit: 'ms', values: seen.map(({ ours }) => length(ours)) },
    {
      what: 'docker kill: session address later by',
      unit: 'ms',
      values: seen.map(({ ours, all }) => ours.until - all.until),
      limit: limits.lateness,
    },
  ];
}

/** Between two acknowledgements, in milliseconds since 1970. */
interface Gap {
  readonly from: number;
  readonly until: number;
}

async function longestGap(client: string, since: number): Promise<Gap> {
  const times = await writesSince(client, since);
  const gaps = times.slice(1).map((until, index) => ({ from: times[index] ?? until, until }));
  return gaps.reduce((longest, gap) => (gap.until - gap.from > longest.until - longest.from ? gap : longest));
}

/** The times of a client's acknowledgements, once it has had one after this call. */
async function writesSince(client: string, since: number): Promise<number[]> {
  const now = Date.now();
  const times = async () => (await docker('logs', '--since', String(since / 1000), client)).split('\n').map(Number);
  return eventually('a write', times, (seen) => (seen.at(-1) ?? 0) > now, deadline);
}

async function urlOf(cluster: BenchCluster, ...options: string[]): Promise<string> {
  return (await cluster.npm('url', ...options)).trim();
}
