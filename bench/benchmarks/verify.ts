/** How long npm run verify takes beside the same checks as bare SQL, and whether its memory grows with the data. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { FaultCluster, superuser, type FaultServer } from '../../test/faults/fault-cluster.js';
import { openCheckout } from '../../test/faults/verification/run-verify.js';
import { whole } from '../../test/faults/verify.js';
import { everyStandbyReplayed } from '../../test/support/missing-rows.js';
import { mustRun } from '../../test/support/shell.js';
import { bareChecks } from '../bare-checks.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';

const deadline = 3_600_000;
const gigabyte = 1024 ** 3;
/** pgbench's scale for one gigabyte, with its index. */
const scale = 68;
const gigabytesOf: Record<string, number> = { '100MB': 0.1, '1GB': 1, '10GB': 10 };
const cases = Object.keys(gigabytesOf);
/** A small case mostly measures the start of the command, and its round trips for the catalogs. */
const limited = { size: '10GB', ratio: 1.15 };
const sampleEvery = 1_000;

export const verify: Benchmark = {
  name: 'verify',
  about: "npm run verify on three idle servers with pgbench's tables, beside bare SQL; 10GB needs 40 GB of disk",
  runs: 3,
  cases,
  async measure({ runs, only = cases, signal }) {
    const series: Series[] = [];
    for (const size of only) {
      const cluster = await FaultCluster.form(3, { settings: "shared_buffers = '128MB'" });
      const scripts = openCheckout(cluster);
      try {
        const gigabytes = await fill(cluster, Math.round((gigabytesOf[size] ?? 0) * scale));
        const results: Awaited<ReturnType<typeof measureOnce>>[] = [];
        const bare: number[] = [];
        for (const { side } of inTurns(['verify', 'bare'], runs)) {
          signal.throwIfAborted();
          if (side === 'bare') bare.push(await bareChecks(cluster, deadline));
          else results.push(await measureOnce(scripts.live.prefix, await cluster.primary()));
        }
        series.push(
          { what: `${size}: time a gigabyte`, unit: 's', values: results.map(({ seconds }) => seconds / gigabytes) },
          { what: `${size}: the same as bare SQL`, unit: 's', values: bare.map((seconds) => seconds / gigabytes) },
          {
            what: `${size}: verify to bare SQL`,
            unit: '×',
            values: results.map(({ seconds }, run) => seconds / (bare[run] ?? NaN)),
            ...(size === limited.size && { limit: { median: limited.ratio } }),
          },
          { what: `${size}: memory of the command`, unit: 'MB', values: results.map(({ command }) => command) },
          { what: `${size}: private memory of a session`, unit: 'MB', values: results.map(({ session }) => session) },
        );
      } finally {
        scripts.close();
        cluster.remove();
      }
    }
    return series;
  },
};

/** @returns the gigabytes that each server then has */
async function fill(cluster: FaultCluster, factor: number): Promise<number> {
  await whole(cluster, deadline);
  const primary = await cluster.primary();
  const pgbench = ['pgbench', '--initialize', '--quiet', `--scale=${factor}`, 'app'];
  await mustRun('docker', ['exec', primary.container, ...pgbench], { deadline });
  await everyStandbyReplayed(primary, cluster.others(primary), deadline);
  // no side is to pay for the pages that the load has left unwritten
  for (const server of [primary, ...cluster.others(primary)]) await server.query('CHECKPOINT', [], superuser, deadline);
  const [row] = await primary.query<{ size: string }>('SELECT sum(pg_database_size(oid)) AS size FROM pg_database');
  return Number(row?.size) / gigabyte;
}

/** The memory figures are peaks. */
async function measureOnce(prefix: string, primary: FaultServer) {
  const peak = { command: 0, session: 0 };
  const ended = new AbortController();
  const sample = async (pid: number) => {
    while (!ended.signal.aborted) {
      peak.command = Math.max(peak.command, megabytesIn(readFileSync(`/proc/${pid}/status`, 'utf8'), 'VmHWM'));
      const sessions = await primary.exec(
        'sh',
        '-c',
        'for pid in $(pgrep -f "^postgres: .* postgres "); do cat /proc/$pid/status; done; true',
      );
      peak.session = Math.max(peak.session, megabytesIn(sessions, 'RssAnon'));
      await sleep(sampleEvery);
    }
  };
  let sampling = Promise.resolve();
  const { milliseconds } = await mustRun('node', ['pgraft_cluster.mjs', 'verify'], {
    cwd: projectDirectory,
    env: { ...process.env, PGRAFT_PREFIX: prefix },
    deadline,
    started: (pid) => {
      sampling = sample(pid);
    },
  }).finally(() => {
    ended.abort();
  });
  await sampling;
  return { seconds: milliseconds / 1000, ...peak };
}

/** The largest value of a field in /proc/<pid>/status. */
function megabytesIn(status: string, field: string): number {
  const values = [...status.matchAll(new RegExp(`^${field}:\\s+(\\d+) kB`, 'gm'))].map(([, kB]) => Number(kB) / 1024);
  return Math.max(0, ...values);
}
