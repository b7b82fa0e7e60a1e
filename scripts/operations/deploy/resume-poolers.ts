/** Configures poolers while a deploy is under way, so that their clients need not wait for its end. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hostForCompanions, type ClusterObjects } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import type { Report } from '../../lib/report.js';
import { withStepLock } from '../../lib/step-lock.js';
import { readPoolerState } from '../../status/sidecars.js';
import { passiveSite } from '../sites/rules.js';
import { configurePoolers } from '../clients/companions.js';

/** Seconds; an image may be built meanwhile. */
const patience = 3_600;
/** Milliseconds. */
const deadline = 10_000;

/** Of two hooks that each give the poolers' role a password, one would lock out the other's poolers. */
export async function withPoolersLocked<T>(prefix: string, work: () => Promise<T>): Promise<T> {
  return withStepLock(prefix, 'poolers', work, patience);
}

/** Their role gets its password by SQL. */
async function hasPrimary(cluster: HookCluster, { secrets, docker }: Live): Promise<boolean> {
  return secrets?.formed === true && (await passiveSite(cluster, docker)) === undefined;
}

/** Does nothing before the cluster has formed. @throws as configurePoolers */
export async function resumePoolers(cluster: HookCluster, live: Live, report: Report): Promise<void> {
  if (!(await hasPrimary(cluster, live))) return;
  await configurePoolers(cluster, live, report, { further: deployedHosts(await live.docker.objects(cluster.prefix)) });
}

/** The same for one machine. Its poolers get the password that the others have, which are not touched. */
export async function resumePoolersOn(
  machine: number,
  cluster: HookCluster,
  live: Live,
  report: Report,
): Promise<void> {
  if (!(await hasPrimary(cluster, live))) return;
  const objects = await live.docker.objects(cluster.prefix);
  const others = (objects.poolers ?? []).filter((one) => one.machine !== machine && one.status === 'running');
  const states = await Promise.all(
    others.map(async ({ container }) => readPoolerState(live.docker, container, deadline)),
  );
  const password = states.find((state) => state.password !== '')?.password;
  const poolers = cluster.poolers?.filter((one) => one.machine === machine);
  await configurePoolers({ ...cluster, poolers }, live, report, { further: deployedHosts(objects), password });
}

/** A server that this deploy removes may still be the primary. */
function deployedHosts({ containers }: ClusterObjects): string[] {
  return containers.map(hostForCompanions);
}
