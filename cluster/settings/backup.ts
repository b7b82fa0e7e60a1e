/** The setting `backup`: where backups go, when they are made, and how long they are kept. Pure. */
import * as z from 'zod';
import { readList } from './list.js';
import { recipientList } from './recipients.js';
import { countOf, numberBetween, objectLike, optional } from './types.js';

const text = (what: string) => z.string({ error: `not text; write ${what}` }).min(1, { error: `empty; write ${what}` });

const isSchedule = (times: string) =>
  times === 'never' || /^([01]\d|2[0-3]):[0-5]\d(,([01]\d|2[0-3]):[0-5]\d)*$/.test(times);

const schedule = text('times of the day, such as 02:00')
  .transform((times) => {
    const listed = readList(times).join(',');
    // a space may also be within a time, as in 02: 00
    return isSchedule(listed) ? listed : times.replaceAll(/\s+/g, '');
  })
  .refine(isSchedule, {
    error: 'not a list of times; write 02:00, or 02:00,14:00, in UTC, or never',
  });

/** Accepts a scheme and a trailing slash, as copied from a provider's documentation. */
const endpoint = text('the host of the store, such as s3.eu-central-1.amazonaws.com')
  .transform((address) =>
    address
      .trim()
      .replace(/^https:\/\//i, '')
      .replace(/\/+$/, ''),
  )
  .superRefine((address, context) => {
    const message = endpointMistake(address);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });

function endpointMistake(address: string): string | undefined {
  const mistakes = [
    /^(http:\/\/)?(localhost\.?|127(\.\d+){1,3}|0\.0\.0\.0|\[::1?\])(:\d+)?$/i.test(address) &&
      "in a server's container that address is the container itself; write one at which containers reach the store, such as this machine's address in its network",
    /^http:\/\//i.test(address) &&
      'not the host of an https store, and backups need TLS; give the store a certificate, then write it as host:port',
  ].filter((mistake) => mistake !== false);
  if (mistakes.length > 0) return mistakes.join('. Also: ');
  const [whole, port = '443'] = /^[A-Za-z0-9.-]+(?::(\d{1,5}))?$/.exec(address) ?? [];
  if (whole !== undefined && Number(port) >= 1 && Number(port) <= 65_535) return undefined;
  return 'not the host of an https store; write it as s3.eu-central-1.amazonaws.com, or as host:port';
}

export const uriStyle = z.enum(['host', 'path'], {
  error: 'neither host nor path; write host for <bucket>.<endpoint>, or path for <endpoint>/<bucket>',
});

export const s3Store = objectLike('{"bucket": "…", "endpoint": "…"}', {
  // pgBackRest refuses these for every store, since it verifies certificates
  bucket: text('the name of the bucket').refine((name) => !name.includes('.'), {
    error: 'has a dot, and pgBackRest cannot use such a bucket over TLS; choose a bucket without dots in its name',
  }),
  endpoint: endpoint.describe('The host, with a port unless that is 443'),
  region: text('the region of the bucket').default('us-east-1'),
  path: text('a path within the bucket, such as /backups')
    .transform((path) => `/${path.replaceAll(/^\/+|\/+$/g, '')}`)
    .default('/')
    .describe('Path within the bucket'),
  certificate: text('the path of a PEM file')
    .optional()
    .meta({ description: "PEM file with the store's CA certificate", propDefault: "Debian's trusted CAs" }),
  metadataService: text('the address of the metadata service')
    .transform((address) => address.replace(/^http:\/\//i, '').replace(/\/+$/, ''))
    .refine((address) => /^[A-Za-z0-9][A-Za-z0-9.-]*(:[1-9]\d{0,4})?$/.test(address), {
      error: "not host[:port]; write the address of your cloud's metadata service, without a path",
    })
    .optional()
    .meta({
      description:
        "The `host[:port]` of a metadata service (IMDSv2) that gives each server the temporary keys of its machine's role",
      propDefault: 'static keys',
    }),
  uriStyle: uriStyle.optional().meta({
    title: "'host' | 'path'",
    description: 'Where requests name the bucket: `host` for `<bucket>.<endpoint>`, `path` for `<endpoint>/<bucket>`',
    propDefault: '`host` for Amazon, and `path` for other stores',
  }),
}).meta({
  title: 'PgraftS3Store',
  description: 'An S3-compatible store. Static keys come from the variables PGRAFT_S3_KEY and PGRAFT_S3_SECRET',
});

const settings = objectLike('{"schedule": "02:00"}, or true', {
  schedule: schedule.default('02:00').describe('Comma-separated times of day in UTC, or `never`'),
  days: countOf('d', numberBetween(1, 3650, 'the retention in days'))
    .default(14)
    .meta({ title: 'number | string', description: 'Retention: how many days back the cluster can be restored' }),
  waiting: numberBetween(64, 3072, 'the limit of the WAL queue in MiB').optional().meta({
    description:
      'Limit of the WAL queue while the backup store is unavailable, in MiB. Beyond it WAL is dropped, which leaves a gap in the archive until the next backup',
    propDefault: 'the queue is kept while the disks have room',
  }),
  s3: s3Store.optional().meta({ propDefault: 'a Docker volume on this machine' }),
  recipients: recipientList.optional().meta({
    title: 'readonly string[]',
    description:
      "Public age keys (`age1…`). Each archive's key is sealed for them in the store, so the private key of any one restores all data",
    propDefault: 'the keys are only on the servers and in backups.json',
  }),
});

export const backupSettings = optional(settings.meta({ title: 'PgraftBackup' }));

export type BackupSettings = Readonly<z.output<typeof settings>>;
export type S3Store = Readonly<z.output<typeof s3Store>>;

/** What `backup: true` means. */
export const defaultBackupSettings: BackupSettings = settings.parse({});

type Addressed = Pick<S3Store, 'endpoint' | 'uriStyle'>;

/** Amazon expects the bucket in the host name; other providers rarely have a certificate for such names. */
export function uriStyleOf(s3: Addressed): NonNullable<S3Store['uriStyle']> {
  return s3.uriStyle ?? (/\.amazonaws\.com(:|$)/.test(s3.endpoint) ? 'host' : 'path');
}

/**
 * `s3` with that style, which it names only if that is not the endpoint's default. So equal ways to a bucket compare as
 * equal.
 */
export function withUriStyle<S extends Addressed>(s3: S, style = uriStyleOf(s3)): S {
  const plain = { ...s3 };
  Reflect.deleteProperty(plain, 'uriStyle');
  return style === uriStyleOf(plain) ? plain : { ...plain, uriStyle: style };
}

/** The schedule in words. */
export function scheduleText({ schedule }: Pick<BackupSettings, 'schedule'>): string {
  return schedule === 'never' ? 'made by hand only' : `made at ${schedule.replaceAll(',', ', ')} UTC`;
}

/** The PostgreSQL settings that configure a user's own WAL archiving. */
const ownArchiving = ['archive_mode', 'archive_command', 'archive_library'];

/** The names in `postgresSettings` that conflict with backups. */
export function archivingSettings(postgresSettings: Readonly<Record<string, string>>): string[] {
  return ownArchiving.filter((name) => postgresSettings[name] !== undefined);
}
