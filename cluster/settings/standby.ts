/** The setting `standbyOf`: the cluster whose backup store this one follows. Pure. */
import * as z from 'zod';
import { s3Store, type BackupSettings } from './backup.js';
import { readDuration, respelled } from './duration.js';
import { objectLike, prefix } from './types.js';

/** What a declaration has. A delay in this form keeps its spelling, because the triggers of deployed clusters have that. */
const storedDelay = /^\d{1,6} ?(s|min|h|d)$/;
const delayFix = 'write whole seconds, minutes, hours or days with their unit, such as 30min or 1h';

const settings = objectLike('{"cluster": "east"}', {
  cluster: prefix.describe('The `prefix` of the source'),
  s3: s3Store.optional().meta({ description: "The source's `backup.s3`", propDefault: "this cluster's `backup.s3`" }),
  delay: z
    .string({ error: `not text; ${delayFix}` })
    .transform((text) => (storedDelay.test(text) ? text : respelled(text)))
    .refine((text) => storedDelay.test(text), { error: `no duration; ${delayFix}` })
    .optional()
    .meta({
      description: 'How long archived WAL waits before it is replayed, such as `30min` or `1h`',
      propDefault: 'none',
    }),
}).meta({ title: 'PgraftStandby' });

export const standbySettings = settings.optional();

export type StandbySettings = Readonly<z.output<typeof settings>>;

export function delaySeconds({ delay = '' }: StandbySettings): number {
  return readDuration(delay, 's') ?? 0;
}

interface Declared {
  readonly prefix: string;
  readonly backup?: BackupSettings | undefined;
  readonly standbyOf?: StandbySettings | undefined;
}

/** Cause and fix; undefined if the setting fits the others. */
export function standbyMistake({ prefix: own, backup, standbyOf }: Declared): string | undefined {
  if (standbyOf === undefined) return undefined;
  if (standbyOf.cluster === own) return "that is this cluster's own prefix; name the source, and give this one another";
  if (standbyOf.s3 !== undefined || backup?.s3 !== undefined) return undefined;
  return 'it reads an S3 store, and names none; add "s3" as the source has it in backup';
}
