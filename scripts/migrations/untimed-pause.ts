/**
 * Servers of 0.2.0 or older never end a pause of failover by themselves (safety.md R49). This version does not pause
 * them, but an interrupted deploy of an earlier one may have left a pause, together with a record that says so.
 */
import * as z from 'zod';
import type { Sources } from '../access/read.js';
import type { Observation } from '../access/observation.js';
import {
  ifMajority,
  readServerRecords,
  recordsIfKnown,
  writeServerRecord,
  type RecordKind,
} from '../access/server-records.js';
import type { ClusterView, NodeView } from '../access/view.js';
import { changeRecord, readLocalRecord } from '../state/deploy-record.js';
import { votersOf } from '../status/health.js';

type Servers = Pick<Sources, 'prefix' | 'docker'>;

const pauseRecord: RecordKind<boolean> = { name: 'failover-paused', schema: z.boolean() };

/** False if a server would never end a timed pause. */
export function canTimePause({ nodes }: ClusterView): boolean {
  return !nodes.some(({ raft }) => raft.available && raft.pauseLimit === null);
}

/** Such servers are replaced in the usual order and keep their limits, which Join then lowers. */
export function lowersAfterRoll(view: ClusterView): boolean {
  return votersOf(view).length > 1 && !canTimePause(view);
}

/** Copies the record into cluster.json, if the servers have it and answer. The oldest releases wrote only the copy. */
export async function copyPauseRecord({ prefix, docker }: Servers): Promise<void> {
  const isPaused = (await ifMajority(readServerRecords(prefix, docker)))?.get(pauseRecord);
  if (isPaused !== undefined) changeRecord(prefix, { failoverPaused: isPaused || undefined });
}

/** Whether the servers or cluster.json have such a pause on record, or may have. */
export function mayHaveUntimedPause(seen: Observation<'records'>): boolean {
  const records = recordsIfKnown(seen);
  if (records === undefined || records.get(pauseRecord) === true) return true;
  return readLocalRecord(seen.prefix).failoverPaused === true;
}

/** Leaves a pause alone that is not on record, because the user has set it. @throws RecordsUnansweredError */
export async function endUntimedPause(
  servers: Servers,
  { raft }: NodeView,
  enableFailover: () => Promise<void>,
): Promise<void> {
  const { prefix, docker } = servers;
  // another checkout may have set this pause, or ended ours before the user set one
  if (raft.available && !raft.failoverEnabled) await copyPauseRecord(servers);
  if (readLocalRecord(prefix).failoverPaused !== true) return;
  await enableFailover();
  await writeServerRecord(prefix, docker, pauseRecord, false);
  changeRecord(prefix, { failoverPaused: undefined });
}
