/** A restore with a quarter of its size in WAL, beside bare pgBackRest with asynchronous fetching. */
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { Store } from '../../test/faults/store.js';
import { ensureImage } from '../../test/support/image.js';
import { mustRun } from '../../test/support/shell.js';
import { cases, deadline, inApp, noteRun, ratios, sizes, wideRows, type Size } from '../bulk.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { printPeakMemory, sampleMemory } from '../memory.js';

const rowsPerUpdate = 2048;
const data = '/var/lib/postgresql/17/main.restored';
const control = `pg_ctl --silent --timeout 3600 --log /tmp/log --pgdata ${data}`;
const plainServer = '-c listen_addresses= -c shared_preload_libraries= -c archive_mode=off';

/** Each reads the store's settings from /tmp/store/store.conf, and leaves a stopped, synced server's data. */
const restores = {
  pgraft: '{ grep ^repo1- /tmp/store/store.conf; echo to=latest; } | pgraft-node restore >/dev/null',
  // as many processes and as little syncing as ours, and a spool from which a rename delivers
  bare: `
    mkdir -p ${data} ~/spool
    processes=$(($(nproc) < 2 ? 2 : $(nproc) > 8 ? 8 : $(nproc)))
    bare="/usr/bin/pgbackrest --stanza=pgraft --config-include-path=/tmp/store --pg1-path=${data} --process-max=$processes"
    $bare restore
    echo "restore_command = '$bare --archive-async --spool-path=$HOME/spool archive-get %f %p'" >>${data}/postgresql.auto.conf
    ${control} --options '${plainServer} -c fsync=off -c hot_standby=off' start
    until pg_isready --quiet; do test -e ${data}/postmaster.pid; sleep 0.2; done
    ${control} stop
    initdb --sync-only --pgdata ${data} >/dev/null`,
};

/** Prints the microseconds, the peak of the memory that is no file cache in kB, and the sum of the updates. */
const measured = (restore: string) => `
  mkdir /tmp/store; cat >/tmp/store/store.conf
  ${sampleMemory('cat /proc/[0-9]*/smaps_rollup')}
  began=\${EPOCHREALTIME/./}
  ${restore}
  echo $((\${EPOCHREALTIME/./} - began))
  kill $!
  ${printPeakMemory}
  ${control} --options '${plainServer}' start
  psql -XAt --dbname app --command 'SELECT sum(updates) FROM bulk'`;

export const restore: Benchmark = {
  name: 'restore',
  about: 'a restore with a quarter of its size in WAL, in turns with bare pgBackRest; 10GB needs 40 GB of disk',
  runs: 3,
  cases,
  async measure({ runs, only, signal }) {
    const series: Series[] = [];
    for (const size of chooseCases(sizes, only)) {
      const cluster = await FaultCluster.form(1, { settings: "shared_buffers = '128MB'\nautovacuum = 'off'" });
      try {
        const server = await cluster.primary();
        const updates = await fillStore(cluster, server, size);
        const settings = await server.exec('cat', 'cluster/backup.d/store.conf');
        const results = { pgraft: [] as Result[], bare: [] as Result[] };
        for (const { run, side } of inTurns(['pgraft', 'bare'] as const, runs)) {
          signal.throwIfAborted();
          const result = await restoreOnce(cluster, restores[side], settings);
          if (result.updates !== updates) throw new Error(`${side} restored ${result.updates} of ${updates} updates`);
          noteRun(size, run, side, result.seconds);
          results[side].push(result);
        }
        const times = (all: readonly Result[]) => all.map(({ seconds }) => seconds);
        series.push(
          ...Object.entries(results).flatMap(([side, all]): Series[] => [
            { what: `${size.name}: restore, ${side}`, unit: 's', values: times(all) },
            { what: `${size.name}: peak memory, ${side}`, unit: 'MB', values: all.map(({ memory }) => memory) },
          ]),
          ratios(size, 'pgraft over bare', [times(results.pgraft), times(results.bare)], 1.15),
        );
      } finally {
        cluster.remove();
      }
    }
    return series;
  },
};

/** @returns how many rows were updated after the backup */
async function fillStore(cluster: FaultCluster, server: FaultServer, size: Size): Promise<number> {
  const sql = async (text: string) => inApp(server, text);
  await wideRows(server, size);
  const store = await Store.open(cluster);
  await sql(`DO $$
    DECLARE began pg_lsn := pg_current_wal_insert_lsn(); done bigint := 0;
    BEGIN
      WHILE pg_current_wal_insert_lsn() - began < ${(size.megabytes / 4) * 1024 ** 2} LOOP
        UPDATE bulk SET updates = updates + 1 WHERE id > done AND id <= done + ${rowsPerUpdate};
        done := done + ${rowsPerUpdate};
        COMMIT;
      END LOOP;
    END $$`);
  await store.catchUp(deadline);
  const updates = Number(await sql('SELECT sum(updates) FROM bulk'));
  await sql('CHECKPOINT');
  return updates;
}

type Result = Awaited<ReturnType<typeof restoreOnce>>;

async function restoreOnce(cluster: FaultCluster, script: string, settings: string) {
  const mounts = ['--volume', '/var/lib/postgresql', '--volume', `${cluster.store}:/var/lib/pgbackrest:ro`];
  const options = ['--rm', '--init', '--interactive', '--network', 'none', '--no-healthcheck', ...mounts];
  const args = ['run', ...options, '--entrypoint', 'bash', ensureImage(), '-ec', measured(script)];
  const { stdout } = await mustRun('docker', args, { input: `${settings}\n`, deadline });
  const [microseconds = NaN, kilobytes = NaN, updates = NaN] = stdout.trim().split('\n').slice(-3).map(Number);
  return { seconds: microseconds / 1e6, memory: kilobytes / 1024, updates };
}
