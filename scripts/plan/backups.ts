/** What a deploy means for backups. Pure. */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import {
  scheduleText,
  uriStyle,
  uriStyleOf,
  withUriStyle,
  type BackupSettings,
} from '../../cluster/settings/backup.js';
import { recipientsBeyond } from '../../cluster/settings/recipients.js';
import { count, list } from './format.js';

/** The backup settings before and after the deploy; undefined means off. */
export interface BackupChange {
  readonly before: BackupSettings | undefined;
  readonly after: BackupSettings | undefined;
}

const schema = z.object({
  schedule: z.string(),
  days: z.number(),
  waiting: z.number().optional(),
  s3: z
    .object({
      bucket: z.string(),
      endpoint: z.string(),
      region: z.string(),
      path: z.string(),
      metadataService: z.string().optional(),
      uriStyle: uriStyle.optional(),
    })
    .transform((s3) => withUriStyle(s3))
    .optional(),
  recipients: z.array(z.string()).optional(),
});

/** Parses the backup settings passed to the join hook. */
export function parseBackupSettings(text: unknown): BackupSettings | undefined {
  return typeof text === 'string' ? schema.parse(JSON.parse(text)) : undefined;
}

/** Undefined if the backup settings do not change. */
export function backupChange(before: BackupChange['before'], after: BackupChange['after']): BackupChange | undefined {
  return isDeepStrictEqual(before, after) ? undefined : { before, after };
}

export function backupSentence({ before, after }: BackupChange): string {
  if (after === undefined) {
    return 'turned off. Existing backups stay, and moments up to the deploy can be restored; later ones cannot.';
  }
  const plan = `${scheduleText(after)}, kept for ${count(after.days, 'day')}`;
  const first =
    after.schedule === 'never'
      ? `Make the first backup with ${commandName('backup')}`
      : 'The first backup starts immediately';
  if (before === undefined)
    return `turned on, to ${placeText(after)}: ${plan}. ${first}; nothing can be restored until it is made.`;
  if (placeText(before) === placeText(after))
    return removedRecipients({ before, after }).length === 0
      ? `${plan}.${accessSentence({ before, after })}${styleSentence({ before, after })}`
      : `go to a new archive, beginning with a full one: ${plan}. ${first}; moments between the deploy and its end cannot be restored.`;
  return (
    `go to ${placeText(after)} instead of ${placeText(before)}, beginning with a full one: ${plan}. ` +
    `Older ones stay where they are, and can be restored. ${first}; moments between the deploy and its end cannot be restored.`
  );
}

function accessSentence({ before, after }: BackupChange): string {
  const [from, to] = [before, after].map((side) => side?.s3?.metadataService);
  if (from === to) return '';
  return ` The servers reach the store by ${to === undefined ? 'static keys' : `their machines' role, from ${to}`}.`;
}

function styleSentence({ before, after }: BackupChange): string {
  const [from, to] = [before, after].map((side) => side?.s3 && uriStyleOf(side.s3));
  return from === to ? '' : ` Requests name the bucket in their ${to === 'host' ? 'host name' : 'path'}.`;
}

/** One sentence for each way in which less can be restored afterwards. */
export function lessBackup({ before, after }: BackupChange): string[] {
  if (before === undefined) return [];
  if (after === undefined) {
    return [
      `backup goes from on (${scheduleText(before)}, kept for ${count(before.days, 'day')}) to off: no later write can be restored.`,
    ];
  }
  const found: string[] = [];
  const note = (name: string, from: string | number, to: string | number, effect: string) =>
    found.push(`${name} goes from ${from} to ${to}: ${effect}.`);
  if (after.days < before.days) {
    note('backup.days', before.days, after.days, 'the next backup deletes the ones that are no longer needed for that');
  }
  if (timesOf(after) < timesOf(before)) {
    const effect = timesOf(after) === 0 ? 'no backup is made or expired by itself' : 'a restore has more WAL to replay';
    note('backup.schedule', before.schedule, after.schedule, effect);
  }
  if (after.waiting !== undefined && after.waiting < (before.waiting ?? Infinity)) {
    note(
      'backup.waiting',
      before.waiting === undefined ? 'no limit' : `${before.waiting} MiB`,
      `${after.waiting} MiB`,
      'the WAL queue is dropped sooner while the backup store is unavailable',
    );
  }
  if (placeText(before) !== placeText(after)) {
    note(
      'The backup store',
      placeText(before),
      placeText(after),
      'new writes cannot be restored until its first backup is made',
    );
  }
  return found;
}

/** One sentence for each change in who can read the backups, and for a key that begins or ends without a durable copy. */
export function keyWarnings({ before, after }: BackupChange): string[] {
  const added = recipientsBeyond(after?.recipients, before?.recipients);
  const removed = removedRecipients({ before, after });
  const beginsArchive =
    after !== undefined && (before === undefined || placeText(before) !== placeText(after) || removed.length > 0);
  const unsealed = 'only on the servers and in backups.json, and without it the backups cannot be read';
  return [
    added.length > 0 &&
      `backup.recipients gains ${list(added)}. With access to the store, such a private key reads all data in the backups, ` +
        "earlier archives included, the passwords of all roles, and the key of the cluster's CA.",
    removed.length > 0 &&
      `backup.recipients loses ${list(removed)}, so a new archive begins. The earlier archives stay readable with such a key ` +
        "until you remove them. So do the passwords and the CA's key in them, which stay valid until you rotate them.",
    beginsArchive &&
      after.recipients === undefined &&
      `The key of the new archive has no durable copy: it is ${unsealed}. Set backup.recipients, or keep a copy of that file elsewhere.`,
    before !== undefined &&
      after === undefined &&
      before.recipients === undefined &&
      `The key of the existing backups has no durable copy: it is ${unsealed}. Deploy backup.recipients first, or keep a copy of that file elsewhere.`,
  ].filter((sentence) => sentence !== false);
}

function removedRecipients({ before, after }: BackupChange): string[] {
  return after === undefined ? [] : recipientsBeyond(before?.recipients, after.recipients);
}

/** What stays of the backups of a cluster that is removed; undefined if it has none. */
export function backupsLeft(backup: BackupSettings | undefined): string | undefined {
  const needed =
    backup?.recipients === undefined
      ? 'their keys, which only backups.json has afterwards: keep a copy of it'
      : 'the private key of a recipient';
  return backup && `stay in ${placeText(backup)}, and no more are made. A restore needs ${needed}.`;
}

function timesOf({ schedule }: BackupSettings): number {
  return schedule === 'never' ? 0 : new Set(schedule.split(',')).size;
}

function placeText({ s3 }: BackupSettings): string {
  return s3 === undefined
    ? 'a volume of this machine'
    : `${s3.bucket}${s3.path === '/' ? '' : s3.path} at ${s3.endpoint}`;
}
