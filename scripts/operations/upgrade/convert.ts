/** The pause of an upgrade: from the old version's last commit to the new version's first (safety.md R42). */
import { commandName } from '../../../base/commands.mjs';
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { defaultMaxUpgradePause, newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { peerEndpoint } from '../../../cluster/topology.js';
import { readDataVersion } from '../../access/data-versions.js';
import { answeringObjects } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { answeringServers, primaryOf } from '../../access/view.js';
import { queryOf } from '../../catalog/session.js';
import { within } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { generateRaftKey, randomPassword } from '../../state/secrets.js';
import { withClientsHeld } from '../clients/hold-clients.js';
import { awaitWrites } from '../leader/await-writes.js';
import { initialClusterOf } from '../shared/node-commands.js';
import { maxPauseOf } from './pause.js';
import { UpgradeSession } from '../../access/image/upgrade-session.js';
import { settleUpgrade } from './settle.js';
import { findReaders, releaseReaders, type Readers } from './slots.js';

type Cluster = Pick<HookCluster, 'prefix' | 'nodes' | 'maxUpgradePause'>;

interface Sessions {
  readonly primary: UpgradeSession;
  readonly standbys: readonly UpgradeSession[];
}

/** Milliseconds. */
const deadlines = { prepare: 600_000, checkpoint: 600_000, writable: 60_000 };
/** The pause is given up at this multiple of the longest that may be expected. */
const overrun = 2;
const wayOn = `fix that and deploy again, or set postgresVersion back to ${oldestVersion}`;

/**
 * The server with the lowest id must be the primary, because a new Raft group promotes that one.
 *
 * @throws UserError that tells which version the cluster has now
 */
export async function convertCluster(cluster: Cluster, live: Live, report: Report): Promise<void> {
  const { docker } = live;
  const objects = await docker.objects(cluster.prefix);
  const view = await readExistingCluster(live, { objects });
  const [first, ...others] = cluster.nodes;
  const primary = primaryOf(view);
  if (first === undefined || primary?.id !== first.id || primary.endpoint === undefined || !primary.postgres.accepting)
    throw new UserError('the primary has changed, so the upgrade has not begun; deploy again');
  const { endpoint, postgres } = primary;
  const open = ({ container }: typeof first) => new UpgradeSession(container, docker);
  const sessions = { primary: open(first), standbys: others.map(open) };
  const all = [sessions.primary, ...sessions.standbys];
  const closeAll = () => {
    for (const session of all) session.close();
  };
  const query = queryOf(live, endpoint);
  const convert = async (readers: Readers) => {
    const ids = [first, ...others].map(({ id }) => id);
    await Promise.all(all.map(async (session) => session.take('mark', ...ids)));
    await releaseReaders(readers, { query, clock: live.clock }, async () => sessions.primary.take('quiet'));
    await stopLevel(sessions, peerEndpoint(first), postgres.timeline);
    await commitConverted(sessions);
  };
  const pause = async () => {
    const readers = await findReaders(query);
    const limit = overrun * 1000 * Math.max(maxPauseOf(cluster), defaultMaxUpgradePause);
    await within(limit, 'the conversion', convert(readers)).catch(async (error: unknown) => {
      closeAll();
      await recover(messageOf(error), live, report);
    });
    const fix = `the data has PostgreSQL ${newestVersion}; ${commandName('status')} tells what is missing, then deploy again`;
    const wait = { deadline: deadlines.writable, every: 50, longestPause: 100, fix };
    await awaitWrites(`PostgreSQL ${newestVersion}`, [endpoint], live, wait);
  };
  try {
    await report.step(`the servers are prepared for PostgreSQL ${newestVersion}`, async () => {
      try {
        await within(deadlines.prepare, 'the preparation', prepare(sessions, cluster));
        // what is written now need not be written in the pause; the standbys' restartpoints follow the primary's checkpoint
        for (const server of answeringServers(view))
          await queryOf(live, server.endpoint)('checkpoint', { deadline: deadlines.checkpoint });
      } catch (error) {
        throw new UserError(`the upgrade has not begun: ${messageOf(error)}; ${wayOn}`);
      }
    });
    await withClientsHeld(live, { primary, objects, report, withReads: true }, async () =>
      report.step(`clients wait until PostgreSQL ${newestVersion} accepts writes`, pause),
    );
  } finally {
    closeAll();
  }
}

async function prepare({ primary, standbys }: Sessions, { nodes }: Cluster): Promise<void> {
  const group = [generateRaftKey(), randomPassword(), initialClusterOf(nodes)];
  await Promise.all([
    primary.take('prepare', 'primary', ...group),
    ...standbys.map(async (standby) => standby.take('prepare', 'standby', ...group)),
  ]);
}

/** Stops all servers at one checkpoint, so that their files of each relation hold the same rows. */
async function stopLevel({ primary, standbys }: Sessions, { host, port }: Endpoint, timeline: number): Promise<void> {
  await Promise.all(standbys.map(async (standby) => standby.take('stop')));
  await primary.take('stop');
  await Promise.all([
    primary.take('lead'),
    ...standbys.map(async (standby) => standby.take('follow', host, port, timeline)),
  ]);
  const last = await primary.take('level', standbys.length);
  const [, , lsn = ''] = last.split(' ');
  await Promise.all(
    standbys.map(async (standby) => {
      expectSameCheckpoint(standby.container, await standby.take('catch_up', lsn), last);
    }),
  );
}

/** Each as `<system identifier> <timeline> <LSN> <state>`. Pure. @throws UserError */
export function expectSameCheckpoint(container: string, own: string, ofPrimary: string): void {
  if (ofPrimary.endsWith(' shut down') && own === `${ofPrimary} in recovery`) return;
  throw new UserError(`${container} has not stopped at the primary's last checkpoint (${own}, against ${ofPrimary})`);
}

async function commitConverted({ primary, standbys }: Sessions): Promise<void> {
  await primary.take('archive');
  await primary.take('convert');
  await primary.sendCatalog(standbys);
  // a standby that is ready cannot return by itself, so none becomes so if another is gone already
  await Promise.all(standbys.map(async (standby) => standby.take('answer')));
  await Promise.all([primary.take('sync'), ...standbys.map(async (standby) => standby.take('link'))]);
  await primary.take('commit');
  await Promise.all(standbys.map(async (standby) => standby.take('commit')));
}

/** Returns if the upgrade was committed before the failure. @throws UserError otherwise */
async function recover(cause: string, live: Live, report: Report): Promise<void> {
  const { prefix, docker } = live;
  const settle = async () => settleUpgrade(prefix, await answeringObjects(prefix, docker), { docker, report });
  await settle().catch((error: unknown) => {
    throw new UserError(
      `the upgrade was interrupted: ${cause}. This deploy could neither finish nor undo it: ${messageOf(error)}. The servers return to PostgreSQL ${oldestVersion} by themselves, unless the upgrade had reached its last step. ` +
        `In that case ${commandName('status')} may say that a server "is ready for PostgreSQL ${newestVersion}", and that server stays stopped until you deploy again; ` +
        `the next deploy then finishes or undoes the upgrade`,
    );
  });
  if ((await readDataVersion(prefix, docker)) !== newestVersion)
    throw new UserError(
      `the upgrade is undone, and the cluster keeps PostgreSQL ${oldestVersion} with all its data: ${cause}; ${wayOn}`,
    );
  report.note(`warning: the upgrade was committed before this failure: ${cause}`);
}
