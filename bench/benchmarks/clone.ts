/** How long a clone takes until it streams, beside bare pg_basebackup and a start, and whether its memory grows with the data. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { whole } from '../../test/faults/verify.js';
import { eventually } from '../../test/support/eventually.js';
import { mustRun } from '../../test/support/shell.js';
import { cases, deadline, fill, noteRun, ratios, sizes } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';

const lookEvery = 50;
const sampleEvery = 1_000;
const bareDirectory = '/var/lib/postgresql/bare';

interface Side {
  readonly name: string;
  /** Matches the application_name of the new stream. */
  readonly stream: (standby: FaultServer) => string;
  readonly begin: (standby: FaultServer, primary: FaultServer) => Promise<unknown>;
  readonly end?: (standby: FaultServer) => Promise<unknown>;
}

const ofMember = ({ id, name }: FaultServer) => `^(pgraft_node_${id}_incomplete|${name}_[0-9a-f]+)$`;

const bare: Side = {
  name: 'pg_basebackup and a start',
  stream: () => '^bare$',
  begin: async (standby, { container }) =>
    inside(
      standby,
      `export PGPASSFILE=/var/lib/postgresql/cluster/replication.pgpass
       pg_basebackup --pgdata ${bareDirectory} --checkpoint fast --write-recovery-conf --dbname 'host=${container} user=pgraft_replication'
       pg_ctl start --no-wait --pgdata ${bareDirectory} --log ${bareDirectory}/log \
         --options '-c cluster_name=bare -c port=5440 -c listen_addresses= -c hba_file=/etc/postgresql/17/main/pg_hba.conf'`,
    ),
  end: async (standby) =>
    inside(standby, `pg_ctl stop --pgdata ${bareDirectory} --mode immediate; rm -r ${bareDirectory}`),
};

const clones: readonly Side[] = [
  // a promotion by hand makes the data unusable, and the server keeps its membership
  { name: 'rejoin', stream: ofMember, begin: async (standby) => standby.query('SELECT pg_promote(false)') },
  { name: 'reinit', stream: ofMember, begin: async (standby) => inside(standby, 'pgraft-node reinit') },
];

export const clone: Benchmark = {
  name: 'clone',
  about: 'a clone until it streams, in turns with bare pg_basebackup and a start; 10GB needs 50 GB of disk',
  runs: 3,
  cases,
  async measure({ runs, only, signal }) {
    const series: Series[] = [];
    for (const size of chooseCases(sizes, only)) {
      const cluster = await FaultCluster.form(3, { settings: "shared_buffers = '128MB'" });
      try {
        await fill(cluster, size);
        const results: (Result & { readonly side: Side })[] = [];
        for (const { run, side } of inTurns([bare, ...clones], runs)) {
          signal.throwIfAborted();
          const result = await measureOnce(cluster, side);
          noteRun(size, run, side.name, result.seconds);
          results.push({ side, ...result });
        }
        const of = (side: Side, figure: keyof Result) =>
          results.filter((result) => result.side === side).map((result) => result[figure]);
        const baseline = of(bare, 'seconds');
        series.push({ what: `${size.name}: ${bare.name}`, unit: 's', values: baseline });
        for (const side of clones) {
          const what = `${size.name}: ${side.name}`;
          series.push(
            { what, unit: 's', values: of(side, 'seconds') },
            ratios(size, `${side.name}, by the baseline`, [of(side, 'seconds'), baseline], 1.15),
            { what: `${what}, private memory of the server`, unit: 'MB', values: of(side, 'megabytes') },
          );
        }
      } finally {
        cluster.remove();
      }
    }
    return series;
  },
};

async function inside({ container }: FaultServer, script: string): Promise<string> {
  return (await mustRun('docker', ['exec', container, 'bash', '-ec', script], { deadline })).stdout;
}

interface Result {
  readonly seconds: number;
  /** The peak of all processes in the container. */
  readonly megabytes: number;
}

async function measureOnce(cluster: FaultCluster, side: Side): Promise<Result> {
  const primary = await cluster.primary();
  const [standby] = cluster.others(primary) as [FaultServer];
  const [{ now } = { now: '' }] = await primary.query<{ now: string }>('SELECT now()::text');
  const streams = async () =>
    primary.query(
      "SELECT FROM pg_stat_replication WHERE state = 'streaming' AND application_name ~ $1 AND backend_start > $2",
      [side.stream(standby), now],
    );
  const ended = new AbortController();
  const peak = peakMemory(standby, ended.signal);
  const start = performance.now();
  try {
    // both are polled for the whole time, so that both bear its cost
    await Promise.all([
      side.begin(standby, primary),
      eventually(`the stream after ${side.name}`, streams, (rows) => rows.length > 0, deadline, lookEvery),
    ]);
  } finally {
    ended.abort();
  }
  const seconds = (performance.now() - start) / 1000;
  const megabytes = await peak;
  await side.end?.(standby);
  await whole(cluster, deadline);
  // the old data is deleted in the background, which must not fall into the next turn
  await inside(standby, 'while [[ -e 17/main.gone ]]; do sleep 0.1; done; sync --file-system .');
  return { seconds, megabytes };
}

async function peakMemory(server: FaultServer, ended: AbortSignal): Promise<number> {
  let peak = 0;
  while (!ended.aborted) {
    const lines = await inside(server, 'grep -hs RssAnon /proc/[0-9]*/status || true');
    const kilobytes = [...lines.matchAll(/\d+/g)].reduce((sum, [size]) => sum + Number(size), 0);
    peak = Math.max(peak, kilobytes / 1024);
    await sleep(sampleEvery);
  }
  return peak;
}
