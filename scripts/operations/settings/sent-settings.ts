/** Reads from a running server what the Join hook last sent. A failed deploy takes that hook out of the state. */
import * as z from 'zod';
import type { BackupSettings } from '../../../cluster/settings/backup.js';
import { archiveList, archiveOf } from '../../state/archives.js';
import type { SentSettings } from '../../plan/changes.js';
import type { Docker } from '../../access/docker.js';

/** See images/server/node/paths.sh. */
const directory = '/var/lib/postgresql/cluster';
const deadline = 10_000;

/** Undefined if the server does not tell. */
export async function readSentSettings(container: string, docker: Docker): Promise<SentSettings | undefined> {
  const ask = async (...command: string[]) => docker.exec(container, command, { deadline });
  const [settings, store, plan, record] = await Promise.all([
    ask('cat', `${directory}/settings.conf`),
    ask('pgraft-node', 'secret', 'backup'),
    ask('cat', `${directory}/backup.plan`),
    ask('cat', `${directory}/records/archives.json`),
  ]);
  if (!settings.ok) return undefined;
  const reloadable = settings.stdout.trimEnd();
  if (!store.ok)
    return store.problem.includes('has no backup settings') ? { reloadable, backup: undefined } : undefined;
  const backup = plan.ok ? backupOf(`${store.stdout}\n${plan.stdout}`) : undefined;
  const recipients = recipientsIn(record.stdout, archiveOf(store.stdout)?.name);
  return backup && { reloadable, backup: { ...backup, ...(recipients !== undefined && { recipients }) } };
}

/** Those of archive `name` in the server's copy of the list of archives. The servers of a release have none. */
function recipientsIn(record: string, name: string | undefined): readonly string[] | undefined {
  try {
    const { value } = z.object({ value: archiveList }).parse(JSON.parse(record));
    return value.find((archive) => archive.name === name)?.recipients;
  } catch {
    return undefined;
  }
}

/** The reverse of backupLines(), without the secrets. */
function backupOf(lines: string): BackupSettings | undefined {
  const [schedule, days, waiting] = ['schedule', 'repo1-retention-full', 'waiting'].map(
    (name) => new RegExp(`^${name}=(.+)$`, 'm').exec(lines)?.[1],
  );
  if (schedule === undefined || days === undefined || waiting === undefined) return undefined;
  const s3 = archiveOf(lines)?.s3;
  const role = s3?.metadataService !== undefined && { metadataService: s3.metadataService };
  return {
    schedule,
    days: Number(days),
    waiting: Number(waiting),
    ...(s3 !== undefined && {
      s3: { bucket: s3.bucket, endpoint: s3.endpoint, region: s3.region, path: s3.path, ...role },
    }),
  };
}
