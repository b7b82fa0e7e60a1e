/** Which version of PostgreSQL the data in each volume has, and how far an upgrade has come there (images/server/node/upgrades/upgrade.sh). */
import { withoutLost } from '../../cluster/hosts.js';
import { versionOfImage } from '../../cluster/image-tag.js';
import { newestVersion, oldestVersion } from '../../cluster/postgres-version.js';
import { volumeName } from '../../cluster/topology.js';
import { UserError } from '../lib/errors.js';
import type { ClusterObjects, Docker } from './docker.js';
import { observe, type Observation, type ObservedServer } from './observation.js';
import { serverVolumes, type ServerVolume } from './server-volumes.js';

export interface DataVersion extends Pick<ServerVolume, 'id' | 'volume'> {
  /** Undefined if it has no data, or cannot be read. */
  readonly version: number | undefined;
  /** The ids of an upgrade that is not decided here, the primary's first. @default - there is none */
  readonly marked?: readonly number[];
  /** It waits for a deploy to decide that upgrade. @default false */
  readonly isReady?: boolean;
  /** Why it cannot be read. @default - it can */
  readonly problem?: string;
}

export function hasNewerImage({ containers }: Pick<ClusterObjects, 'containers'>): boolean {
  return containers.some(({ image = '' }) => versionOfImage(image) !== oldestVersion);
}

/** Every volume, also of stopped servers and of machines that do not answer. One that is marked lost has none. Pure. */
export function dataVersionsIn({ prefix, objects, servers }: Observation<'dataVersion'>): DataVersion[] {
  const silent = withoutLost(objects.machines).flatMap(({ id, problem }) =>
    problem === undefined ? [] : [{ id, volume: volumeName(prefix, id), version: undefined, problem }],
  );
  return [...servers.map(dataVersionOf), ...silent];
}

function dataVersionOf({
  id,
  volume,
  fromVolume: { dataVersion: outcome },
}: ObservedServer<'dataVersion'>): DataVersion {
  if (!outcome.ok) return { id, volume, version: undefined, problem: outcome.problem };
  const lines = outcome.stdout.split('\n');
  if (lines.includes('new')) return { id, volume, version: newestVersion };
  const marked = /^marked (.*)/m.exec(outcome.stdout)?.[1]?.split(' ').map(Number);
  const version = lines.includes('old') ? oldestVersion : undefined;
  return { id, volume, version, ...(marked && { marked, isReady: lines.includes('ready') }) };
}

/** The newest among `servers`; undefined if none is known to have data. Pure. */
export function newestOf(servers: readonly DataVersion[]): number | undefined {
  const versions = servers.flatMap(({ version }) => version ?? []);
  return versions.length === 0 ? undefined : Math.max(...versions);
}

/** The version of a cluster's data; undefined if it has none. @throws UserError if no volume tells */
export async function readDataVersion(prefix: string, docker: Docker): Promise<number | undefined> {
  const servers = dataVersionsIn(await observe(prefix, docker, { parts: ['dataVersion'] }));
  const [version, unread] = [newestOf(servers), servers.find(({ problem }) => problem !== undefined)];
  if (version !== undefined || unread === undefined) return version;
  throw new UserError(
    `the version of the data cannot be read (${unread.volume}: ${unread.problem ?? ''}); run this again`,
  );
}

/** runningVersion(), or undefined if `seen` does not tell. Pure. */
export function runningVersionIn(seen: Observation<'dataVersion'>, image: string): number | undefined {
  const newest = versionOfImage(image);
  return newest === oldestVersion ? newest : newestOf(dataVersionsIn(seen));
}

/** The version that the servers run once they all have `image`. */
export async function runningVersion(prefix: string, image: string, docker: Docker): Promise<number> {
  const newest = versionOfImage(image);
  return newest === oldestVersion ? newest : ((await readDataVersion(prefix, docker)) ?? newest);
}

/** False if all data is of the oldest version, and no upgrade was begun. It asks nothing. */
export function mayBeUpgraded(prefix: string, objects: ClusterObjects): boolean {
  return hasNewerImage(objects) || serverVolumes(prefix, objects).some(({ container }) => container === undefined);
}
