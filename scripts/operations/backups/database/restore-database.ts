/** Puts one database, as it was at some time, beside the live one. The caller holds the cluster's lock. */
import { commandName } from '../../../../base/commands.mjs';
import { shownName } from '../../../../cluster/catalog.js';
import type { ClusterSettings } from '../../../../cluster/settings/schema.js';
import type { Live } from '../../../access/open.js';
import { readExistingCluster } from '../../../access/read.js';
import { primaryOf } from '../../../access/view.js';
import { noCancellation, orInterrupted } from '../../../lib/cancellation.js';
import { messageOf, isRefusal, UserError } from '../../../lib/errors.js';
import type { Report } from '../../../lib/report.js';
import { found, notYet, waitUntil } from '../../../lib/wait.js';
import { settingsToRead } from '../../../state/archive-packages.js';
import { readBackupsOf } from '../make-backup.js';
import { restoreData, restoredText } from '../restore-data.js';
import { buildServer, prepareArchive, type RestoreOptions } from '../restore.js';
import { findGivenOwner, findOwner, readDestination, type Names } from './destination.js';
import { dumpDatabase, findFormerDatabase, type Dump } from './dump.js';
import { dropUnfinishedCopies, loadCopy } from './load.js';
import type { Session } from '../../../access/programs.js';
import { expectRoom } from './room.js';
import {
  createTemporaryVolume,
  removeTemporaryServers,
  withTemporaryServer,
  type TemporaryServer,
} from './temporary-server.js';

export interface RestoredDatabase {
  readonly owner: string;
  /** Partitions and chunks count as tables. Those of extensions do not. */
  readonly tables: number;
  readonly rows: number;
}

/** @throws UserError; InterruptedError. Nothing is left behind then, unless a warning says so */
export async function restoreDatabase(
  live: Live,
  settings: ClusterSettings,
  { database, into, owner: given, moment, from, allowPartial, report, end }: Names & Omit<RestoreOptions, 'as'>,
): Promise<RestoredDatabase> {
  const { prefix, docker } = live;
  const [engine] = docker.engines;
  const { primary, servers } = await findServers(live, end);
  const destination = await readDestination(primary, into);
  const { databases, wal } = destination;
  const current = databases.find(({ name }) => name === database);
  const knownOwner =
    given === undefined
      ? current && (await findOwner(primary, database, current.owner))
      : await findGivenOwner(primary, destination, given);
  if (current === undefined) report.note(`there is no database ${shownName(database)} now; the backup may have it`);
  const { archive, archived } = await prepareArchive(live, settings, { moment, from, allowPartial, report, end });

  if ((await removeLeftovers(live, end)) > 0) report.note('removed what an interrupted restore had left');
  // the cluster may have been larger then
  const backups = archived === undefined ? [] : (await readBackupsOf(live, primary.container)).made;
  const backup = backups.findLast(({ stop }) => moment.kind !== 'time' || stop <= moment.at);
  const all = databases.reduce((sum, { bytes }) => sum + bytes, 0);
  const expected = current?.bytes ?? 0;
  await expectRoom(docker, servers, {
    database: expected,
    wal,
    temporary: Math.max(all, backup?.size ?? 0) + expected,
  });
  const server = await buildServer(settingsToRead(archive, settings, report), report);

  const copy = async (source: TemporaryServer) => {
    const former = await findFormerDatabase(source, database);
    const owner = knownOwner ?? (await findOwner(primary, database, former.owner));
    await expectRoom(docker, servers, { database: former.bytes, wal, temporary: former.bytes });
    const dump = await report.step(`${shownName(database)} is dumped`, async () =>
      explained(dumpDatabase(source, former, destination, given)),
    );
    const warnings = await report.step(`${shownName(into)} is loaded and has every row`, async () =>
      explained(loadCopy({ dump, source, primary: (await findServers(live, end)).primary, owner, into })),
    );
    for (const warning of [...warningsOf(dump, owner.name), ...warnings]) report.note(`warning: ${warning}`);
    const tables = dump.counts.filter(({ name, isOfExtension }) => !isOfExtension && name.includes('.'));
    return { owner: owner.name, tables: tables.length, rows: tables.reduce((sum, { rows }) => sum + rows, 0) };
  };
  const restore = async () => {
    const volume = await createTemporaryVolume(engine, prefix);
    const data = await restoreData({ archive, prefix, moment, server, volume, archived, allowPartial, report, end });
    // the running cluster keeps its slots
    report.note(restoredText({ ...data, slots: undefined }));
    return withTemporaryServer(engine, { volume, server, end }, copy);
  };
  return orInterrupted(end, restore()).finally(async () => cleanUp(live, report));
}

/** The primary as the superuser, and the containers of all servers that would get the copy. */
async function findServers(live: Live, end: AbortSignal): Promise<{ primary: Session; servers: string[] }> {
  const { docker, clock } = live;
  const probe = async () => {
    const view = await readExistingCluster(live, { askEntryPoint: false });
    const container = primaryOf(view)?.container;
    if (container === undefined) return notYet('no server accepts writes');
    const servers = view.nodes
      .map((node) => node.container)
      .filter((name) => docker.engineOf(name).machine?.state !== 'lost');
    return found({ primary: { engine: docker.engineOf(container), container, end }, servers });
  };
  return waitUntil('the primary', probe, { deadline: 30_000, fix: `${commandName('status')} tells why`, clock });
}

/** @returns how many things there were */
async function removeLeftovers(live: Live, end: AbortSignal): Promise<number> {
  const removals = await Promise.allSettled([
    ...live.docker.engines.map(async (engine) => removeTemporaryServers(engine, live.prefix)),
    findServers(live, end).then(async ({ primary }) => dropUnfinishedCopies(primary)),
  ]);
  return removals.reduce((sum, removal) => {
    if (removal.status === 'rejected') throw removal.reason;
    return sum + removal.value;
  }, 0);
}

/** The result of the restore is the one to report, so a failure here is only a warning. */
async function cleanUp(live: Live, report: Report): Promise<void> {
  await removeLeftovers(live, noCancellation.end).catch((error: unknown) => {
    report.note(
      `warning: a volume ${live.prefix}-restoring-… or a database pgraft_restoring_… may be left (${messageOf(error)}); the next ${commandName('restore', '--database')} removes it`,
    );
  });
}

async function explained<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `${error.message}\nNo copy was made. If the cause is in the data, ${commandName('restore', '--as')} restores the whole cluster without a dump.`,
    );
  }
}

function warningsOf({ contents, plan }: Dump, owner: string): string[] {
  const leftOut = [...contents.ofCron, ...plan.leftOut];
  const others = contents.owners.filter((role) => role !== owner).map(shownName);
  return [
    ...(leftOut.length > 0 ? [`the copy does not have: ${leftOut.join('; ')}`] : []),
    ...(others.length > 0 ? [`what belonged to ${others.join(', ')} belongs to ${shownName(owner)} in the copy`] : []),
    ...(contents.unlogged.length > 0
      ? [`no backup has the rows of unlogged tables: ${contents.unlogged.join(', ')}`]
      : []),
  ];
}
