/** `import` beside pg_dump and pg_restore with as many jobs, its memory, and the pause of a cut-over. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readSecrets } from '../../scripts/state/secrets.js';
import { OldServer, rolePassword } from '../../test/cluster/moving/old-server.js';
import { ClusterProject } from '../../test/support/cluster-project.js';
import { eventually } from '../../test/support/eventually.js';
import { ensureImage } from '../../test/support/image.js';
import { docker, mustRun, type RunOptions } from '../../test/support/shell.js';
import { deadline, noteRun, type Size } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { printPeakMemory, sampleMemory } from '../memory.js';

const sizes = [
  { name: '100MB', megabytes: 100, limit: undefined },
  { name: '2GB', megabytes: 2048, limit: { median: 1.1 } },
];
const jobs = '2';
const tables = ['a', 'b', 'c', 'd'];
/** With both indexes. */
const rowsPerMegabyte = 3700;

interface Sides {
  readonly project: ClusterProject;
  readonly old: OldServer;
}

/** Seconds, but for the memory. */
type Figures = Partial<Record<'bare' | 'copy' | 'whole' | 'memory' | 'pause', number>>;

export const importing: Benchmark = {
  name: 'import',
  about: 'an import in turns with pg_dump and pg_restore, and the pause of a cut-over; 2GB needs 30 GB of disk',
  runs: 3,
  cases: sizes.map(({ name }) => name),
  heeds: ['size'],
  async measure({ runs, only, size: factor = 1, signal }) {
    const project = await ClusterProject.open({ roles: { shop: {} }, databases: { shop: { owner: 'shop' } } });
    let old: OldServer | undefined;
    try {
      await project.mustStart({}, { deadline });
      const place = { container: project.container('old'), network: `${project.prefix}-network` };
      old = await OldServer.start({ ...place, image: ensureImage() });
      await old.sql('postgres', `create role shop login password '${rolePassword}'`);
      const series: Series[] = [];
      for (const size of chooseCases(sizes, only)) {
        const megabytes = await fill(old, size.megabytes * factor);
        const results: Figures[] = [];
        for (const { run, side } of inTurns([bare, byDump, cutOver], runs)) {
          signal.throwIfAborted();
          await reset({ project, old });
          const figures = await side({ project, old });
          noteRun(size, run, side.name, figures.bare ?? figures.whole ?? figures.pause ?? NaN);
          results.push(figures);
        }
        series.push(...seriesOf(size, megabytes, results));
      }
      return series;
    } finally {
      await old?.remove();
      await project.close();
    }
  },
};

function seriesOf(size: Size & Pick<Series, 'limit'>, megabytes: number, results: readonly Figures[]): Series[] {
  const of = (key: keyof Figures) => results.flatMap((figures) => figures[key] ?? []);
  const overBare = (key: keyof Figures) => of(key).map((seconds, run) => seconds / (of('bare')[run] ?? NaN));
  const rows: Series[] = [
    { what: 'size of the database', unit: 'MB', values: [megabytes] },
    { what: 'pg_dump and pg_restore', unit: 's', values: of('bare') },
    { what: 'copy of the import', unit: 's', values: of('copy') },
    { what: 'copy over bare', unit: '×', values: overBare('copy'), ...(size.limit && { limit: size.limit }) },
    { what: 'whole import', unit: 's', values: of('whole') },
    { what: 'whole over bare', unit: '×', values: overBare('whole') },
    { what: 'peak memory of the import', unit: 'MB', values: of('memory') },
    { what: 'pause of the cut-over', unit: 's', values: of('pause') },
  ];
  return rows.map((row) => ({ ...row, what: `${size.name}: ${row.what}` }));
}

/** @returns the megabytes that the database has */
async function fill(old: OldServer, megabytes: number): Promise<number> {
  await old.sql('postgres', 'drop database if exists shop with (force); create database shop owner shop');
  const rows = Math.round((megabytes * rowsPerMegabyte) / tables.length);
  const script = tables.map(
    (name) => `
      create table ${name} as
        select i as id, md5(i::text)::uuid as token, now() - i * interval '1 s' as at, (i % 10000 / 100.0)::numeric(8, 2) as price,
               md5('a' || i) || md5('b' || i) || repeat(' filler', 12) as note
          from generate_series(1::bigint, ${rows}) i;
      alter table ${name} add primary key (id);
      create index on ${name} (token);
      vacuum freeze analyze ${name};`,
  );
  const input = `${script.join('')} create table writes (id serial primary key, at timestamptz default clock_timestamp())`;
  await old.mustRun(['psql', '-Xq', '-v', 'ON_ERROR_STOP=1'], 'shop', 'shop', { input, deadline });
  return Number(await old.sql('shop', "select pg_database_size('shop') / 1024 ^ 2"));
}

