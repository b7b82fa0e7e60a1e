/** What the session address costs beside a bare HAProxy, and how soon it leads to the next primary after a kill. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { contentHash } from '../../cluster/content-hash.js';
import { ask } from '../../test/cluster/pooler-clients.js';
import { eventually } from '../../test/support/eventually.js';
import { buildImage } from '../../test/support/image.js';
import { docker } from '../../test/support/shell.js';
import type { BenchCluster } from '../cluster.js';
import type { Benchmark, Series, Tools } from '../kit.js';
import { createPgbenchTables, killPrimary, primaryOf, withContainers, type Detach } from '../pooled-cluster.js';
import { compareRates } from '../proxy-rates.js';

const killsPerRun = 2;
/** A longer pause after an error would count against the URL of all servers, whose client has to try again and again. */
const retrySeconds = 0.005;
/** The session address promises 0.95 of HAProxy's throughput, and writes at most 100 ms after the URL of all servers. */
const limits = { share: 0.95, lateness: 100 };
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
        if (only?.includes(name) ?? true)
          series.push(...(await withContainers(async (detach) => measure({ ...tools, image, detach }))));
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
  readonly detach: Detach;
}

async function measureThroughput(site: Site): Promise<Series[]> {
  const { cluster, image } = site;
  const url = await urlOf(cluster, '--session', '--container');
  await createPgbenchTables(cluster, url);
  return compareRates(site, {
    ours: { name: 'session address', url },
    bare: { name: 'bare HAProxy', run: ['--env', `PRIMARY=${await primaryOf(cluster)}`, image] },
    least: limits.share,
    protocol: 'simple',
  });
}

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
