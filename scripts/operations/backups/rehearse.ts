/** Restores the newest backup into a temporary container, checks the data, and annotates the backup as restorable. */
import { commandName } from '../../../base/commands.mjs';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Archive } from '../../state/archives.js';
import { settingsToRead } from '../../state/archive-packages.js';
import { isAborted } from '../../lib/cancellation.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { rehearsalNote } from '../../status/backups.js';
import type { Live } from '../../access/open.js';
import { ofNode, runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import { expectSql } from '../shared/expect-sql.js';
import { expectSameVersion } from '../shared/version-change.js';
import { sizeOfRestore } from './database/room.js';
import { archiveNow, backupServer, primaryEndpoint, readBackupsOf, warnOfOpenGap } from './make-backup.js';
import { engineWithRoom } from './rehearsal-room.js';
import { restoreData, type RestoredData } from './restore-data.js';
import { buildServer, chooseArchive } from './restore.js';
import { openStores, type ReadStore } from './store-files.js';
import { isOfStore } from './unseal-archives.js';

export interface Rehearsal extends RestoredData {
  readonly backup: string;
  /** Milliseconds. */
  readonly took: number;
}

interface RehearsalOptions {
  readonly report: Report;
  readonly end: AbortSignal;
  /** The setting `packages` of the user's app, for the paths of its files. @default - that of the settings */
  readonly packages?: readonly string[];
}

const deadline = 60_000;

/** @throws UserError when no machine has room, the backup cannot be restored, or a recovery could not find it */
export async function rehearse(
  live: Live,
  settings: ClusterSettings,
  { report, end, packages }: RehearsalOptions,
): Promise<Rehearsal> {
  const { prefix } = settings;
  const container = await backupServer(live);
  const newest = (await readBackupsOf(live, container)).made.at(-1);
  if (newest === undefined)
    throw new UserError(`cluster ${prefix} has no backup yet; ${commandName('backup')} makes one`);
  const archive = await chooseArchive(live, settings);
  const needed = settingsToRead(archive, settings, report, packages);
  await expectSameVersion(needed, live.docker);
  const server = await buildServer(needed, report);
  const endpoint = await primaryEndpoint(live);
  if (endpoint === undefined)
    throw new UserError(
      `the room that the rehearsal needs is not known, because no server accepts writes; ${commandName('status')} tells why`,
    );
  const bytes = await sizeOfRestore(expectSql(live), endpoint, newest.size);
  // not recorded as a failed rehearsal, which would call the backup damaged
  const docker = await engineWithRoom(live.docker, { archive, image: server.image, bytes });
  const archived = await archiveNow(live, report);
  await warnOfOpenGap(live, report);
  const begun = performance.now();
  const restored = await restoreData({
    archive,
    prefix,
    moment: { kind: 'latest' },
    server,
    docker,
    archived,
    report,
    end,
  }).catch(async (error: unknown) => {
    if (!(await isAborted(end))) await recordRehearsal(live, newest.name, { problem: messageOf(error), report });
    throw error;
  });
  const took = Math.round(performance.now() - begun);
  const note = snippets.annotateBackup(newest.name, `${rehearsalNote}=${Date.now()}/${took}`);
  const noted = await runIn(live.docker, container, note, { deadline });
  if (!noted.ok)
    throw new UserError(
      `the backup can be restored, but this rehearsal could not be recorded in the backup store: ${noted.problem}; fix the cause, then run this again`,
    );
  await recordRehearsal(live, newest.name, { problem: '', report });
  await expectFound(archive, newest.name, openStores(prefix, { server: async () => Promise.resolve(server), end }));
  return { ...restored, backup: newest.name, took };
}

/**
 * Reads the bucket as a recovery from nothing does. A failure here does not mean that the backup is damaged, so
 * taking a new backup would not help.
 *
 * @throws UserError if the bucket refuses that, or has lost the sealed key
 */
export async function expectFound(archive: Archive, backup: string, read: ReadStore): Promise<void> {
  if (archive.s3 === undefined) return;
  const failure = (cause: string) =>
    new UserError(
      `backup ${backup} can be restored while the cluster runs, but a recovery of the lost cluster would fail: ${cause}`,
    );
  const { sealed } = await read(archive).catch((error: unknown) => {
    throw isOfStore(error) ? failure(error.message) : error;
  });
  if ((archive.sealed ?? '') !== '' && !sealed.some(({ name }) => name === archive.name))
    throw failure(
      `the store has lost the sealed key of archive ${archive.name}; if the primary does not put it back within a minute, ${commandName('status')} tells why`,
    );
}

/** A failure is recorded in the cluster, because the store may be what has failed. An empty problem ends that record. */
async function recordRehearsal(
  live: Live,
  backup: string,
  { problem: input, report }: { readonly problem: string; readonly report: Report },
): Promise<void> {
  try {
    const container = await backupServer(live);
    const { ok, cause } = await runIn(live.docker, container, ofNode('rehearsed', backup), { input, deadline });
    if (!ok) throw new UserError(`${container}: ${cause}`);
  } catch (error) {
    report.note(`warning: ${commandName('status')} will not show this result: ${messageOf(error)}`);
  }
}