/** An open database on the old server, and an empty one in a cluster that has nothing left to write. */
async function reset({ project, old }: Sides): Promise<void> {
  await old.sql('postgres', 'alter database shop connection limit -1; alter database shop reset all; checkpoint');
  const psql = async (name: string, text: string) =>
    (await mustRun('docker', ['exec', project.container(name), 'psql', '-XAtc', text, 'postgres'], { deadline }))
      .stdout;
  const primary = await project.primary();
  await psql(primary, 'drop database shop with (force)');
  await project.mustStart({}, { deadline });
  await psql(primary, 'checkpoint');
  const replayed = 'select count(*) from pg_stat_replication where pg_current_wal_lsn() - replay_lsn < 1e6';
  await eventually(
    'the standbys',
    async () => Number(await psql(primary, replayed)),
    (count) => count === 2,
    deadline,
  );
  await docker('exec', project.container(primary), 'sync');
}

async function bare({ project, old }: Sides): Promise<Figures> {
  const target = `host=${project.container(await project.primary())} user=postgres dbname=shop`;
  const script = `read -r old; read -r new
    began=\${EPOCHREALTIME/./}
    PGPASSWORD=$old pg_dump --format directory --jobs ${jobs} --file /dump/shop ${old.url('shop')}
    PGPASSWORD=$new pg_restore --exit-on-error --jobs ${jobs} --dbname '${target}' /dump/shop
    echo $((\${EPOCHREALTIME/./} - began))`;
  const place = ['--network', `${project.prefix}-network`, '--no-healthcheck', '--user', 'root', '--volume', '/dump'];
  const args = ['run', '--rm', '--interactive', ...place, '--entrypoint', 'bash', ensureImage(), '-ec', script];
  const input = `${old.password}\n${readSecrets(project.file('secrets.json'))?.superuser_password ?? ''}\n`;
  return { bare: Number((await mustRun('docker', args, { input, deadline })).stdout) / 1e6 };
}

/** The import runs in a shell that also samples the memory, and that prints the microseconds and the peak in kB. */
const measured = `
  began=\${EPOCHREALTIME/./}
  node scripts/run.mjs import "$@" &
  command=$!
  ${sampleMemory(`for pid in $command $(pgrep -x 'pg_dump|pg_restore|psql'); do cat /proc/$pid/smaps_rollup; done`)}
  wait $command; status=$?
  echo $((\${EPOCHREALTIME/./} - began))
  kill $!
  ${printPeakMemory}
  exit $status`;

async function runImport({ project, old }: Sides, flags: readonly string[], printed?: RunOptions['printed']) {
  const args = ['-c', measured, 'bash', old.url('shop'), '--yes', '--jobs', jobs, ...flags];
  const env = { PGPASSWORD: old.password };
  const { status, stdout, output } = await project.run('bash', args, { env, printed, deadline });
  if (status !== 0) throw new Error(`the import has failed:\n${output}`);
  const [microseconds = NaN, kilobytes = NaN] = stdout.trim().split('\n').slice(-2).map(Number);
  return { whole: microseconds / 1e6, memory: kilobytes / 1024 };
}

async function byDump(sides: Sides): Promise<Figures> {
  const lines: { text: string; at: number }[] = [];
  const figures = await runImport(sides, [], (text) => lines.push({ text, at: performance.now() / 1000 }));
  const endOf = (step: RegExp) => {
    const line = lines.find(({ text }) => step.test(text));
    if (line === undefined) throw new Error(`the import has printed no step that matches ${String(step)}`);
    return line.at;
  };
  return { ...figures, copy: endOf(/✓ the database is loaded/) - endOf(/✓ .*locked out/) };
}

async function cutOver(sides: Sides): Promise<Figures> {
  const { project, old } = sides;
  await runImport(sides, ['--subscribe']);
  const script = join(project.directory, 'write.sql');
  writeFileSync(script, 'insert into writes default values');
  const pgbench = ['pgbench', '--no-vacuum', '--rate=20', `--time=${deadline / 1000}`, `--file=${script}`];
  const writing = old.client(pgbench, 'shop', 'shop', { deadline });
  const isWriting = "select max(at) > now() - interval '1 s' from writes";
  await eventually(
    'a write',
    async () => old.sql('shop', isWriting),
    (answer) => answer === 't',
    deadline,
  );
  await runImport(sides, ['--cut-over']);
  const ended = Date.now() / 1000;
  await writing;
  return {
    pause: ended - Number(await project.sqlAtPrimary('select extract(epoch from max(at)) from writes', 'shop')),
  };
}
