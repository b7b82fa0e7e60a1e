/** What a server of a standby cluster tells of itself (images/server/node/sites/follow-status.sh). Pure. */
import * as z from 'zod';
import { serverMessage } from '../../base/commands.mjs';
import { codeFor, followWordings } from '../migrations/wordings.js';

const message = z.string().transform(serverMessage).optional();
const figure = z.coerce.number().optional();

const schema = z.object({
  source: z.string(),
  archive: z.string(),
  /** Seconds. */
  delay: z.coerce.number(),
  /** Bytes of a restore that runs. */
  copied: figure,
  /** Set once it has the data that it was asked for. */
  copy: z.string().optional(),
  /** The newest that it knows of its source. */
  timeline: figure,
  /** Why it serves no reads until it is restored again. */
  fault: message,
  /** An LSN; set while it serves reads. */
  replayed: z.string().optional(),
  /** Seconds since 1970 of the last commit that it has replayed since it started. */
  commit: figure,
  /** Seconds since the oldest WAL that it has not replayed was archived; set once it has read the archive. */
  lag: figure,
  behind: z.literal('yes').optional(),
  /** Its replay is paused. */
  paused: z.literal('yes').optional(),
  /** Why the archive gets no more WAL, as a note beside it says. A newer archive in the same store is a `problem` instead. */
  ended: z.string().optional(),
  /** The cluster or the archive that the note names. */
  successor: z.string().optional(),
  /** Seconds since the source's last sign of life. The images up to 0.2.0 give none, and read none. */
  silence: figure,
  /** Why it gets no further WAL. */
  problem: message,
  /** Of that problem. Decide by this, never by its words. */
  code: z.enum(['bad-segment', 'store-unread']).optional().catch(undefined),
});

export type FollowFacts = Readonly<z.infer<typeof schema>>;

/** From the lines `follow_<name>=<value>` of `text`; undefined without them. */
export function readFollowFacts(text: string): FollowFacts | undefined {
  const pairs = [...text.matchAll(/^follow_(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]);
  const facts = schema.safeParse(Object.fromEntries(pairs)).data;
  const code = facts?.code ?? codeFor(followWordings, facts?.problem ?? '');
  return facts && { ...facts, ...(code && { code }) };
}
