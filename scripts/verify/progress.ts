/** How far a verification has come, as it is stored for the next run, and whether that run may go on from there. Pure. */
import * as z from 'zod';
import { verificationSchema } from '../access/verification.js';
import { ownerSchema } from './owners.js';

const piece = z.object({ path: z.string(), first: z.number() });

/** A pass over all files, in the order of their paths. */
const sweep = z.object({
  /** This piece and all before it were read. */
  after: piece.optional(),
  /** Those among them that must be read again. */
  suspects: z.array(piece),
});

const table = z.object({
  oid: z.number(),
  /** Its filenode. A table that was rewritten is checked from its beginning. */
  file: z.number(),
  stage: z.enum(['structure', 'rows', 'indexes']),
  /** The blocks before it have passed this stage. */
  block: z.number(),
  /** The containers on which it could be read so far. */
  sound: z.array(z.string()),
  /** The oids of the indexes that were checked, and its own for the visibility map. */
  checked: z.array(z.number()),
});

const database = z.object({
  oid: z.number(),
  /** The tables up to this oid are done, except those in `open`. */
  begun: z.number(),
  /** By the oid of a table: how far it is, or its TOAST table. */
  open: z.record(z.string(), table.nullable()),
});

/** The checks update it while they work. The WAL has no entry: it is read last, and in one run. */
const position = z.object({
  headers: sweep,
  /** What the first pass found. Absent until that has ended, and no table may be queried before. */
  spared: z.array(ownerSchema).optional(),
  checksums: z.union([sweep, z.literal('done')]),
  /** The oids of those that are done. */
  databases: z.array(z.number()),
  database: database.optional(),
});

export const progressSchema = verificationSchema.pick({ term: true, findings: true, gaps: true, limits: true }).extend({
  /** A run starts over if it does not know the format. A new check needs a new number. */
  format: z.literal(1),
  began: z.iso.datetime(),
  savedAt: z.iso.datetime(),
  runs: z.number(),
  /** The `at` of the cluster's last result. A later result may have findings in what this has passed. */
  follows: z.string().nullable(),
  /** The identity of the data of each container that has taken part in every check so far. */
  data: z.record(z.string(), z.string()),
  /** From 0 to 1, for display. */
  share: z.number(),
  position,
});

export type Progress = z.infer<typeof progressSchema>;
export type Position = z.infer<typeof position>;
export type Sweep = z.infer<typeof sweep>;
export type DatabasePosition = z.infer<typeof database>;
export type TablePosition = z.infer<typeof table>;

/** Milliseconds. After a longer pause, what was checked says too little about the data of today. */
const longestPause = 24 * 3_600_000;

export function firstPosition(): Position {
  return { headers: { suspects: [] }, checksums: { suspects: [] }, databases: [] };
}

/**
 * Rows are compared with the primary's and the servers work side by side, so reading one server again takes as long as
 * reading all. It also has to begin with that server's files, before the primary is queried.
 *
 * @param now `follows` is undefined if the last result could not be read
 * @returns why a run must start over; undefined if it can go on
 */
export function whyStartOver(
  saved: Progress,
  now: Pick<Progress, 'term' | 'data'> & { readonly follows: string | null | undefined },
  time = Date.now(),
): string | undefined {
  if (time - Date.parse(saved.savedAt) > longestPause) return 'it was stopped more than a day ago';
  if (saved.term !== now.term) return 'there was an election since';
  for (const [container, identity] of Object.entries(now.data)) {
    if (saved.data[container] === undefined) return `${container} did not take part in all of it`;
    if (saved.data[container] !== identity) return `the data of ${container} was replaced since`;
  }
  if (now.follows === undefined) return 'the last result could not be read';
  return saved.follows === now.follows ? undefined : 'another verification has ended since';
}
