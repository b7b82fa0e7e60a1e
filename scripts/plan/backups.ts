/** What a deploy means for backups. Pure. */
import { z } from 'zod';
import { scheduleText, type BackupSettings } from '../../cluster/backup-settings.js';
import { count } from './format.js';

/** The backup settings before and after the deploy; undefined means off. */
export interface BackupChange {
  readonly before: BackupSettings | undefined;
  readonly after: BackupSettings | undefined;
}

const schema = z.object({
  schedule: z.string(),
  days: z.number(),
  waiting: z.number(),
  s3: z.object({ bucket: z.string(), endpoint: z.string(), region: z.string(), path: z.string() }).optional(),
});

/** Parses the backup settings passed to the join hook. */
export function parseBackupSettings(text: unknown): BackupSettings | undefined {
  return typeof text === 'string' ? schema.parse(JSON.parse(text)) : undefined;
}

/** Undefined if the backup settings do not change. */
export function backupSentence({ before, after }: BackupChange): string | undefined {
  if (JSON.stringify(before) === JSON.stringify(after)) return undefined;
  if (after === undefined) {
    return 'turned off. Existing backups stay, and moments up to the deploy can be restored; later ones cannot.';
  }
  const plan = `${scheduleText(after)}, kept for ${count(after.days, 'day')}`;
  const first =
    after.schedule === 'never' ? 'Make the first backup with npm run backup' : 'The first backup starts immediately';
  if (before === undefined)
    return `turned on, to ${placeText(after)}: ${plan}. ${first}; nothing can be restored until it is made.`;
  if (placeText(before) === placeText(after)) return `${plan}.`;
  return (
    `go to ${placeText(after)} instead of ${placeText(before)}, beginning with a full one: ${plan}. ` +
    `Older ones stay where they are, and can be restored. ${first}; moments between the deploy and its end cannot be restored.`
  );
}

function placeText({ s3 }: BackupSettings): string {
  return s3 === undefined
    ? 'a volume of this machine'
    : `${s3.bucket}${s3.path === '/' ? '' : s3.path} at ${s3.endpoint}`;
}
