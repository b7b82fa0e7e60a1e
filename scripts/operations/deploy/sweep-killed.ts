/**
 * Removes containers that a killed deploy of a running cluster created but did not record in Terraform's state. The
 * next deploy would fail on their names. Their volumes and all foreign containers stay.
 */
import { statePath } from '../../../cluster/state-path.js';
import { isFirstDeployUnfinished, openDeployRecord, type DeployRecord } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { findUnmanaged, listObjects, type NamedObject } from '../../preflight/guards.js';
import { projectDirectory } from '../../lib/paths.js';
import { deployedIds, expectOwnStates } from '../../state/terraform-state.js';
import { found, waitUntil } from '../../lib/wait.js';
import { afresh } from '../../lib/one-reading.js';
import { withLive, type Live } from '../../access/open.js';
import { notYetIn } from '../../status/outlook.js';
import { readCluster } from '../../access/read.js';
import { removeTemporaryServers } from '../backups/database/temporary-server.js';
import { isMember } from '../members/departure.js';
import { otherMembers, whyNotStoppable } from '../members/roll-plan.js';
import { dockerOn } from '../../access/engine.js';
import { onTheirEngines, openEngines, type Engines } from '../../access/engines.js';
import { removeLeftover } from './remove-leftover.js';

const deadlines = { spared: 60_000 };
const retry = 'deploy again';

/**
 * The caller holds the operation lock, and no Terraform may be working on this cluster.
 *
 * @param isLast whether this folder has deployed last; if not, nothing is a leftover
 * @returns the names of the removed containers
 * @throws UserError when Terraform's state is damaged or belongs to another cluster; nothing was changed
 */
export async function sweepKilledDeploy(
  settings: { readonly prefix: string },
  docker: Engines,
  { isLast, ...tools }: SweepTools & { readonly isLast: boolean },
): Promise<readonly string[]> {
  const { prefix } = settings;
  const {
    record = openDeployRecord(prefix),
    stopContainer = async (name: string) => withLive(settings, async (live) => stopWhenSafe(name, live)),
  } = tools;
  await expectOwnStates(prefix);
  const unmanaged = await unmanagedContainers(prefix, docker);
  const leftovers = isLast ? await leftoversOf(prefix, unmanaged, record, docker) : [];
  for (const { name, id } of leftovers) {
    await afresh(async () => stopContainer(name));
    await removeLeftover({ name, id }, docker, { force: false, retry });
  }
  // for a new cluster, the Guard hook creates the record
  if (record.read() !== undefined || (await deployedIds(clusterState(prefix))).size > 0) {
    record.write(unmanaged.filter((found) => !leftovers.includes(found)).map(({ id }) => id));
  }
  return leftovers.map(({ name }) => name);
}

interface SweepTools {
  readonly record?: DeployRecord;
  /** Resolves once the container is stopped. */
  readonly stopContainer?: (container: string) => Promise<void>;
}

/** Removes the leftovers without regard for availability, and the data that a killed `restore --database` has left. */
export async function sweepBeforeTeardown(
  prefix: string,
  docker: Engines,
  record: DeployRecord = openDeployRecord(prefix),
): Promise<void> {
  const leftovers = await leftoversOf(prefix, await unmanagedContainers(prefix, docker), record, docker);
  for (const leftover of leftovers) await removeLeftover(leftover, docker, { force: true, retry });
  await Promise.all(docker.engines.map(async (engine) => removeTemporaryServers(engine, prefix)));
  record.forget();
}

async function unmanagedContainers(prefix: string, docker: Engines): Promise<NamedObject[]> {
  return (await findUnmanaged(prefix, docker)).filter(({ kind }) => kind === 'container');
}

/**
 * The unmanaged containers that have appeared since the last deploy began. Their owner is unknown before the first
 * deploy, or when the network is not ours. Until the cluster has formed, the Guard hook cleans up instead.
 */
async function leftoversOf(
  prefix: string,
  unmanaged: readonly NamedObject[],
  record: DeployRecord,
  docker: Engines,
): Promise<NamedObject[]> {
  const before = record.read();
  if (before === undefined || isFirstDeployUnfinished(prefix)) return [];
  const added = unmanaged.filter(({ id }) => !before.includes(id));
  // by engine: a lost machine that is declared again has containers that no killed deploy made
  const own = await onTheirEngines(
    docker,
    added,
    ({ name }) => name,
    async (engine, there) => ((await hasOwnNetwork(prefix, openEngines(engine))) ? there : []),
  );
  return own.flat();
}

function clusterState(prefix: string): string {
  return statePath(projectDirectory, prefix);
}

async function hasOwnNetwork(prefix: string, docker: Engines): Promise<boolean> {
  const deployed = await deployedIds(clusterState(prefix));
  return (await listObjects(docker)).some(
    ({ kind, cluster, id }) => kind === 'network' && cluster === prefix && deployed.has(id),
  );
}

/** Stops a container once the others are healthy, as the Roll hook would. A leader switches over as it stops. */
export async function stopWhenSafe(container: string, live: Live): Promise<void> {
  const { containers } = await live.docker.objects(live.prefix);
  const server = containers.find((one) => one.container === container);
  if (server === undefined || ['created', 'exited', 'dead'].includes(server.status)) return;
  const spared = async () => {
    const view = await readCluster(live);
    if (view === undefined || !isMember(view, server.node, live.secrets?.formed)) return found(true);
    const reason = whyNotStoppable(view, server.node);
    return reason === undefined ? found(true) : notYetIn(view, reason, otherMembers(view, server.node));
  };
  if (server.status === 'paused')
    throw new UserError(
      `${container} is paused; run ${dockerOn(live.docker.engineOf(container))} unpause ${container}, then deploy again`,
    );
  const fix =
    `${container} was made by a deploy that was killed, and has to be recreated, ` +
    `which waits for the other servers; make them healthy, then deploy again`;
  await waitUntil('the others to be healthy', spared, { deadline: deadlines.spared, fix, clock: live.clock });
  await live.docker.stop([container]);
}
