/** How long npm run verify takes beside the same checks as bare SQL, and whether its memory grows with the data. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { openCheckout } from '../../test/faults/verification/run-verify.js';
import { mustRun } from '../../test/support/shell.js';
import { bareChecks } from '../bare-checks.js';
import { deadline, fill, narrowRows, noteRun, ratios, sizes, wideRows } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';

const gigabyte = 1024 ** 3;
const sampleEvery = 1_000;
/** Every run is to read the same WAL, and the baseline cannot cope with a segment that a checkpoint removes. */
const settings = "shared_buffers = '128MB'\nwal_keep_size = '1GB'\ncheckpoint_timeout = '1d'";

/** The checks take their time by rows more than by bytes. */
const narrow = { name: '1GB-narrow', megabytes: 1024 };
const cases = [...sizes, narrow];

export const verify: Benchmark = {
  name: 'verify',
  about: 'npm run verify on three idle servers, beside bare SQL; 10GB needs 40 GB of disk',
  runs: 3,
  cases: cases.map(({ name }) => name),
  async measure({ runs, only, signal }) {
    const series: Series[] = [];
    for (const size of chooseCases(cases, only)) {
      const cluster = await FaultCluster.form(3, { settings });
      const scripts = openCheckout(cluster);
      try {
        await fill(cluster, size, size === narrow ? narrowRows : wideRows);
        const gigabytes = await gigabytesOn(await cluster.primary());
        const results: Awaited<ReturnType<typeof measureOnce>>[] = [];
        const times = { verify: [] as number[], bare: [] as number[] };
        for (const { run, side } of inTurns(['verify', 'bare'] as const, runs)) {
          signal.throwIfAborted();
          const result = side === 'bare' ? undefined : await measureOnce(scripts.live.prefix, await cluster.primary());
          const seconds = result?.seconds ?? (await bareChecks(cluster, deadline));
          if (result !== undefined) results.push(result);
          noteRun(size, run, side, seconds);
          times[side].push(seconds / gigabytes);
        }
        const { name } = size;
        series.push(
          { what: `${name}: time a gigabyte`, unit: 's', values: times.verify },
          { what: `${name}: the same as bare SQL`, unit: 's', values: times.bare },
          ratios(size, 'verify to bare SQL', [times.verify, times.bare], 1.15),
          { what: `${name}: memory of the command`, unit: 'MB', values: results.map(({ command }) => command) },
          { what: `${name}: private memory of a session`, unit: 'MB', values: results.map(({ session }) => session) },
        );
      } finally {
        scripts.close();
        cluster.remove();
      }
    }
    return series;
  },
};

async function gigabytesOn(primary: FaultServer): Promise<number> {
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
