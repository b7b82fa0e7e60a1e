/** Counts the background workers that a server needs room for in max_worker_processes. */
import { hasLogicalReplication, librariesIn, postgresConfLines } from '../../../cluster/settings/postgres.js';
import type { Engine } from '../../access/engine.js';

export interface WorkerSetup {
  readonly image: string;
  readonly environment: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
}

export type Count =
  | { readonly kind: 'counted'; readonly workers: number }
  | { readonly kind: 'no-start' | 'no-answer'; readonly problem: string };

/** The default library has no worker, so most clusters need no container for the count. */
export function hasOtherLibraries({ environment }: Pick<WorkerSetup, 'environment'>): boolean {
  return librariesIn(environment).some((library) => library !== 'pg_stat_statements');
}

/**
 * The fewest with which the known libraries run their jobs. They start these later, so no trial shows them. Jobs can
 * share one slot, while a scheduler of TimescaleDB keeps its own.
 */
export function jobWorkers({ environment, settings }: WorkerSetup): number {
  const has = (library: string) => librariesIn(environment).includes(library);
  if (has('timescaledb') && Number(settings['timescaledb.max_background_workers']) !== 0) return 2;
  const isOn = (value: string) => /^(on|[ty1])/i.test(value);
  return Number(
    (has('pg_cron') && isOn(settings['cron.use_background_workers'] ?? 'off')) ||
      (has('pg_prewarm') && isOn(settings['pg_prewarm.autoprewarm'] ?? 'on')) ||
      (has('pg_partman_bgw') && Boolean(settings['pg_partman_bgw.dbname'])),
  );
}

const deadline = 300_000;
const started = 'started';

/** It uses none of the image's scripts, so it works with every release. */
const script = `
  initdb --no-sync --wal-segsize 1 --username postgres --auth trust --pgdata /tmp/data >/dev/null || exit
  cat >>/tmp/data/postgresql.conf
  pg_ctl start --silent --timeout 240 --pgdata /tmp/data --log /tmp/log && echo ${started}
  cat /tmp/log`;

/**
 * Those that preloadLibraries register at the start. PostgreSQL is started without room, in a container of its own,
 * and logs configuration_limit_exceeded once for each.
 *
 * @throws UserError when Docker does not answer
 */
export async function countRegistered({ image, environment, settings }: WorkerSetup, engine: Engine): Promise<Count> {
  if (!hasOtherLibraries({ environment })) return { kind: 'counted', workers: 0 };
  // the others may name files, or need memory, that only a server has
  const relevant = /^(?!pgraft\.).+\.|^(wal_level|track_commit_timestamp)$/;
  const lines = postgresConfLines({
    ...Object.fromEntries(Object.entries(settings).filter(([name]) => relevant.test(name))),
    ...(hasLogicalReplication(environment) && { wal_level: 'logical' }),
    shared_preload_libraries: librariesIn(environment).join(),
    max_worker_processes: '0',
    max_logical_replication_workers: '0',
    shared_buffers: '16MB',
    fsync: 'off',
    log_line_prefix: '%e ',
    log_error_verbosity: 'terse',
  });
  const { ok, stdout, problem } = await engine.runContainer(
    { image, entrypoint: 'bash', command: ['-c', script] },
    { input: `${lines}\n`, deadline },
  );
  if (!ok) return { kind: 'no-answer', problem };
  const [first, ...log] = stdout.split('\n');
  if (first !== started) return { kind: 'no-start', problem: 'PostgreSQL does not start with them on empty data' };
  return { kind: 'counted', workers: log.filter((line) => line.startsWith('53400 ')).length };
}
