/** How long a former primary with a few kilobytes too much takes until it streams, beside another revision's. */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkpointAll, diverge, megabytesRewound, writeWal } from '../../test/faults/diverge.js';
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { start } from '../../test/faults/verbs/containers.js';
import { whole } from '../../test/faults/verify.js';
import { eventually } from '../../test/support/eventually.js';
import { everyStandbyReplayed } from '../../test/support/missing-rows.js';
import { mustRun } from '../../test/support/shell.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { imageOfRevision } from '../outage/revision-image.js';
import { summarize } from '../statistics.js';

const deadline = 3_600_000;
/** pgbench's scale, and the megabytes of WAL before each rewind. */
const cases = [
  { name: '100MB', scale: 7, wal: 200 },
  { name: '1GB', scale: 68, wal: 5_120 },
  { name: '10GB', scale: 680, wal: 5_120 },
];
/** A server lowers wal_keep_size 30 to 40 s after a checkpoint; real ones are five minutes apart. */
const betweenCheckpoints = 45_000;
const moments = [
  { what: 'three checkpoints after the writes', checkpoints: 3, limit: 0.5 },
  { what: 'straight after the writes', checkpoints: 0 },
];
const units = { time: 's', copied: 'MB', memory: 'MB' } as const;

type Figures = Record<keyof typeof units, number>;

export const rewind: Benchmark = {
  name: 'rewind',
  about: "a former primary's rewind after much WAL, beside another revision's (--beside); 10GB needs 50 GB of disk",
  runs: 3,
  cases: cases.map(({ name }) => name),
  heeds: ['beside'],
  async measure({ runs, only, beside = '7b03924', signal }) {
    const { commit, tag } = await imageOfRevision(beside);
    const series: Series[] = [];
    for (const one of chooseCases(cases, only)) {
      const own = { label: 'this checkout', image: undefined, results: [] as Figures[][] };
      const other = { label: commit, image: tag, results: [] as Figures[][] };
      for (const { run, side } of inTurns([own, other], runs)) {
        signal.throwIfAborted();
        console.error(`  ${run}: ${side.label}: ${one.name}`);
        side.results.push(await measureCluster(one, side.image, signal));
      }
      for (const [index, { what, limit }] of moments.entries()) {
        const values = ({ results }: typeof own | typeof other, figure: keyof Figures) =>
          results.flatMap((figures) => figures[index]?.[figure] ?? []);
        const name = `${one.name}, ${what}`;
        for (const figure of ['time', 'copied', 'memory'] as const) {
          for (const side of [own, other]) {
            series.push({
              what: `${name}, ${figure}: ${side.label}`,
              unit: units[figure],
              values: values(side, figure),
            });
          }
        }
        series.push({
          what: `${name}, time over ${commit}`,
          unit: '×',
          ...(limit !== undefined && one.name === '10GB' && { limit }),
          values: [summarize(values(own, 'time')).median / summarize(values(other, 'time')).median],
        });
      }
    }
    return series;
  },
};

/** One cluster at a time, because the WAL limits follow the free space. @returns the figures of each moment */
async function measureCluster(
  { scale, wal }: (typeof cases)[number],
  image: string | undefined,
  signal: AbortSignal,
): Promise<Figures[]> {
  const cluster = await FaultCluster.form(3, { image, settings: "shared_buffers = '128MB'" });
  try {
    await whole(cluster, deadline);
    const pgbench = ['pgbench', '--initialize', '--quiet', `--scale=${scale}`, 'app'];
    await mustRun('docker', ['exec', (await cluster.primary()).container, ...pgbench], { deadline });
    const results: Figures[] = [];
    for (const { checkpoints } of moments) {
      const primary = await cluster.primary();
      const standbys = cluster.others(primary);
      await checkpointAll(primary, standbys); // or it is not rewound (R19)
      await writeWal(primary, wal);
      await everyStandbyReplayed(primary, standbys, deadline);
      for (let done = 0; done < checkpoints; done += 1) {
        if (done > 0) await sleep(betweenCheckpoints, undefined, { signal });
        await checkpointAll(primary, standbys);
      }
      results.push(await measureRewind(primary, await diverge(cluster, primary)));
      await whole(cluster, deadline);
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
