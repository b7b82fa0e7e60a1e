/** The versions of the cluster and of this program, as npm run status reports them. */
import { compareVersions, highestVersion, programVersion } from '../../base/version.mjs';
import { parseVersionFile } from '../access/server-versions.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, type ClusterView } from '../access/view.js';
import type { VersionView } from '../access/view-details.js';
import { versionFile } from '../access/image/paths.js';

// not pgraft_get_cluster_version(), which a cluster lacks until its extension is updated
const recorded = 'select pg_read_file($1, true) as recorded';

export async function readVersionView(
  sql: Sql | undefined,
  view: ClusterView,
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<VersionView> {
  const servers = await readEach(
    sql === undefined ? [] : answeringServers(view),
    async ({ id, endpoint }) => {
      const text = (await sql?.query(endpoint, recorded, { values: [versionFile], deadline }))?.[0]?.['recorded'];
      return { id, version: (typeof text === 'string' ? parseVersionFile(text) : undefined) ?? null };
    },
    onUnknown,
  );
  const cluster = highestVersion(servers.flatMap(({ version }) => version ?? [])) ?? null;
  return { program: programVersion(), cluster, servers };
}

export function versionLines({ version, nodes }: ClusterView): string[] {
  if (version === undefined) return [];
  const { program, cluster, servers } = version;
  if (cluster === program) return [`Version: ${cluster}`];
  const none = servers.length === nodes.length ? 'none recorded, as before 0.2.0' : 'not known';
  return [`Version: ${cluster ?? none} (this program is ${program})`];
}

export function versionRemarks({ prefix, version }: ClusterView): string[] {
  const { program = '', cluster = null } = version ?? {};
  return cluster !== null && compareVersions(cluster, program) > 0 ? [newerSentence(prefix, cluster, program)] : [];
}

export function newerSentence(prefix: string, cluster: string, program: string): string {
  return `cluster ${prefix} has version ${cluster}, which is newer than this program (${program}); get pgraft-cluster ${cluster} or newer to change it`;
}
