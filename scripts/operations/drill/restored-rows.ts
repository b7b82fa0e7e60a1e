/** Restores the cluster from its backup store into a temporary volume, and looks for the drill's rows there. */
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Live } from '../../access/open.js';
import { readRows } from '../../access/programs.js';
import type { ClusterView } from '../../access/view.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { expectRoom, sizeOfRestore } from '../backups/database/room.js';
import {
  createTemporaryVolume,
  removeTemporaryServer,
  removeTemporaryServers,
  withTemporaryServer,
} from '../backups/database/temporary-server.js';
import { archiveNow, makeBackup, readBackupsOf } from '../backups/make-backup.js';
import { expectFound } from '../backups/rehearse.js';
import { rehearsalFix, restoreData } from '../backups/restore-data.js';
import { chooseArchive } from '../backups/restore.js';
import { openStores } from '../backups/store-files.js';
import { missingQuery, type Lack } from './missing-rows.js';
import { expectPrimary } from './readiness.js';
import { superuserOf } from './scratch.js';

interface Tools {
  readonly report: Report;
  readonly end: AbortSignal;
}

/** A backup from before the faults makes the restore replay the WAL of all of them. */
export async function ensureBackup(live: Live, view: ClusterView, tools: Tools): Promise<void> {
  const { made } = await readBackupsOf(live, expectPrimary(view).container);
  if (made.length === 0) await makeBackup(live, { full: false, ...tools });
}

/** The restore fills a volume beside the first server, whose disk must not run full. @throws UserError */
export async function expectRoomForRestore(live: Live, view: ClusterView): Promise<void> {
  const { docker } = live;
  const backupSize = view.backups?.made.at(-1)?.size ?? 0;
  const temporary = await sizeOfRestore(superuserOf(live).sql, expectPrimary(view).endpoint, backupSize);
  const beside = view.nodes
    .map(({ container }) => container)
    .filter((one) => docker.engineOf(one) === docker.engines[0]);
  await expectRoom(docker, beside, { database: 0, wal: 0, temporary });
}

/** @throws UserError when the restore fails */
export async function findMissingInRestore(
  live: Live,
  settings: Pick<ClusterSettings, 'prefix' | 'backup'>,
  { database, ids, report, end }: Tools & { readonly database: string; readonly ids: readonly number[] },
): Promise<Lack> {
  const { prefix, docker } = live;
  const [engine] = docker.engines;
  const { containers } = await docker.objects(prefix);
  // The image of the server on that machine is there already, so nothing has to be built.
  const beside = containers.find(({ container }) => docker.engineOf(container) === engine);
  if (beside?.image === undefined)
    throw new UserError(
      `the drill needs the image of a server on ${engine.name} to restore the backup there, and has found no such server; deploy the cluster, then run the drill again`,
    );
  const server = { image: beside.image, environment: [...(beside.environment ?? [])] };
  const archive = await chooseArchive(live, settings);
  const archived = await archiveNow(live, report);
  const volume = await createTemporaryVolume(engine, prefix);
  const restore = async () => {
    const moment = { kind: 'latest' } as const;
    await restoreData({ archive, prefix, moment, server, volume, archived, shortfallFix: rehearsalFix, report, end });
    return withTemporaryServer(engine, { volume, server, end }, async (session) =>
      readRows<{ id: number }>({ ...session, database }, missingQuery(ids)),
    );
  };
  const rows = await restore().finally(async () =>
    removeTemporaryServer(engine, volume).catch((error: unknown) => {
      report.note(`warning: the volume ${volume} may be left (${messageOf(error)}); the next drill removes it`);
    }),
  );
  const newest = (await readBackupsOf(live, beside.container)).made.at(-1)?.name ?? '';
  await expectFound(archive, newest, openStores(prefix, { server: async () => Promise.resolve(server), end }));
  return { where: 'the restored data', ids: rows.map(({ id }) => id) };
}

/** Only the holder of the cluster's lock may call it. @returns how many volumes there were */
export async function removeRestores({ docker, prefix }: Live): Promise<number> {
  const counts = await Promise.all(docker.engines.map(async (engine) => removeTemporaryServers(engine, prefix)));
  return counts.reduce((sum, count) => sum + count, 0);
}
