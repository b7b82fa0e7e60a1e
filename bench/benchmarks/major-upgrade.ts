/** How long clients of the pool wait during an upgrade to PostgreSQL 18, and what the review has estimated. */
import { imageOf } from '../../test/cluster/major-upgrade/layer.js';
import { RolledCluster } from '../../test/cluster/major-upgrade/rolled-cluster.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { eventually } from '../../test/support/eventually.js';
import { docker, mustRun, run } from '../../test/support/shell.js';
import { chooseCases } from '../choose.js';
import { repeat, type Benchmark, type Series } from '../kit.js';

/** A page has a tenth of the rows that fit, so that the pages are many and the load is short. */
const cases = [
  { name: '100MB', scale: 1, tables: 0, limit: 15 },
  { name: '5GB', scale: 40, tables: 0, limit: 15 },
  { name: '5000-tables', scale: 1, tables: 5_000, limit: undefined },
];

type Case = (typeof cases)[number];

const deadline = 30 * 60_000;

export const majorUpgrade: Benchmark = {
  name: 'major-upgrade',
  about: 'the pause of an upgrade to PostgreSQL 18, under pgbench through the pool; 5GB needs 20 GB of disk',
  runs: 3,
  cases: cases.map(({ name }) => name),
  async measure({ runs, only, signal, say }) {
    process.env['PGRAFT_TEST_PACKAGES'] ??= 'forky';
    const cluster = await RolledCluster.open({ pooler: true });
    const series: Series[] = [];
    try {
      await cluster.roll();
      await cluster.save();
      for (const one of chooseCases(cases, only)) {
        const results = await repeat(runs, async () => {
          signal.throwIfAborted();
          const result = await measureOnce(cluster, one);
          say(`${one.name}: ${JSON.stringify(result)}`);
          return result;
        });
        const of = (key: keyof (typeof results)[number]) => results.map((result) => result[key]);
        const { name, limit } = one;
        series.push(
          { what: `${name}: longest transaction`, unit: 's', values: of('pause'), ...(limit && { limit }) },
          { what: `${name}: the review's estimate`, unit: 's', values: of('estimate') },
          { what: `${name}: size of the database`, unit: 'MB', values: of('megabytes') },
          { what: `${name}: lost transactions`, unit: 'count', values: of('lost'), limit: 0 },
          { what: `${name}: errors of clients`, unit: 'count', values: of('errors'), limit: 0 },
        );
      }
    } finally {
      await cluster.close();
    }
    return series;
  },
};

async function measureOnce(cluster: RolledCluster, { scale, tables }: Case) {
  const { project } = cluster;
  await cluster.reset();
  await fill(cluster, scale, tables);
  const megabytes = Number(await project.sqlAtPrimary("select pg_database_size('app') / 1024 ^ 2"));
  const { stdout: review } = await project.npm('plan');
  const estimate = Number(/stop for about (\d+) s/.exec(review)?.[1]);
  if (Number.isNaN(estimate)) throw new Error(`the review has no estimate:\n${review}`);
  const client = project.container('pgbench');
  const password = readSecrets(project.file('secrets.json'))?.application_password ?? '';
  // the log has a line for each acknowledged transaction, with its microseconds in the third column
  const script = `pgbench -h ${project.container('rw')} -U app -n -c 4 -T 3600 -l --log-prefix /tmp/log app & echo $! >/tmp/pid; wait
    awk '$3 > longest { longest = $3 } END { print "result", NR, longest }' /tmp/log.*`;
  const writing = run(
    'docker',
    [
      ...['run', '--rm', '--name', client, '--network', `${project.prefix}-network`, '--no-healthcheck'],
      ...[
        '--env',
        `PGPASSWORD=${password}`,
        '--entrypoint',
        'sh',
        imageOf(project, { postgresVersion: 17 }),
        '-c',
        script,
      ],
    ],
    { deadline },
  );
  const committed = async () => Number(await project.sqlAtPrimary('select count(*) from pgbench_history', 'app'));
  const moreCommits = async () => {
    const before = await committed();
    await eventually('transactions', committed, (count) => count > before + 1_000, 120_000);
  };
  try {
    await moreCommits();
    const { status, output } = await cluster.pause().ended;
    if (status !== 0) throw new Error(output);
    await moreCommits();
  } finally {
    // as at the end of its time
    await run('docker', ['exec', client, 'sh', '-c', 'kill -ALRM "$(cat /tmp/pid)"']);
  }
  const { output } = await writing;
  const [, acknowledged = NaN, longest = NaN] = (/^result (\d+) (\d+)$/m.exec(output) ?? []).map(Number);
  const errors = output.match(/error|abort/g)?.length ?? 0;
  return { pause: longest / 1e6, estimate, megabytes, lost: Math.max(0, acknowledged - (await committed())), errors };
}

async function fill({ project }: RolledCluster, scale: number, tables: number): Promise<void> {
  const primary = project.container('primary');
  const initialize = ['pgbench', '-i', '-q', '-I', 'dtGvp', '-F', '10', '-s', String(scale), 'app'];
  await mustRun('docker', ['exec', '--env', 'PGOPTIONS=-c role=app', primary, ...initialize], { deadline });
  const input = String.raw`select format('create table t%s (id int primary key, body text)', n) from generate_series(1, ${tables}) n \gexec
    checkpoint;`;
  await mustRun('docker', ['exec', '--interactive', primary, 'psql', '-Xq', '-v', 'ON_ERROR_STOP=1', 'app'], {
    input,
    deadline,
  });
  await docker('exec', primary, 'sync');
}
