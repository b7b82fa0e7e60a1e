/** What a cluster is doing. It is derived from what the servers and this checkout store, and says nothing of health. */
import * as z from 'zod';
import type { ClusterRecord } from '../../cluster/cluster-record.js';
import { withoutLost } from '../../cluster/hosts.js';
import { majority } from '../../cluster/quorum.js';
import { SettingsError } from '../../cluster/settings/checks.js';
import { readLocalRecord } from '../state/deploy-record.js';
import { declarationRecord } from './declaration-record.js';
import type { Docker } from './docker.js';
import type { Mark } from './image/volume-reading.js';
import type { Observation } from './observation.js';
import { observeRecords, recordsIfKnown, type RecordReading } from './server-records.js';
import { siteIn, type Site } from './site.js';

export const modes = [
  'absent',
  'forming',
  'restoring',
  'serving',
  'following',
  'promoting',
  'demoted',
  'upgrading',
  'unknown',
] as const;

export type Mode = (typeof modes)[number];

export interface ModeFacts {
  /** One for each volume, and for each machine that does not answer. One that was not read has no marks. */
  readonly servers: readonly { readonly votes: boolean; readonly marks: readonly Mark[] }[];
  /** Undefined if no majority gives the records. The servers of the first releases answer that they have none. */
  readonly records: { readonly site: Site; readonly isDeclared: boolean } | undefined;
  readonly local: Pick<ClusterRecord, 'firstDeploy' | 'restore'>;
}

/** Pure. */
export function modeOf({ servers, records, local }: ModeFacts): Mode {
  if (servers.length === 0) return local.restore === undefined ? 'absent' : 'restoring';
  if (records === undefined) return 'unknown';
  const { site, isDeclared } = records;
  if (site.promotion?.stage === 'accepted') return 'promoting';
  if (site.following !== undefined) return 'following';
  if (site.demotion !== undefined || site.fenced !== undefined) return 'demoted';
  if (servers.some(({ marks }) => marks.includes('upgrade'))) return 'upgrading';
  // another checkout may have finished what this one began
  if (isDeclared) return 'serving';
  if (local.restore !== undefined) return 'restoring';
  return local.firstDeploy?.finished === false ? 'forming' : 'serving';
}

/**
 * Whether the mode is one without a primary, and a majority of the voters may not be in it. Such a mode begins before
 * the servers get their marks and ends after they have lost them, so an interrupted change can leave a primary. Pure.
 */
export function isHalfway(facts: ModeFacts): boolean {
  if (!['following', 'promoting', 'demoted', 'upgrading'].includes(modeOf(facts))) return false;
  const voters = facts.servers.filter(({ votes }) => votes);
  return voters.filter(({ marks }) => marks.length === 0).length >= majority(voters.length);
}

export interface ModeReading {
  readonly mode: Mode;
  readonly isHalfway: boolean;
  /** Empty if it is not known. */
  readonly site: Site;
}

/** modeIn() for a caller without an observation. @throws UnreachableError if no engine answers; as modeIn() */
export async function readMode(prefix: string, docker: Docker, reading: RecordReading = {}): Promise<ModeReading> {
  return modeIn(await observeRecords(prefix, docker, reading));
}

/** It also reads this checkout's cluster.json. @throws UserError for a newer record */
export function modeIn(seen: Observation<'records'>): ModeReading {
  const { prefix, objects } = seen;
  const found = recordsIfKnown(seen);
  const silent = withoutLost(objects.machines).filter(({ problem }) => problem !== undefined);
  const servers = [
    ...seen.servers.map(({ id, container }) => ({
      votes: container?.reportReplica !== true,
      marks: found?.marksOf(id) ?? [],
    })),
    ...silent.map(() => ({ votes: true, marks: [] })),
  ];
  const records = found && {
    site: siteIn(found),
    isDeclared: found.get({ name: declarationRecord.name, schema: z.unknown() }) !== undefined,
  };
  const facts = { servers, records, local: localRecord(prefix) };
  return { mode: modeOf(facts), isHalfway: isHalfway(facts), site: records?.site ?? {} };
}

/** A damaged file must not stop the commands that need nothing else of it. */
function localRecord(prefix: string): ClusterRecord {
  try {
    return readLocalRecord(prefix);
  } catch (error) {
    if (error instanceof SettingsError) return {};
    throw error;
  }
}
