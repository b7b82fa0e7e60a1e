/** The rules for a cluster that begins with the data of an archive: a standby cluster, or a restored one. Read-only. */
import { packagesOf } from '../../../cluster/package-names.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { siteIfKnown } from '../../access/site.js';
import { isRefusal } from '../../lib/errors.js';
import type { PlannedRestore } from '../../plan/situation.js';
import { replacedFiles } from '../../state/archive-packages.js';
import { EmptyMembersError } from '../backups/find-data.js';
import { isRestoreDue, requestedRestore } from '../backups/pending-restore.js';
import { pendingSource } from '../sites/rules.js';
import type { PendingDeploy } from './pending-deploy.js';
import type { RuleFindings } from './walk-rules.js';

export async function checkSource({ cluster, seen, docker }: PendingDeploy): Promise<RuleFindings> {
  return pendingSource(cluster, siteIfKnown(seen), docker).then(() => ({}), asRefusal);
}

/** It reads the volumes again, because the deploy forgets the lost cluster by its answer. */
export async function checkRestore({ cluster, docker, isBuilt }: PendingDeploy): Promise<RuleFindings> {
  const request = requestedRestore(cluster);
  if (request === undefined) return {};
  try {
    if (!(await isRestoreDue(cluster, docker))) return { restore: { acts: false } };
  } catch (error) {
    if (!(error instanceof EmptyMembersError)) throw error;
    return { refusals: [error.message] };
  }
  const restore = restoreOf(request);
  if (!isBuilt)
    return { restore, unchecked: ['Whether the backup store has that backup: the image is not built yet.'] };
  // imported lazily: it brings the libraries that read times
  const { findSource, sourceText, staleWarning } = await import('../backups/restore-source.js');
  try {
    const source = await findSource(cluster, request, docker);
    return {
      restore: { acts: true, request, source: sourceText(source), warning: staleWarning(cluster, source) },
      remarks: replacedFiles(source.archive, packagesOf(cluster.server)),
    };
  } catch (error) {
    return { restore, ...asRefusal(error) };
  }
}

/** Before the store is read. */
export function restoreOf(request: RestoreRequest): PlannedRestore {
  return { acts: true, request, source: `its backups, up to ${request.to}` };
}

function asRefusal(error: unknown): RuleFindings {
  if (!isRefusal(error) || error instanceof UnreachableError) throw error;
  return { refusals: [error.message] };
}
