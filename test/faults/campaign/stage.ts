/** An aged cluster with its clients, on which rounds are played. */
import { issueCertificates } from '../../hosts/certificates.js';
import { openRig } from '../../hosts/rig.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { WriteLoad } from '../../support/write-load.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { Store } from '../store.js';
import { canPartition } from '../verbs/network.js';
import { unhurried, whole } from '../verify.js';
import { age, smallLimits } from './ageing.js';
import { ConstantSum } from './constant-sum.js';
import { Consumer } from './consumer.js';
import { Ledger } from './ledger.js';
import { onPrimary } from './on-primary.js';
import { Publisher } from './publisher.js';
import { Retries } from './retries.js';
import { Rewrites } from './rewrites.js';
import type { Abilities, PowerCut } from './round.js';
import { prepareSideLoads } from './side-loads.js';
import type { Totals } from './totals.js';

export interface StageOptions {
  readonly nodes: number;
  readonly disks: boolean;
  /** Each server is on a test host of its own, with TLS. */
  readonly hosts: boolean;
  readonly backups: boolean;
  readonly slot: boolean;
  readonly image: string | undefined;
  /** Gets a cluster that could not be aged, before it is removed. */
  readonly failed: (cluster: FaultCluster) => Promise<void>;
}

export interface Stage {
  readonly cluster: FaultCluster;
  readonly ledger: Ledger;
  readonly rewrites: Rewrites;
  readonly retries: Retries;
  readonly sum: ConstantSum;
  readonly publisher: Publisher;
  readonly consumer: Consumer | undefined;
  readonly store: Store | undefined;
  readonly able: Abilities;
  readonly cuts: PowerCut[];
  /** A new one after each audit, so that a round of a long campaign has no more rows to compare than one of a short. */
  load: WriteLoad;
  /** Up to which the servers' logs have been judged. */
  logsRead: Date;
  /** As it was last counted. */
  age: Age;
}

interface Age {
  readonly promotions: number;
  readonly walBytes: number;
  readonly snapshot: number;
  readonly transfers: number;
}

const formDeadline = 90_000;
/** Milliseconds between two rows of a client: the machine shall be busy, not saturated. */
const pace = 10;
/** Megabytes of each server's disk: for its data twice, as a clone needs it, and for all WAL that a primary keeps. */
const disk = 8_192;

/** PostgreSQL's history of the primary's timeline has a line for each promotion, and none for an abandoned one. */
const ageQuery = `
  SELECT regexp_count(pg_read_file('pg_wal/' || left(pg_walfile_name(lsn), 8) || '.history'), '^\\d', 1, 'n') AS promotions,
         (lsn - '0/0')::float8 AS "walBytes", snapshot_index::float8 AS snapshot
  FROM pg_current_wal_lsn() AS lsn, pgraft_log_get_stats()`;

export async function openStage(options: StageOptions): Promise<Stage> {
  const { disks, backups, slot, failed } = options;
  const logsRead = new Date();
  const cluster = await form(options);
  let ledger: Ledger | undefined;
  let publisher: Publisher | undefined;
  let sum: ConstantSum | undefined;
  let consumer: Consumer | undefined;
  try {
    await whole(cluster, formDeadline);
    await prepareSideLoads(cluster);
    publisher = await Publisher.open(cluster, ensureImage());
    const store = backups ? await Store.open(cluster) : undefined;
    ledger = await Ledger.open(cluster);
    const rewrites = await Rewrites.open(cluster);
    const retries = await Retries.open(cluster);
    sum = await ConstantSum.open(cluster);
    const young = await ageOf(cluster, ledger);
    await age(cluster, ledger);
    consumer = slot ? await Consumer.open(cluster) : undefined;
    await whole(cluster, formDeadline);
    const able = { partitions: await canPartition(cluster.servers[0] as FaultServer), disks };
    const clients = { ledger, rewrites, retries, sum, publisher, consumer, load: await beginLoad(cluster) };
    return { cluster, ...clients, store, able, cuts: [], logsRead, age: young };
  } catch (error) {
    await Promise.allSettled([ledger?.end(), sum?.end(), consumer?.end(), publisher?.remove(), failed(cluster)]);
    await remove(cluster);
    throw error;
  }
}

async function form({ nodes, disks, hosts, image, slot }: StageOptions): Promise<FaultCluster> {
  const servers = { settings: smallLimits, image, logicalReplication: slot };
  if (!hosts) return FaultCluster.form(nodes, { ...servers, disk: disks ? disk : undefined });
  const rig = await openRig(nodes, { disk: { megabytes: disk, holds: 'volumes' } });
  try {
    return await FaultCluster.formOn(rig, { ...servers, tls: (await issueCertificates(rig)).lines });
  } catch (error) {
    await rig.close();
    throw error;
  }
}

async function remove(cluster: FaultCluster): Promise<void> {
  if (cluster.rig === undefined) cluster.remove();
  else await cluster.rig.close();
}

/** The rows of the ended load become a table that is left alone. */
export async function renewLoad(stage: Stage, totals: Totals): Promise<void> {
  await stage.ledger.archive('writes');
  const { acknowledged } = stage.load;
  stage.load = await beginLoad(stage.cluster);
  totals.acknowledged += acknowledged;
}

/** Add to `totals` by how much the cluster has aged. */
export async function countAge(stage: Stage, totals: Totals): Promise<void> {
  const before = stage.age;
  stage.age = await ageOf(stage.cluster, stage.ledger);
  totals.promotions += stage.age.promotions - before.promotions;
  totals.walBytes += stage.age.walBytes - before.walBytes;
  totals.transfers += stage.age.transfers - before.transfers;
  if (stage.age.snapshot > before.snapshot) totals.snapshots += 1;
}

export async function closeStage(stage: Stage, totals: Totals): Promise<void> {
  const { cluster, load, ledger, sum, publisher, consumer } = stage;
  await Promise.all([load.end(), ledger.end(), sum.end(), consumer?.end(), publisher.remove()]).finally(async () => {
    totals.acknowledged += load.acknowledged;
    await remove(cluster);
  });
}

async function beginLoad({ endpoints }: FaultCluster): Promise<WriteLoad> {
  const begin = async () => WriteLoad.begin({ endpoints, login: application, loyal: true, pace, retry: unhurried });
  return eventually('a new table for the load', begin, () => true, formDeadline);
}

async function ageOf(cluster: FaultCluster, { transfers }: Ledger): Promise<Age> {
  const [row] = await onPrimary<Omit<Age, 'transfers'>>(cluster, [ageQuery], superuser);
  if (row === undefined) throw new Error('pgraft_log_get_stats() has no row');
  return { ...row, transfers };
}
