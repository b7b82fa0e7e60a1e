/** What a deploy applies to a running cluster, and all that `start` needs to repair it without Terraform. Pure. */
import type { Catalog } from './catalog.js';
import { definitionHash } from './container-definition.js';
import type { HookCluster } from './hook-input.js';
import { isActive } from './hosts.js';
import { tlsTrigger } from './tls.js';

export interface Declaration {
  /** With the machines, the companions, `protectData` and `ownStack`. */
  readonly cluster: HookCluster;
  /** @default - no role and no database is declared */
  readonly catalog?: Catalog | undefined;
}

/**
 * Without what is meant for one deploy alone: a restore or empty start, a risky shrink or upgrade, drops, machines that
 * are to go, the paths of package files, and the consent to begin without backups.
 */
export function lastingPart({ cluster, catalog }: Declaration): Declaration {
  const machines = cluster.machines?.filter(isActive);
  return {
    cluster: {
      ...cluster,
      machines,
      server: { ...cluster.server, packageFiles: undefined },
      restoreFrom: undefined,
      beginEmpty: undefined,
      declinesBackup: undefined,
      dropDatabases: undefined,
      maxUpgradePause: undefined,
      upgradeWithoutBackup: undefined,
      shrinkBelowMajority: false,
    },
    catalog: catalog && { ...catalog, drop: [] },
  };
}

/**
 * The trigger that has a deploy store a changed declaration. It leaves out what changes nothing in the cluster and may
 * differ between checkouts, so that their plans stay empty: the paths of TLS files, SSH logins, how a port was chosen.
 */
export function declarationHash(declaration: Declaration): string {
  const { cluster, catalog } = lastingPart(declaration);
  const lasting = {
    ...cluster,
    tls: cluster.tls && tlsTrigger(cluster.tls),
    machines: cluster.machines?.map(({ id, address, name = [], zone }) =>
      [id, address, name, zone ? { zone } : []].flat(),
    ),
    poolers: cluster.poolers?.map((pooler) => ({ ...pooler, sessionChoice: undefined })),
    catalog,
  };
  // a rebuilt state gets it from the stored declaration, whose keys are in the schema's order
  return definitionHash(JSON.parse(JSON.stringify(lasting), withSortedKeys) as object);
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
}
