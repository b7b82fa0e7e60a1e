/** What makes a cluster old in seconds: WAL segments that were recycled, and a Raft log that was cut by snapshots. */
import { superuser, type FaultCluster } from '../fault-cluster.js';
import type { Ledger } from './ledger.js';
import { onPrimary } from './on-primary.js';
import type { Burst } from './schedule.js';

/** A server keeps about 80 MB of WAL. */
export const smallLimits = `
shared_buffers = '16MB'
min_wal_size = '32MB'
max_wal_size = '32MB'
wal_keep_size = '48MB'
max_slot_wal_keep_size = '256MB'
checkpoint_warning = 0
pgraft.snapshot_threshold = 16
pgraft.trailing_entries = 16
`;

export const raftEntry = "SELECT pgraft_set_config('cluster_name', clock_timestamp()::text)";

/** Narrow rows take much longer to replay than wide ones with as much WAL. */
const rowsOf = {
  narrow: { perMegabyte: 16_000, value: 'NULL' },
  wide: { perMegabyte: 1_000, value: 'repeat(md5(g::text), 30)' },
};

/** Three times what a server keeps. Small ones, because a checkpoint removes the segments that a large one has added. */
const firstBursts = { count: 15, megabytes: 16 };

export async function age(cluster: FaultCluster, ledger: Ledger): Promise<void> {
  await onPrimary(cluster, ['CREATE TABLE IF NOT EXISTS burst (id int, line text) WITH (autovacuum_enabled = off)']);
  const { count, megabytes } = firstBursts;
  for (let done = 0; done < count; done += 1) {
    await burst(cluster, ledger, { megabytes, rows: 'wide', entries: 3, checkpoint: true });
  }
}

/** Statements that write about so much WAL. */
export function refill({ megabytes, rows }: Pick<Burst, 'megabytes' | 'rows'>): string[] {
  const { perMegabyte, value } = rowsOf[rows];
  return [
    'TRUNCATE burst',
    `INSERT INTO burst SELECT g, ${value} FROM generate_series(1, ${megabytes * perMegabyte}) AS g`,
  ];
}

/** The shelf changes last, so that a standby whose replay lags has yet to get there. */
export async function burst(cluster: FaultCluster, ledger: Ledger, plan: Burst): Promise<void> {
  await onPrimary(cluster, refill(plan));
  await ledger.restock();
  const last = [...Array.from({ length: plan.entries }, () => raftEntry), ...(plan.checkpoint ? ['CHECKPOINT'] : [])];
  await onPrimary(cluster, last, superuser);
}
