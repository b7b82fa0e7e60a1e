/** A deploy as one rule sees it, for a cluster whose machines are fit. */
import { observe } from '../../../../../scripts/access/observation.js';
import type { PendingDeploy } from '../../../../../scripts/operations/checks/pending-deploy.js';
import { merged } from '../../../../../scripts/preflight/findings.js';

export async function pendingDeploy(
  given: Pick<PendingDeploy, 'cluster' | 'docker' | 'marker'> & Partial<PendingDeploy>,
): Promise<PendingDeploy> {
  const seen = await observe(given.cluster.prefix, given.docker, { onlyRunning: true });
  const trial = async () => Promise.resolve(merged());
  const signals = async () => Promise.resolve(new Map());
  return {
    signals,
    seen,
    ofMachines: merged(),
    ends: [],
    isBuilt: true,
    isTrialDue: false,
    trial,
    deleted: [],
    ...given,
  };
}
