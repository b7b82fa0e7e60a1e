/**
 * The cluster's version is the highest that any of its servers has. A deploy records its own on a majority before it
 * changes a server, and an older program changes nothing from then on.
 */
import { compareVersions, highestVersion, programVersion } from '../../../base/version.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { majority } from '../../../cluster/quorum.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { observe, type Observation } from '../../access/observation.js';
import { volumeVersionsIn, writeVolumeVersion, type VolumeVersion } from '../../access/server-versions.js';
import { changeRecord, readLocalRecord } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { newerSentence } from '../../status/version.js';
import type { Tools } from './tools.js';

/** clusterVersionIn() for a caller without an observation. */
export async function readClusterVersion(
  prefix: string,
  docker: Docker,
  objects?: ClusterObjects,
): Promise<string | undefined> {
  return clusterVersionIn(
    await observe(prefix, docker, { parts: ['version'], objects, isEnough: hasMajorityOfVersions }),
  );
}

/** For `isEnough` of observe(). Any two majorities have a server in common. */
export function hasMajorityOfVersions(seen: Observation<'version'>): boolean {
  return versionsIn(volumeVersionsIn(seen)).length >= majority(seen.servers.length);
}

/** @returns undefined if no server has one @throws UserError if that is not known */
export function clusterVersionIn(seen: Observation<'version'>): string | undefined {
  return versionOf(seen.prefix, volumeVersionsIn(seen));
}

/** refuseNewerIn() for a caller without an observation. */
export async function refuseNewerCluster(prefix: string, docker: Docker, objects?: ClusterObjects): Promise<void> {
  refuseNewer(prefix, await readClusterVersion(prefix, docker, objects));
}

/** Call before anything is changed. @throws UserError naming the version to get, or why none could be read */
export function refuseNewerIn(seen: Observation<'version'>): void {
  refuseNewer(seen.prefix, clusterVersionIn(seen));
}

/** Whether a program of version `program` refuses to change the cluster. */
export function isNewerCluster(version: string | undefined, program: string): version is string {
  return version !== undefined && compareVersions(version, program) > 0;
}

/** Whether recordVersion() has nothing to do: every declared server and cluster.json have this program's version. */
export function isVersionRecorded({ nodes }: Pick<HookCluster, 'nodes'>, seen: Observation<'version'>): boolean {
  const [found, version] = [volumeVersionsIn(seen), programVersion()];
  const staying = found.filter(({ id }) => nodes.some((node) => node.id === id));
  return (
    highestVersion(versionsIn(found)) === version &&
    staying.every((one) => one.known && one.version === version) &&
    readLocalRecord(seen.prefix).version === version
  );
}

/**
 * Records this program's version in the existing volumes of the declared servers, and in cluster.json. It can be
 * repeated, and never lowers a version, because it reads them again.
 *
 * @throws UserError if the cluster is newer, or no majority of those volumes takes it
 */
export async function recordVersion(
  { prefix, nodes, server }: Pick<HookCluster, 'prefix' | 'nodes' | 'server'>,
  { docker, report }: Tools,
): Promise<void> {
  const found = volumeVersionsIn(await observe(prefix, docker, { parts: ['version'], image: server.image }));
  refuseNewer(prefix, versionOf(prefix, found));
  const staying = found.filter(({ id }) => nodes.some((node) => node.id === id));
  if (staying.length === 0) return;
  const version = programVersion();
  const outcomes = await Promise.all(
    staying.map(async (one) => {
      if (one.known && one.version === version) return [];
      // a file that cannot be read may hold a higher version
      const problem = one.known ? await writeVolumeVersion(one, version, docker) : one.problem;
      return problem === undefined ? [] : [`volume ${one.volume}: ${problem}`];
    }),
  );
  const problems = outcomes.flat();
  const failure = `version ${version} is not recorded in ${problems.join('; ')}`;
  if (staying.length - problems.length < majority(staying.length))
    throw new UserError(`${failure}; fix that, then deploy again`);
  if (problems.length > 0) report.note(`warning: ${failure}`);
  changeRecord(prefix, { version });
}

function versionsIn(volumes: readonly VolumeVersion[]): string[] {
  return volumes.flatMap((one) => (one.known ? (one.version ?? []) : []));
}

/** Where a volume cannot be read and the others have no version, cluster.json stands in for it. */
function versionOf(prefix: string, volumes: readonly VolumeVersion[]): string | undefined {
  const version = highestVersion(versionsIn(volumes));
  const unknown = volumes.filter((one) => !one.known);
  if (version !== undefined || unknown.length === 0) return version;
  // without an image or a disk no server runs: a deploy asks again later, and destroy and restore must stay possible
  if (unknown.length === volumes.length && unknown.some(({ isUnusable }) => isUnusable !== true)) {
    const causes = unknown.map(({ volume, problem }) => `volume ${volume}: ${problem}`).join('; ');
    throw new UserError(
      `nothing was changed: the version of cluster ${prefix} cannot be read (${causes}); fix that, then run this again`,
    );
  }
  return readLocalRecord(prefix).version;
}

function refuseNewer(prefix: string, version: string | undefined): void {
  if (!isNewerCluster(version, programVersion())) return;
  throw new UserError(`nothing was changed: ${newerSentence(prefix, version, programVersion())}`);
}
