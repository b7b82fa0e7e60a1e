/** `import` beside pg_dump and pg_restore with as many jobs, its memory, and the pause of a cut-over. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readSecrets } from '../../scripts/state/secrets.js';
import { OldServer, quietly, rolePassword } from '../../test/cluster/moving/old-server.js';
import { ClusterProject } from '../../test/support/cluster-project.js';
import { eventually, wide } from '../../test/support/eventually.js';
import { ensureImage } from '../../test/support/image.js';
import { docker, mustRun, type RunOptions } from '../../test/support/shell.js';
import { deadline } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { printPeakMemory, sampleMemory } from '../memory.js';
import { figure } from '../table.js';

/** The small size has no limit and runs once, because it is only there to compare the memory and the pause. */
const sizes = [
  { name: '100MB', megabytes: 100, limit: undefined },
  { name: '2GB', megabytes: 2048, limit: { median: 1.1 } },
];
const jobs = '2';
const tables = ['a', 'b', 'c', 'd'];
/** With both indexes. */
const rowsPerMegabyte = 3850;

const context = {
  roles: { shop: {} },
  databases: { shop: { owner: 'shop' } },
  backup: false,
  // the copies keep all cores busy, and a failover would end the benchmark
  postgresSettings: { 'pgraft.election_timeout': '5s' },
};

interface Sides {
  readonly project: ClusterProject;
  readonly old: OldServer;
}

const labels = {
  size: { what: 'size of the database', unit: 'MB' },
  bare: { what: 'pg_dump and pg_restore', unit: 's' },
  copy: { what: 'copy of the import', unit: 's' },
  copyRatio: { what: 'copy over bare', unit: '×' },
  whole: { what: 'whole import, with checks, ANALYZE and comparison', unit: 's' },
  wholeRatio: { what: 'whole over bare', unit: '×' },
  bareMemory: { what: 'peak memory of pg_dump and pg_restore', unit: 'MB' },
  memory: { what: 'peak memory of the import', unit: 'MB' },
  pause: { what: 'pause of the cut-over', unit: 's' },
} as const;

type Key = keyof typeof labels;
type Figures = Partial<Record<Key, number>>;
const keys = Object.keys(labels) as Key[];

export const importing: Benchmark = {
  name: 'import',
  about: 'an import in turns with pg_dump and pg_restore, and the pause of a cut-over; 2GB needs 30 GB of disk',
  runs: 3,
  cases: sizes.map(({ name }) => name),
  heeds: ['size'],
  async measure(tools) {
    const project = await ClusterProject.open(context);
    let old: OldServer | undefined;
    try {
      await project.mustStart({}, { deadline });
      const place = { container: project.container('old'), network: `${project.prefix}-network` };
      old = await OldServer.start({ ...place, image: ensureImage() });
      await old.sql('postgres', `create role shop login password '${rolePassword}'`);
      const series: Series[] = [];
      for (const size of chooseCases(sizes, tools.only))
        series.push(...(await measureSize({ project, old }, size, tools)));
      return series;
    } finally {
      await old?.remove();
      await project.close();
    }
  },
};

async function measureSize(
  sides: Sides,
  { name, megabytes, limit }: (typeof sizes)[number],
  { runs, size: factor = 1, signal }: Tools,
): Promise<Series[]> {
  const results: Figures[] = [];
  const valuesOf = (key: Key) => results.flatMap((figures) => figures[key] ?? []);
  // the table comes at the very end, and an interrupted benchmark has none
  const record = (figures: Figures) => {
    results.push(figures);
    for (const key of keys) {
      const [value, { what, unit }] = [figures[key], labels[key]];
      if (value !== undefined)
        console.error(`  ${name}, run ${valuesOf(key).length}: ${what}: ${figure(value)} ${unit}`);
    }
  };
  const take = async (side: (sides: Sides) => Promise<Figures>) => {
    signal.throwIfAborted();
    await reset(sides);
    record(await side(sides));
  };
  record({ size: await fill(sides.old, megabytes * factor) });
  for (const { run, side } of inTurns([bare, byDump], limit === undefined ? 1 : runs)) {
    await take(side);
    const [baseline, copy, whole] = (['bare', 'copy', 'whole'] as const).map((key) => valuesOf(key)[run - 1]);
    if (baseline !== undefined && copy !== undefined && whole !== undefined)
      record({ copyRatio: copy / baseline, wholeRatio: whole / baseline });
  }
  // once and last, because the subscription's first copy takes longer than both other sides
  await take(cutOver);
  return keys.map((key) => ({
    what: `${name}: ${labels[key].what}`,
    unit: labels[key].unit,
    values: valuesOf(key),
    ...(key === 'copyRatio' && limit && { limit }),
  }));
}

/** @returns the megabytes that the database has */
async function fill(old: OldServer, megabytes: number): Promise<number> {
  await old.sql('postgres', 'drop database if exists shop with (force); create database shop owner shop');
  const rows = Math.round((megabytes * rowsPerMegabyte) / tables.length);
  const createTable = async (name: string) => {
    const input = `
      create table ${name} as
        select i as id, md5(i::text)::uuid as token, now() - i * interval '1 s' as at, (i % 10000 / 100.0)::numeric(8, 2) as price,
               md5('a' || i) || md5('b' || i) || repeat(' filler', 12) as note
          from generate_series(1::bigint, ${rows}) i;
      vacuum (freeze, analyze) ${name};
      alter table ${name} add primary key (id);
      create index on ${name} (token)`;
    await old.mustRun(['psql', ...quietly], 'shop', 'shop', { input, deadline });
  };
  await Promise.all(tables.map(createTable));
  await old.sql(
    'shop',
    'create table writes (id serial primary key, at timestamptz default clock_timestamp())',
    'shop',
  );
  return Number(await old.sql('shop', "select pg_database_size('shop') / 1024 ^ 2"));
}

