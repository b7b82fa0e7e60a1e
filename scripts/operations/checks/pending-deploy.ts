/** A deploy that has touched no server yet, as its rules see it. Each reading is made when a rule first asks, and once. */
import { readRecord, recordPath } from '../../../cluster/cluster-record.js';
import { trialHash } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Marker } from '../../../cluster/marker.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { hasImage } from '../../access/engines.js';
import { readSiteIfKnown, type Site } from '../../access/site.js';
import { projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { isRestoreDue } from '../backups/pending-restore.js';
import type { End } from '../machines/reachability.js';
import { endsOf } from '../machines/try-ports.js';
import { findVersionChange, type VersionChange } from '../upgrade/check.js';
import { once } from '../../lib/once.js';

interface Given {
  readonly cluster: HookCluster;
  readonly docker: Docker;
  /** The prefixes of the clusters that the same deploy deletes: Guard waits for their ports. */
  readonly deleted: readonly string[];
  /** That of Terraform's state, if it has one. */
  readonly marker: () => Promise<Marker | undefined>;
  /** For the steps of a rehearsal. @default - this is a review, which rehearses nothing */
  readonly report?: Report;
}

export interface PendingDeploy extends Given {
  readonly objects: () => Promise<ClusterObjects>;
  readonly ends: () => Promise<readonly End[]>;
  readonly site: () => Promise<Site>;
  readonly versionChange: () => Promise<VersionChange>;
  /** Every active machine has the declared image. */
  readonly isBuilt: () => Promise<boolean>;
  /** No earlier deploy has tried this image with these settings, this backup store and these machines. */
  readonly isTrialDue: () => Promise<boolean>;
  readonly isRestoreDue: () => Promise<boolean>;
}

export function openPendingDeploy(given: Given): PendingDeploy {
  const { cluster, docker } = given;
  const objects = once(async () => docker.objects(cluster.prefix));
  const ends = async () => endsOf(cluster, await objects(), docker);
  const isBuilt = once(async () => hasImage(cluster.server.image, docker));
  return {
    ...given,
    marker: once(given.marker),
    objects,
    ends,
    site: once(async () => readSiteIfKnown(cluster.prefix, docker)),
    versionChange: once(async () => findVersionChange(cluster, await objects(), docker)),
    isBuilt,
    isTrialDue: once(
      async () => (await ends()).some(({ isNew }) => isNew) || !hasPassedTrial(cluster) || !(await isBuilt()),
    ),
    isRestoreDue: once(async () => isRestoreDue(cluster, docker)),
  };
}

function hasPassedTrial(cluster: HookCluster): boolean {
  const { tried } = readRecord(recordPath(projectDirectory, cluster.prefix));
  return tried?.settings === trialHash(cluster) && tried.problem === undefined;
}
