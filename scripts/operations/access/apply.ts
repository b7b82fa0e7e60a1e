/** Brings an access policy into force on the servers and the poolers. It can be interrupted and repeated. */
import { isDeepStrictEqual } from 'node:util';
import { withoutLost } from '../../../cluster/hosts.js';
import { accessPolicySchema, hasRules, noRules, rangesOf, type AccessPolicy } from '../../../cluster/access.js';
import { common, covers } from '../../../cluster/address-ranges.js';
import { containerName } from '../../../cluster/topology.js';
import { answering, answeringObjects, type ClusterObjects } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import { askAccess, type HeldAccess, type StoredAccess } from '../../access/server-access.js';
import { serverVolumes } from '../../access/server-volumes.js';
import { withStepLock } from '../../lib/step-lock.js';
import { readPoolerOrigin } from './pooler-origin.js';
import { expectNone, poolerText, sendToPoolers, sendToServers, serverText } from './send.js';
import type { PoolerOrigin } from './server-rules.js';

type Cluster = Pick<Live, 'prefix' | 'docker'>;

export interface AccessOptions {
  /** The containers that must take the rules. @default - those of all volumes */
  readonly servers?: readonly string[];
  /** Terraform may be replacing the poolers now. @default false */
  readonly mayBeReplaced?: boolean;
}

export interface AppliedAccess {
  readonly policy: AccessPolicy;
  /** Undefined without poolers. */
  readonly origin: PoolerOrigin | undefined;
}

/**
 * Returns when every server and pooler has what `update` makes of the present policy. Call it under the cluster's lock.
 *
 * @returns undefined if the cluster has never had a rule, and gets none
 * @throws UserError
 */
export async function changeAccess(
  cluster: Cluster,
  update: (before: AccessPolicy) => AccessPolicy | Promise<AccessPolicy>,
  { servers, mayBeReplaced = false }: AccessOptions = {},
): Promise<AppliedAccess | undefined> {
  return locked(cluster, async (objects) => {
    const { held, silent, newest } = await survey(cluster, objects, servers);
    const policy = accessPolicySchema.parse(await update(newest?.policy ?? noRules));
    if (newest === undefined && !hasRules(policy) && !held.some(({ isClosed }) => isClosed)) return undefined;
    // the clock orders two changes of which the second could not see the failed first
    const revision = Math.max((newest?.revision ?? 0) + 1, Date.now());
    const stored = newest !== undefined && isDeepStrictEqual(newest.policy, policy) ? newest : { revision, policy };
    // the network of a silent machine matters only to its own server, and must not keep the change from the others
    const docker = silent.length === 0 ? cluster.docker : answering(cluster.docker, objects);
    const origin = await originOf({ ...cluster, docker }, objects);
    // also to those that have stored it, which may have been interrupted before their reload
    await spread(cluster, stored, { objects, origin, servers: held, silent, mayBeReplaced });
    return { policy, origin };
  });
}

/**
 * Gives poolers the policy in force, and the servers the poolers' place. Call it before a pooler is configured.
 *
 * @throws UserError
 */
export async function refreshAccess(cluster: Cluster): Promise<void> {
  await locked(cluster, async (objects) => {
    const { held, silent, newest } = await survey(cluster, objects);
    if (held.length === 0) expectNone(silent);
    if (newest === undefined) return;
    const origin = await originOf(cluster, objects);
    const text = serverText(newest, origin);
    // only the declaration opens a closed server: `newest` may be that of a backup
    const servers = held.filter((one) => one.text !== text && !one.isClosed);
    // a server that is down must not keep the poolers from being repaired
    const missing = servers.length === 0 ? [] : silent;
    await spread(cluster, newest, { objects, origin, servers, silent: missing, mayBeReplaced: true });
  });
}

/** The hooks of the roles and of the poolers run at once. */
async function locked<T>({ prefix, docker }: Cluster, work: (objects: ClusterObjects) => Promise<T>): Promise<T> {
  const run = async () => work(await answeringObjects(prefix, docker));
  return withStepLock(prefix, 'access', run);
}

async function survey({ prefix, docker }: Cluster, objects: ClusterObjects, servers?: readonly string[]) {
  if (servers !== undefined) return askAccess(servers, docker);
  const all = serverVolumes(prefix, objects).map(({ id }) => containerName(prefix, id));
  const answers = await askAccess(all, docker);
  const machines = withoutLost(objects.machines);
  return { ...answers, silent: [...answers.silent, ...machines.flatMap(({ problem }) => problem ?? [])] };
}

async function originOf({ prefix, docker }: Cluster, { poolers = [] }: ClusterObjects) {
  return poolers.length === 0 ? undefined : readPoolerOrigin(prefix, docker);
}

interface Spreading extends Pick<AppliedAccess, 'origin'> {
  readonly objects: ClusterObjects;
  readonly servers: readonly HeldAccess[];
  readonly silent: readonly string[];
  readonly mayBeReplaced: boolean;
}

/** A server relies on the poolers to admit nobody outside its own default. So they narrow first, and widen last. */
async function spread({ docker }: Cluster, stored: StoredAccess, spreading: Spreading): Promise<void> {
  const { objects, origin, servers, silent, mayBeReplaced } = spreading;
  const poolers = (objects.poolers ?? []).map(({ container }) => container);
  const admit = async (ranges: readonly string[]) =>
    sendToPoolers(poolers, poolerText(stored.policy, ranges), { docker, mayBeReplaced });
  const wanted = rangesOf(stored.policy);
  const defaults = servers.map((one) => rangesOf(one.stored?.policy ?? noRules));
  const meanwhile = defaults.reduce((all, one) => common(all, one), wanted);
  // a silent server may have any default, so the poolers stay as they are
  const missed = silent.length > 0 ? silent : await admit(meanwhile);
  // a change that needs no narrower pooler, such as a withdrawn certificate, still reaches the servers that answer
  if (poolers.length > 0 && !defaults.every((ranges) => covers(wanted, ranges))) expectNone(missed);
  const names = servers.map(({ container }) => container);
  expectNone([...missed, ...(await sendToServers(names, serverText(stored, origin), docker))]);
  if (!covers(meanwhile, wanted)) expectNone(await admit(wanted));
}