/** An open database on the old server, and an empty one in a cluster that has nothing left to write. */
async function reset({ project, old }: Sides): Promise<void> {
  await old.sql('postgres', 'alter database shop connection limit -1; alter database shop reset all; checkpoint');
  const primary = project.container(await project.primary());
  const psql = async (input: string) =>
    (await mustRun('docker', ['exec', '--interactive', primary, 'psql', ...quietly, 'shop'], { input, deadline }))
      .stdout;
  await psql(`drop table if exists ${tables.join(', ')}, writes; checkpoint`);
  const replayed = 'select count(*) from pg_stat_replication where pg_current_wal_lsn() - replay_lsn < 1e6';
  await eventually(
    'the standbys',
    async () => Number(await psql(replayed)),
    (count) => count === 2,
    10 * wide,
  );
  await docker('exec', primary, 'sync');
}

/** Runs its arguments, and then prints the peak memory in kB. Both sides run in it, because the sampling takes time too. */
const sampled = `
  "$@" <&0 &
  command=$!
  ${sampleMemory(`for pid in $command $(pgrep -x 'pg_dump|pg_restore|psql'); do cat /proc/$pid/smaps_rollup; done`)}
  wait $command; status=$?
  kill $!
  ${printPeakMemory}
  exit $status`;

/** @returns `memory` in megabytes @throws Error when the command fails */
async function runSampled(project: ClusterProject, command: readonly string[], options: RunOptions) {
  const ended = await project.run('bash', ['-c', sampled, 'bash', ...command], { ...options, deadline });
  if (ended.status !== 0) throw new Error(`${command.join(' ')} has failed:\n${ended.output}`);
  const lines = ended.stdout.trim().split('\n');
  const memory = Number(lines.pop()) / 1024;
  return { lastLine: lines.at(-1), seconds: ended.milliseconds / 1000, memory };
}

async function bare({ project, old }: Sides): Promise<Figures> {
  const target = `host=${project.container(await project.primary())} user=postgres dbname=shop`;
  // the options of the import's own dump. The default, gzip, would make this side much slower
  const options = `--format directory --jobs ${jobs} --compress lz4 --no-sync`;
  const script = `read -r old; read -r new
    began=\${EPOCHREALTIME/./}
    PGPASSWORD=$old pg_dump ${options} --file /dump/shop ${old.url('shop')}
    PGPASSWORD=$new pg_restore --exit-on-error --jobs ${jobs} --dbname '${target}' /dump/shop
    echo $((\${EPOCHREALTIME/./} - began))`;
  const place = ['--network', `${project.prefix}-network`, '--no-healthcheck', '--user', 'root', '--volume', '/dump'];
  const args = ['run', '--rm', '--interactive', ...place, '--entrypoint', 'bash', ensureImage(), '-ec', script];
  const input = `${old.password}\n${readSecrets(project.file('secrets.json'))?.superuser_password ?? ''}\n`;
  const { lastLine, memory } = await runSampled(project, ['docker', ...args], { input });
  return { bare: Number(lastLine) / 1e6, bareMemory: memory };
}

/** Prints the import's steps as they end. @returns also when each has ended, in seconds */
async function runImport({ project, old }: Sides, ...flags: string[]) {
  const steps: { text: string; at: number }[] = [];
  const printed = (output: string) => {
    for (const text of output.split('\n').filter((line) => line.startsWith('✓'))) {
      steps.push({ text, at: performance.now() / 1000 });
      console.error(`    ${text}`);
    }
  };
  const command = ['node', 'scripts/run.mjs', 'import', old.url('shop'), '--yes', '--jobs', jobs, ...flags];
  return { ...(await runSampled(project, command, { env: { PGPASSWORD: old.password }, printed })), steps };
}

async function byDump(sides: Sides): Promise<Figures> {
  const { seconds, memory, steps } = await runImport(sides);
  const endOf = (title: string) => {
    const step = steps.find(({ text }) => text.includes(title));
    if (step === undefined) throw new Error(`the import has printed no step "${title}"`);
    return step.at;
  };
  return { copy: endOf('the database is loaded') - endOf('the clients are locked out'), whole: seconds, memory };
}

async function cutOver(sides: Sides): Promise<Figures> {
  const { project, old } = sides;
  await runImport(sides, '--subscribe');
  const script = join(project.directory, 'write.sql');
  writeFileSync(script, 'insert into writes default values');
  const pgbench = ['pgbench', '--no-vacuum', '--rate=20', `--time=${deadline / 1000}`, `--file=${script}`];
  const writing = old.client(pgbench, 'shop', 'shop', { deadline });
  const isWriting = "select max(at) > now() - interval '1 s' from writes";
  await eventually(
    'a write',
    async () => old.sql('shop', isWriting),
    (answer) => answer === 't',
    wide,
  );
  await runImport(sides, '--cut-over');
  const ended = Date.now() / 1000;
  await writing;
  return {
    pause: ended - Number(await project.sqlAtPrimary('select extract(epoch from max(at)) from writes', 'shop')),
  };
}
