/** How long a former primary with a few kilobytes too much takes until it streams, beside another revision's. */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkpointAll, diverge, megabytesRewound, writeWal } from '../../test/faults/diverge.js';
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { start } from '../../test/faults/verbs/containers.js';
import { whole } from '../../test/faults/verify.js';
import { eventually } from '../../test/support/eventually.js';
import { everyStandbyReplayed } from '../../test/support/missing-rows.js';
import { mustRun } from '../../test/support/shell.js';
import { cases, deadline, fill, noteRun, ratios, sizes, type Size } from '../bulk.js';
import { chooseCases } from '../choose.js';
import type { Benchmark, Series } from '../kit.js';
import { imageOfRevision } from '../outage/revision-image.js';

/** In each run. The smallest size is for a quick trial. */
const megabytesOfWal = ({ megabytes }: Size) => (megabytes < 1024 ? 200 : 5_120);
/** A server lowers wal_keep_size 30 to 40 s after a checkpoint; real ones are five minutes apart. */
const betweenCheckpoints = 45_000;
const moments = [
  { what: 'straight after the writes', checkpoints: 0 },
  { what: 'three checkpoints later', checkpoints: 3 },
];
const units = { time: 's', copied: 'MB', memory: 'MB' } as const;

type Figures = Record<keyof typeof units, number>;
type Result = Figures & { readonly moment: string };

export const rewind: Benchmark = {
  name: 'rewind',
  about: "a former primary's rewind after much WAL, beside another revision's (--beside); 10GB needs 50 GB of disk",
  runs: 3,
  cases,
  heeds: ['beside'],
  async measure({ runs, only, beside = '7b03924', signal }) {
    const { commit, tag } = await imageOfRevision(beside);
    const series: Series[] = [];
    for (const size of chooseCases(sizes, only)) {
      const own = await measureSide({ label: 'this checkout', image: undefined }, size, runs, signal);
      const other = await measureSide({ label: commit, image: tag }, size, runs, signal);
      for (const { what } of moments) {
        const values = (results: readonly Result[], figure: keyof Figures) =>
          results.filter(({ moment }) => moment === what).map((result) => result[figure]);
        for (const figure of ['time', 'copied', 'memory'] as const) {
          const name = `${size.name}: ${what}, ${figure}`;
          series.push(
            { what: `${name}: this checkout`, unit: units[figure], values: values(own, figure) },
            { what: `${name}: ${commit}`, unit: units[figure], values: values(other, figure) },
          );
        }
        series.push(ratios(size, `${what}, time over ${commit}`, [values(own, 'time'), values(other, 'time')], 0.5));
      }
    }
    return series;
  },
};

/** One cluster at a time, because the WAL limits follow the free space. */
async function measureSide(
  { label, image }: { readonly label: string; readonly image: string | undefined },
  size: Size,
  runs: number,
  signal: AbortSignal,
): Promise<Result[]> {
  const cluster = await FaultCluster.form(3, { image, settings: "shared_buffers = '128MB'" });
  try {
    await fill(cluster, size);
    const results: Result[] = [];
    for (let run = 1; run <= runs; run += 1) {
      for (const { what, checkpoints } of moments) {
        signal.throwIfAborted();
        const primary = await cluster.primary();
        const standbys = cluster.others(primary);
        if (checkpoints === 0) {
          await checkpointAll(primary, standbys); // or it is not rewound (R19)
          await writeWal(primary, megabytesOfWal(size));
          await everyStandbyReplayed(primary, standbys, deadline);
        }
        for (let done = 0; done < checkpoints; done += 1) {
          if (done > 0) await sleep(betweenCheckpoints, undefined, { signal });
          await checkpointAll(primary, standbys);
        }
        const figures = await measureRewind(primary, await diverge(cluster, primary));
        noteRun(size, run, `${label}, ${what}, ${figures.copied} MB`, figures.time);
        results.push({ moment: what, ...figures });
        await whole(cluster, deadline);
      }
    }
    return results;
  } finally {
    cluster.remove();
  }
}

async function measureRewind(former: FaultServer, primary: FaultServer): Promise<Figures> {
  const since = new Date();
  const begun = performance.now();
  await start(former);
  const watch = 'while sleep 0.2; do for pid in $(pgrep -x pg_rewind); do grep VmHWM /proc/$pid/status; done; done';
  await mustRun('docker', [
    'exec',
    '--detach',
    former.container,
    'sh',
    '-c',
    `(${watch}) >/tmp/peaks & echo $! >/tmp/watcher; wait`,
  ]);
  const streams = `SELECT FROM pg_stat_replication r JOIN pg_replication_slots s ON s.active_pid = r.pid
    WHERE slot_name = 'pgraft_node_${former.id}' AND state = 'streaming'`;
  await eventually(
    `${former.name} to stream`,
    async () => primary.query(streams),
    ({ length }) => length > 0,
    deadline,
  );
  const time = (performance.now() - begun) / 1000;
  const peaks = await former.exec('sh', '-c', 'kill "$(cat /tmp/watcher)"; cat /tmp/peaks');
  const log = await former.log(since);
  const copied = megabytesRewound(log);
  if (copied === undefined) throw new Error(`${former.name} was not rewound:\n${log.slice(-4_000)}`);
  return { time, copied, memory: Math.max(0, ...(peaks.match(/\d+/g) ?? []).map(Number)) / 1024 };
}
