/** An upgrade is the only change of its deploy, so that the way back is one line too. Pure. */
import { declarationHash } from '../../../cluster/declaration.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isActive } from '../../../cluster/hosts.js';
import { patchSettingsOf } from '../../../cluster/image-tag.js';
import { isFingerprint, nameForVersion, nameOfPackage, neededBy, packagesOf } from '../../../cluster/package-names.js';
import { oldestVersion, packageFor } from '../../../cluster/postgres-version.js';
import { reportReplicasAmong } from '../../../cluster/report-replicas.js';
import type { AppliedDeclaration } from '../../access/declaration-record.js';

/** @param version of this program @returns what the declaration alone is refused for */
export function declarationRefusals(
  cluster: HookCluster,
  applied: AppliedDeclaration | undefined,
  version: string,
): string[] {
  const first = `deploy that with postgresVersion ${oldestVersion} first`;
  const refusals: string[] = [];
  if (applied?.version !== version)
    refusals.push(`pgraft-cluster ${version} has not deployed this cluster yet; ${first}`);
  else if (cluster.machines?.every(isActive) === false) refusals.push(`a machine is leaving or lost; ${first}`);
  else if ((cluster.dropDatabases ?? []).length > 0 || besidesVersion(cluster) !== besidesVersion(applied.cluster))
    refusals.push(`it changes more than postgresVersion; ${first}`);
  // the upgraded servers form a new group, in which each of them votes
  for (const { container } of reportReplicasAmong(cluster.nodes))
    refusals.push(`${container} is a report replica; remove it in a deploy before, and add it again afterwards`);
  if (cluster.backup === undefined && cluster.upgradeWithoutBackup !== true)
    refusals.push('the cluster has no backups; set backup in a deploy before, or set upgradeWithoutBackup');
  return refusals;
}

function besidesVersion(cluster: HookCluster): string {
  // adding the successor of a file belongs to the upgrade, whether that is a file too or a package of the repository
  const packages = neededBy(oldestVersion, packagesOf(cluster.server));
  const files = packages.filter(isFingerprint);
  const isOfFile = (entry: string) => files.map(nameOfPackage).includes(nameForVersion(entry, oldestVersion));
  const names = new Set([
    ...files,
    ...packages.filter((entry) => !isOfFile(entry)).map((name) => packageFor(name, oldestVersion)),
  ]);
  const server = { ...cluster.server, image: '', buildArguments: { PACKAGES: [...names].sort().join() } };
  const { patchDate = '' } = patchSettingsOf(cluster.server);
  return declarationHash({ cluster: { ...cluster, server, definitions: {} } }) + patchDate;
}
