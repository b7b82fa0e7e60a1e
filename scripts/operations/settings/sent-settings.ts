/** Reads from a running server what the Join hook last sent. A failed deploy takes that hook out of the state. */
import * as z from 'zod';
import type { BackupSettings } from '../../../cluster/settings/backup.js';
import { archiveList, archiveOf } from '../../state/archives.js';
import type { SentSettings } from '../../plan/changes.js';
import type { Docker } from '../../access/docker.js';
import { askParts } from '../../access/observation.js';
import { orUndefined } from '../../lib/errors.js';

const deadline = 10_000;

/** Undefined if the server does not tell. */
export async function readSentSettings(container: string, docker: Docker): Promise<SentSettings | undefined> {
  const parts = ['settings', 'backupSettings', 'backupPlan', 'records'] as const;
  const {
    settings,
    backupSettings: store,
    backupPlan: plan,
    records,
  } = await askParts(docker, container, parts, { deadline });
  if (!settings.ok) return undefined;
  const reloadable = settings.stdout.trimEnd();
  if (!store.ok) return store.known && store.code === 'no-backups' ? { reloadable, backup: undefined } : undefined;
  const backup = plan.ok ? backupOf(`${store.stdout}\n${plan.stdout}`) : undefined;
  const recipients = recipientsIn(records.ok ? records.stdout : '', archiveOf(store.stdout)?.name);
  return backup && { reloadable, backup: { ...backup, ...(recipients !== undefined && { recipients }) } };
}

/** Those of archive `name` in the server's copy of the list of archives. The servers of a release have none. */
function recipientsIn(records: string, name: string | undefined): readonly string[] | undefined {
  const copy = z.object({ name: z.literal('archives'), value: archiveList });
  const archives = records.split('\n').flatMap((line) => orUndefined(() => copy.parse(JSON.parse(line)).value) ?? []);
  return archives.find((archive) => archive.name === name)?.recipients;
}

/** The reverse of backupLines(), without the secrets. */
function backupOf(lines: string): BackupSettings | undefined {
  const [schedule, days, waiting] = ['schedule', 'repo1-retention-full', 'waiting'].map(
    (name) => new RegExp(`^${name}=(.+)$`, 'm').exec(lines)?.[1],
  );
  if (schedule === undefined || days === undefined) return undefined;
  const s3 = archiveOf(lines)?.s3;
  const role = s3?.metadataService !== undefined && { metadataService: s3.metadataService };
  const style = s3?.uriStyle !== undefined && { uriStyle: s3.uriStyle };
  return {
    schedule,
    days: Number(days),
    ...(waiting !== undefined && { waiting: Number(waiting) }),
    ...(s3 !== undefined && {
      s3: { bucket: s3.bucket, endpoint: s3.endpoint, region: s3.region, path: s3.path, ...role, ...style },
    }),
  };
}
