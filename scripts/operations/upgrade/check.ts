/** The rules for a deploy that declares another version of PostgreSQL than the data has, for the hooks and the review. */
import { programVersion } from '../../../base/version.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { downgradeText, newestVersion, oldestVersion } from '../../../cluster/postgres-version.js';
import { dataVersionsIn, hasNewerImage, newestOf } from '../../access/data-versions.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { withLive, type Live } from '../../access/open.js';
import type { Observation } from '../../access/observation.js';
import { recordsIn } from '../../access/server-records.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { historyAdvice, type PlannedUpgrade } from '../../plan/upgrade.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { decide, type Decision } from './decide.js';
import { findLibrariesLeftBehind } from './extensions.js';
import { findRoomRefusals, measureHistory } from './history.js';
import { describeIndex, listStaleIndexes } from './indexes.js';
import { findLibraryRefusals } from './libraries.js';
import { findUpgradeObstacles, type Primary } from './obstacles.js';
import { declarationRefusals } from './other-changes.js';
import { estimatePause, maxPauseOf, rehearsePause } from './pause.js';
import { findIndexRefusals } from './search-path.js';

export interface VersionChange {
  /** What no image and no rehearsal can change. */
  readonly refusals: readonly string[];
  /** The deploy upgrades the data. */
  readonly upgrades: boolean;
  /** What it does first with an interrupted upgrade. */
  readonly decision: Decision['kind'];
}

const same: VersionChange = { refusals: [], upgrades: false, decision: 'nothing' };

/** False if the declared image and all containers have the oldest version, so that no volume has to be read. Pure. */
export function mayChangeVersion(image: string, objects: ClusterObjects): boolean {
  return versionOfImage(image) !== oldestVersion || hasNewerImage(objects);
}

/** Data without a container, whose version no image tells, is left to the trial. Pure. */
export function versionChangeIn(cluster: HookCluster, seen: Observation<'dataVersion' | 'records'>): VersionChange {
  if (!mayChangeVersion(cluster.server.image, seen.objects)) return same;
  const declared = versionOfImage(cluster.server.image);
  const servers = dataVersionsIn(seen);
  const decision = decide(servers);
  if (decision.kind === 'stop') return { ...same, refusals: [decision.reason] };
  const present = newestOf(servers) ?? declared;
  const found = { ...same, decision: decision.kind };
  if (present > declared) return { ...found, refusals: [downgradeText(present, declared)] };
  if (present === declared) return found;
  const applied = recordsIn(seen).get(declarationRecord);
  return { ...found, upgrades: true, refusals: declarationRefusals(cluster, applied, programVersion()).map(ofUpgrade) };
}

/** For the review, which builds no image and so rehearses nothing. */
export async function previewUpgrade(
  cluster: HookCluster,
  { objects, isBuilt }: { readonly objects: ClusterObjects; readonly isBuilt: boolean },
): Promise<{ refusals: string[]; upgrade: PlannedUpgrade }> {
  return withLive(cluster, async (live) => {
    const { refusals, primary } = await findUpgradeObstacles(cluster, live);
    // once the roll has begun, the deploy repairs the servers before it applies the rules
    if (primary === undefined) return { refusals: hasNewerImage(objects) ? [] : refusals.map(ofUpgrade), upgrade: {} };
    if (isBuilt) refusals.push(...(await librariesOf(cluster, primary, live.docker)));
    const indexes = (await listStaleIndexes(primary.query)).map(describeIndex);
    const history = await measureHistory(cluster, primary.query, live);
    refusals.push(...(await findRoomRefusals(cluster, history, live)));
    const pause = (await estimatePause(primary.query)) + history.seconds;
    const upgrade = { pause, history, indexes, maxPause: maxPauseOf(cluster) };
    return { refusals: refusals.map(ofUpgrade), upgrade };
  }).catch((error: unknown) => {
    throw new UserError(`the upgrade could not be checked: ${messageOf(error)}`);
  });
}

/** Needs the image, and changes nothing. @throws UserError with every cause */
export async function expectUpgradable(cluster: HookCluster, live: Live, report: Report): Promise<void> {
  try {
    const primary = await report.step('nothing stands in the way of the upgrade', async () => {
      const { refusals, primary: found } = await findUpgradeObstacles(cluster, live);
      if (found !== undefined)
        refusals.push(
          ...(await librariesOf(cluster, found, live.docker)),
          ...(await findIndexRefusals(found.query, report)),
        );
      if (found === undefined || refusals.length > 0) throw new UserError(refusals.map(terminalLine).join('\n       '));
      return found;
    });
    const conversion = await report.step('the upgrade is rehearsed on a copy of the schema', async () =>
      rehearsePause(cluster, primary, live.docker),
    );
    const history = await measureHistory(cluster, primary.query, live);
    const [lack] = await findRoomRefusals(cluster, history, live);
    if (lack !== undefined) throw new UserError(lack);
    const pause = conversion + history.seconds;
    if (pause > maxPauseOf(cluster))
      throw new UserError(
        `its rehearsal shows that it would pause the cluster for about ${pause} s, and maxUpgradePause is ${maxPauseOf(cluster)}; raise that setting to accept the pause${historyAdvice(history)}`,
      );
    report.note(`by the rehearsal, reads and writes will pause for about ${pause} s`);
  } catch (error) {
    throw new UserError(ofUpgrade(messageOf(error)));
  }
}

async function librariesOf(cluster: HookCluster, { query }: Primary, docker: Docker): Promise<string[]> {
  return [
    ...(await findLibraryRefusals(cluster.server.image, cluster.nodes[0]?.container ?? '', docker)),
    ...(await findLibrariesLeftBehind(cluster, query, docker)),
  ];
}

export function ofUpgrade(cause: string): string {
  return `the upgrade to PostgreSQL ${newestVersion} cannot begin: ${cause}`;
}
