/** Which version of PostgreSQL the data in each volume has, and how far an upgrade has come there (images/server/node/upgrade.sh). */
import { versionOfImage } from '../../cluster/image-tag.js';
import { newestVersion, oldestVersion } from '../../cluster/postgres-version.js';
import { answeringObjects, type ClusterObjects, type Docker } from './docker.js';
import { volumeDirectory } from './server-facts.js';
import { inVolume, noImage, serverVolumes, type ServerVolume } from './server-volumes.js';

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

// The commit is asked for last, so that one which comes meanwhile is seen.
const script = `cd ${volumeDirectory} || exit
! test -e ${oldestVersion}/main/PG_VERSION || echo old
sed 's/^/marked /' ${newestVersion}/upgrade/marked 2>/dev/null
! test -e ${newestVersion}/upgrade/ready || echo ready
! test -e ${newestVersion}/main || echo new`;

/** Without a newer image, all data is of the oldest version, and nothing need be asked. */
export function hasNewerImage({ containers }: Pick<ClusterObjects, 'containers'>): boolean {
  return containers.some(({ image = '' }) => versionOfImage(image) !== oldestVersion);
}

/** Also reads stopped servers. @throws UnreachableError */
export async function readDataVersions(volumes: readonly ServerVolume[], docker: Docker): Promise<DataVersion[]> {
  return Promise.all(
    volumes.map(async (server) => {
      const { id, volume } = server;
      const outcome = await inVolume(server, ['-c', script], 'ro', docker);
      if (outcome?.ok !== true) return { id, volume, version: undefined, problem: outcome?.problem ?? noImage };
      const lines = outcome.stdout.split('\n');
      if (lines.includes('new')) return { id, volume, version: newestVersion };
      const marked = /^marked (.*)/m.exec(outcome.stdout)?.[1]?.split(' ').map(Number);
      const version = lines.includes('old') ? oldestVersion : undefined;
      return { id, volume, version, ...(marked && { marked, isReady: lines.includes('ready') }) };
    }),
  );
}

/** The newest among `servers`; undefined if none has data. Pure. */
export function newestOf(servers: readonly DataVersion[]): number | undefined {
  const versions = servers.flatMap(({ version }) => version ?? []);
  return versions.length === 0 ? undefined : Math.max(...versions);
}

/** The version of a cluster's data; undefined if no volume tells. */
export async function readDataVersion(prefix: string, docker: Docker): Promise<number | undefined> {
  return newestOf(await readDataVersions(serverVolumes(prefix, await answeringObjects(prefix, docker)), docker));
}

/** The version that the servers run once they all have `image`. */
export async function runningVersion(prefix: string, image: string, docker: Docker): Promise<number> {
  const newest = versionOfImage(image);
  return newest === oldestVersion ? newest : ((await readDataVersion(prefix, docker)) ?? newest);
}
