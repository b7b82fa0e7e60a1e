/**
 * For the hooks: removes what a killed deploy has made and the state lacks. A destroy needs that, and so does a plain cdktf
 * deploy of a user's stack, in which only hooks run: they cannot write a state that their Terraform has locked. Every other
 * deploy takes those objects into the state beforehand.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { volumeName } from '../../../cluster/topology.js';
import { answeringObjects, openDocker, type Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import { openReport } from '../../lib/report.js';
import { required } from '../../lib/shell.js';
import type { NamedObject } from '../../preflight/guards.js';
import { archiveBeforeTeardown } from '../backups/make-backup.js';
import { pullManaged } from '../checks/stack-state.js';
import { findUnmanagedIn, unprovenText } from '../checks/unmanaged.js';
import { deployedRaftAddress } from '../members/departure.js';
import { awaitReplacement } from './await-replacement.js';

/**
 * Call it where Terraform has not created the container of server `node` in this run. The server goes as in a roll, and
 * keeps its volume. Its Check releases the lock.
 *
 * @returns whether there was such a container
 * @throws UserError when nothing proves that the container is this stack's, or it cannot be spared
 */
export async function removeUnmanagedServer(cluster: HookCluster, node: number): Promise<boolean> {
  const { prefix } = cluster;
  if (cluster.ownStack !== true) return false;
  const docker = openDocker();
  const server = (await answeringObjects(prefix, docker)).containers.find((one) => one.node === node);
  const managed = server && (await pullManaged(cluster));
  if (server === undefined || managed === undefined || managed.ids.includes(server.id)) return false;
  const { own, unproven, foreign } = await findUnmanagedIn(cluster, managed, docker);
  const [leftover, doubtful] = [own, unproven].map((some) => some.find(({ id }) => id === server.id));
  if (doubtful !== undefined)
    throw new UserError(`${server.container} was not touched: ${foreign ?? unprovenText(prefix, [doubtful])}`);
  if (leftover === undefined) return false;
  const { container, id: containerId } = server;
  console.log(`${container} was made by a deploy that was killed, and is made again; its data stays`);
  const raftAddress = deployedRaftAddress(cluster.nodes.find(({ id }) => id === node)?.raftAddress ?? '', server);
  await awaitReplacement({ hook: 'roll', prefix, node, container, containerId, present: 'yes', raftAddress }, cluster);
  await docker.stop([container]);
  await removeLeftover(leftover, docker);
  return true;
}

/** Without regard for availability. A state that cannot be read blocks no destroy. */
export async function sweepBeforeTeardown(cluster: HookCluster, docker: Docker): Promise<void> {
  const managed = await pullManaged(cluster).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    console.log(`warning: ${error.message}`);
  });
  if (managed === undefined) return;
  const { own } = await findUnmanagedIn(cluster, managed, docker);
  const containers = own.filter(({ kind }) => kind === 'container');
  const used = containers.flatMap(({ made }) => made?.uses ?? []);
  // Archive runs beside this hook, and needs a quorum
  if (cluster.backup !== undefined && cluster.nodes.some(({ id }) => used.includes(volumeName(cluster.prefix, id))))
    await archiveBeforeTeardown(cluster.prefix, openReport());
  const rest = own.filter(({ kind, name }) => kind === 'network' || (kind === 'volume' && used.includes(name)));
  for (const object of containers) await removeLeftover(object, docker);
  // Terraform may not have removed the containers that use them yet
  for (const { kind, id, machine } of rest)
    await docker.engines.find((engine) => engine.machine?.id === machine?.id)?.remove(kind, [id]);
}

/** By its id, since the name may be another container's by now. */
async function removeLeftover({ name, id }: NamedObject, docker: Docker): Promise<void> {
  const engine = docker.engineOf(name);
  const outcome = await engine.remove('container', [id], { force: true });
  required(outcome, `docker container rm ${name}`, `see ${dockerOn(engine)} ps --all, then run this again`);
}
