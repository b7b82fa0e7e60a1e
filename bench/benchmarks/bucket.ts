/** How long pgBackRest copies to and from a distant bucket, beside the last release that had no bundles. */
import { BucketServer, inRestoreContainer } from '../../test/support/bucket-server.js';
import { ensureImage } from '../../test/support/image.js';
import { releasedImage } from '../../test/support/released-image.js';
import { S3Store } from '../../test/support/s3-store.js';
import { payload } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { printPeakMemory, sampleMemory } from '../memory.js';

const unbundled = { version: '0.3.0', commit: '22943620' };
const delay = 20;
const mostMemory = 300;

interface Case {
  readonly name: string;
  /** At the size 1. */
  readonly rows: number;
  readonly load: (rows: number) => string[];
  readonly count: string;
  /** For the time of this checkout, as a share of the release's. */
  readonly limit: number;
}

const cases: readonly Case[] = [
  {
    name: 'many-tables',
    rows: 20_000,
    load: (rows) => [
      'SET synchronous_commit = off',
      `DO $$ BEGIN FOR i IN 1..${rows} LOOP
         EXECUTE format('CREATE TABLE t%s AS SELECT %1$s AS id', i);
         COMMIT;
       END LOOP; END $$`,
    ],
    count: "SELECT count(*) FROM pg_class WHERE relname ~ '^t[0-9]+$' AND pg_relation_size(oid) > 0",
    limit: 0.25,
  },
  {
    name: 'one-table',
    rows: 256 * 1024,
    load: (rows) => [
      'CREATE TABLE bulk (id bigint, noise bytea, filler text)',
      `INSERT INTO bulk SELECT i, ${payload} FROM generate_series(1::bigint, ${rows}) i`,
      'VACUUM FREEZE bulk',
    ],
    count: 'SELECT count(*) FROM bulk',
    limit: 1.1,
  },
];

/**
 * Runs a command of pgraft-node as it is, and times the process of pgBackRest that copies, which is the first one whose
 * last argument is `verb`. Prints its microseconds, and the peak memory of all pgBackRest's processes in kB.
 */
const measured = (verb: string, command: string) => `
  mkdir -p /tmp/timed
  cat >/tmp/timed/pgbackrest <<'END'
#!/bin/bash
PATH="\${PATH#/tmp/timed:}"
[[ "\${!#}" == ${verb} ]] || exec pgbackrest "$@"
${sampleMemory('for pid in $(pgrep --exact pgbackrest); do cat /proc/$pid/smaps_rollup; done')}
began=\${EPOCHREALTIME/./}
pgbackrest "$@"
status=$?
echo $((\${EPOCHREALTIME/./} - began)) >/tmp/timed/time
kill $!
exit $status
END
  chmod +x /tmp/timed/pgbackrest
  rm -f /tmp/timed/time
  PATH="/tmp/timed:$PATH" pgraft-node ${command} >/dev/null
  cat /tmp/timed/time
  ${printPeakMemory}`;

const countRestored = (count: string) => `
  pg_ctl --silent --log /tmp/log --pgdata /var/lib/postgresql/*/main.restored --options '-c listen_addresses=' start
  psql -XAt --dbname app <<'END'\n${count}\nEND`;

export const bucket: Benchmark = {
  name: 'bucket',
  about: `full backups and restores with ${delay} ms of delay at the store, in turns with ${unbundled.version}`,
  runs: 3,
  heeds: ['size'],
  cases: cases.map(({ name }) => name),
  async measure(tools) {
    const images = { released: await releasedImage(unbundled.commit), current: ensureImage() };
    const series: Series[] = [];
    for (const chosen of chooseCases(cases, tools.only)) series.push(...(await compare(chosen, images, tools)));
    return series;
  },
};

const sides = ['released', 'current'] as const;
type Side = (typeof sides)[number];
const titles = { released: unbundled.version, current: 'this checkout' };

interface Copy {
  readonly side: Side;
  readonly verb: 'backup' | 'restore';
  readonly seconds: number;
  readonly memory: number;
  readonly requests: number;
}

async function compare(chosen: Case, images: Record<Side, string>, { runs, size = 1, signal }: Tools) {
  const rows = Math.ceil(chosen.rows * size);
  const store = await S3Store.open({ proxied: true });
  const serverOf = (side: Side) => new BucketServer(store, side, images[side]);
  const servers = { released: serverOf('released'), current: serverOf('current') };
  const copies: Copy[] = [];
  const record = (side: Side, verb: Copy['verb'], output: string) => {
    const [microseconds = NaN, kilobytes = NaN] = output.split('\n').map(Number);
    const requests = store.proxy.requests().filter(({ key }) => key.startsWith(`${side}/backup/`)).length;
    store.proxy.forget();
    copies.push({ side, verb, seconds: microseconds / 1e6, memory: kilobytes / 1024, requests });
    console.error(`  ${chosen.name}: ${verb}, ${titles[side]}: ${(microseconds / 1e6).toFixed(1)} s`);
    signal.throwIfAborted();
  };
  try {
    for (const server of Object.values(servers)) {
      await server.start();
      await server.sql(...chosen.load(rows), 'CHECKPOINT');
      await server.beginArchive();
      await server.archiveWal();
    }
    store.proxy.set({ delay });
    store.proxy.forget();
    for (const { side } of inTurns(sides, runs)) {
      record(side, 'backup', await servers[side].bash(measured('backup', 'backup full')));
      const script = measured('restore', 'restore') + countRestored(chosen.count);
      const restored = await inRestoreContainer(store, {
        image: images[side],
        archive: side,
        script,
        lines: ['to=latest'],
      });
      if (restored.stdout.trim().split('\n').at(-1) !== String(rows) || restored.status !== 0)
        throw new Error(`${titles[side]} has not restored ${rows} rows:\n${restored.output}`);
      record(side, 'restore', restored.stdout);
    }
  } finally {
    for (const server of Object.values(servers)) server.remove();
    await store.close();
  }
  return (['backup', 'restore'] as const).flatMap((verb) => seriesOf(chosen, verb, copies));
}

function seriesOf({ name, limit }: Case, verb: Copy['verb'], copies: readonly Copy[]): Series[] {
  const values = (side: Side, key: 'seconds' | 'memory' | 'requests') =>
    copies.filter((copy) => copy.side === side && copy.verb === verb).map((copy) => copy[key]);
  const shares = values('current', 'seconds').map((own, run) => own / (values('released', 'seconds')[run] ?? NaN));
  return [
    ...sides.flatMap((side): Series[] => {
      const what = `${name}: ${verb}, ${titles[side]}`;
      const memoryLimit = side === 'current' && { limit: mostMemory };
      return [
        { what, unit: 's', values: values(side, 'seconds') },
        { what: `${what}, requests`, unit: 'count', values: values(side, 'requests') },
        { what: `${what}, peak memory`, unit: 'MB', values: values(side, 'memory'), ...memoryLimit },
      ];
    }),
    {
      what: `${name}: ${verb}, this checkout / ${unbundled.version}`,
      unit: '×',
      values: shares,
      limit: { median: limit },
    },
  ];
}
