/** The record of a cluster's part among sites: it follows another, is demoted, or is being promoted (safety.md R46). */
import * as z from 'zod';
import { archiveList } from '../state/archives.js';
import type { Docker } from './docker.js';
import type { Observation } from './observation.js';
import {
  observeRecords,
  readServerRecords,
  recordsIfKnown,
  writeServerRecord,
  type RecordKind,
  type ServerRecords,
} from './server-records.js';

const following = z.object({
  /** The prefix of that cluster. */
  source: z.string(),
  archive: archiveList.element,
  /** A server whose data has another one restores it again. */
  copy: z.string(),
});

const promotionPlan = z.object({
  kind: z.enum(['planned', 'forced']),
  /** The recovery ends at the first of the two. @default - at the end of the archive */
  limit: z.string().optional(),
  /** Seconds since 1970, with all digits. */
  time: z.string().optional(),
  /** The last commit before the promotion began, in milliseconds since 1970; unless `isExact`, none was later. */
  lastCommit: z.object({ at: z.number(), isExact: z.boolean() }).optional(),
  /** Milliseconds since 1970. */
  acceptedAt: z.number(),
  raftKey: z.string(),
  formationToken: z.string(),
});

/** Where a server's recovery has ended. */
const recoveryEnd = z.object({ id: z.int(), timeline: z.int(), lsn: z.string(), lastCommit: z.number().optional() });

const donor = recoveryEnd.extend({
  /** The voters with which its group is formed. */
  founders: z.array(z.int()),
});

const promotion = z.object({
  id: z.string(),
  source: z.string(),
  /** `asked` may become `refused` or `accepted`. `done` is `confirmed` once the source knows it. */
  stage: z.enum(['asked', 'refused', 'accepted', 'done', 'confirmed']),
  /** From `accepted` on. */
  plan: promotionPlan.optional(),
  /** The server whose data the others continue. No server is writable before this is recorded. */
  donor: donor.optional(),
  /** From `done` on: the declared servers that are no founders, until they are members. */
  latecomers: z.array(z.int()).optional(),
  /** The command has nothing left to do. */
  isFinished: z.boolean().optional(),
});

const demotion = z.object({
  /** Of the target's promotion. */
  id: z.string(),
  target: z.string(),
  voters: z.array(z.int()),
  /** The server whose WAL is archived, and up to where. It is recorded before the archive gets any. */
  end: z.object({ id: z.int(), term: z.int(), lsn: z.string() }).optional(),
  /** Set once the target is known to accept writes: its `acceptedAt`. Its later archives have all of this cluster's commits. */
  promotedAt: z.number().optional(),
});

const site = z.object({
  following: following.optional(),
  promotion: promotion.optional(),
  demotion: demotion.optional(),
});

export type Site = Readonly<z.infer<typeof site>> & {
  /** The voters that a fence has stopped, if they are a majority (R50). It is not recorded: each server marks its own volume. */
  readonly fenced?: readonly number[];
};
export type Following = Readonly<z.infer<typeof following>>;
export type Promotion = Readonly<z.infer<typeof promotion>>;
export type PromotionPlan = Readonly<z.infer<typeof promotionPlan>>;
export type RecoveryEnd = Readonly<z.infer<typeof recoveryEnd>>;
export type Donor = Readonly<z.infer<typeof donor>>;
export type Demotion = Readonly<z.infer<typeof demotion>>;

export const siteRecord: RecordKind<Site> = { name: 'site', schema: site };

/** Empty for a cluster that has never had a part. @throws RecordsUnansweredError */
export async function readSite(prefix: string, docker: Docker): Promise<Site> {
  return siteIn(await readServerRecords(prefix, docker));
}

export function siteIn(records: ServerRecords): Site {
  const recorded = records.get(siteRecord) ?? {};
  // `follow` records its source before the servers lose their marks
  const fenced = isPassive(recorded) ? undefined : records.majorityWith('fenced');
  return { ...recorded, ...(fenced && { fenced }) };
}

/** For work that has to go on without a majority. The marks in the volumes keep such servers from accepting writes. */
export function siteIfKnown(seen: Observation<'records'>): Site {
  const records = recordsIfKnown(seen);
  return records === undefined ? {} : siteIn(records);
}

/** siteIfKnown() for a caller without an observation. */
export async function readSiteIfKnown(prefix: string, docker: Docker): Promise<Site> {
  return siteIfKnown(await observeRecords(prefix, docker));
}

/** Call it under the cluster's lock. @throws RecordsUnansweredError */
export async function writeSite(prefix: string, docker: Docker, value: Site): Promise<void> {
  await writeServerRecord(prefix, docker, siteRecord, value);
}

/** Whether the cluster has no primary on purpose. */
export function isPassive({ following: follows, demotion: demoted, fenced }: Site): boolean {
  return follows !== undefined || demoted !== undefined || fenced !== undefined;
}
