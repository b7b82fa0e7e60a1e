/** Decides what the state of a user's stack has to learn of a cluster before it is planned from. Read-only. */
import { programVersion } from '../../../base/version.mjs';
import { declarationHash } from '../../../cluster/declaration.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { nodeName } from '../../../cluster/topology.js';
import { containersOf, type ClusterObjects, type Docker } from '../../access/docker.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import { UserError } from '../../lib/errors.js';
import { field, type TerraformPlan } from '../../plan/terraform-plan.js';
import { listObjects, type NamedObject } from '../../preflight/guards.js';
import { findUnmanagedIn, inTheWay, managedIn, readMembers, type UnmanagedObject } from '../checks/unmanaged.js';
import { declarationRecord } from '../shared/declaration.js';
import type { Mending } from './mended-state.js';

export interface Gap {
  /** Undefined if the state can be planned from as it is, or must not be changed. */
  readonly mending?: Mending;
  /** A deploy is refused, and `adopt` would end that. @default false */
  readonly needsAdopt?: boolean;
}

/**
 * @param isVouchedFor the user says that the cluster is this stack's
 * @throws UserError when `hosts` does not describe the cluster, or one that is vouched for is another's
 */
export async function findGap(
  cluster: HookCluster,
  plan: TerraformPlan,
  docker: Docker,
  isVouchedFor: boolean,
): Promise<Gap> {
  const { prefix } = cluster;
  const managed = managedIn(plan);
  const { own, unproven, foreign } = await findUnmanagedIn(cluster, managed, docker);
  if (foreign !== undefined && unproven.length > 0 && isVouchedFor)
    throw new UserError(`nothing was changed: ${foreign}`);
  const isGuarded = isDone(plan, 'guard');
  // Guard minds volumes too
  if (!isVouchedFor && (isGuarded ? inTheWay(cluster, unproven) : unproven).length > 0)
    return { needsAdopt: foreign === undefined };
  const objects = (await listObjects(docker)).filter((one) => one.cluster === prefix);
  const taken = withoutBareVolumes(isVouchedFor ? [...own, ...unproven] : own, cluster, isGuarded);
  // without its network in the state, this may be the wrong engine
  const isOwn = objects.some(({ kind, id }) => kind === 'network' && managed.ids.includes(id));
  if (taken.length === 0 && !(isOwn && (await wasInterrupted(prefix, plan, docker)))) return {};
  const found = await docker.objects(prefix);
  await expectDescribed(cluster, found);
  const stopped = stoppedAmong(objects, found);
  const isLeftAlone = (id: string) =>
    [...plan.resources.values()].some((one) => one.before?.['id'] === id && one.action === 'none');
  const lacksRoll = found.containers.some(
    ({ node }) =>
      plan.resources.get(`docker_container.${nodeName(node)}`)?.action === 'replace' &&
      plan.resources.get(hookAddress('roll', node))?.before === undefined,
  );
  const isDue = taken.length > 0 || isDone(plan, 'join') || lacksRoll || stopped.some(isLeftAlone);
  return isDue ? { mending: { prefix, objects, containers: found.containers, taken, stopped } } : {};
}

function isDone({ resources }: TerraformPlan, hook: 'guard' | 'join'): boolean {
  return resources.get(hookAddress(hook))?.action === 'none';
}

/** An undeclared volume enters the state only with its server, because the deploy then deletes it. */
function withoutBareVolumes(
  all: readonly UnmanagedObject[],
  { nodes }: HookCluster,
  isGuarded: boolean,
): UnmanagedObject[] {
  if (isGuarded && all.every(({ kind }) => kind === 'volume')) return [];
  const used = [...nodes.map(({ volume }) => volume), ...all.flatMap(({ made }) => made?.uses ?? [])];
  return all.filter(({ kind, name }) => kind !== 'volume' || used.includes(name));
}

/** Version is the first to leave the state and the last to enter it. But a kill may come before any state is saved. */
async function wasInterrupted(prefix: string, { resources }: TerraformPlan, docker: Docker): Promise<boolean> {
  const { before, reason } = resources.get(hookAddress('version')) ?? {};
  if (before === undefined || reason === 'replace_because_tainted') return true;
  // another version may compute another hash
  if (field(before, 'version', 'triggers_replace') !== programVersion()) return false;
  const applied = (await ifMajority(readServerRecords(prefix, docker)))?.get(declarationRecord);
  return applied !== undefined && declarationHash(applied) !== field(before, 'declaration', 'triggers_replace');
}

/** A kill can come between a container's creation and its start, or its stop and its removal. Join needs every server. */
function stoppedAmong(objects: readonly NamedObject[], found: ClusterObjects): string[] {
  // a roll needs a server to ask
  const statuses = found.containers.some(({ status }) => status === 'running') ? ['created', 'exited'] : ['created'];
  const names = containersOf(found).flatMap(({ container, status }) => (statuses.includes(status) ? container : []));
  return objects.flatMap(({ kind, name, id }) => (kind === 'container' && names.includes(name) ? id : []));
}

/** The state is made from the declared machines, so it would lack or misplace a server that they do not describe. */
async function expectDescribed(
  { prefix, machines, nodes }: HookCluster,
  { containers }: ClusterObjects,
): Promise<void> {
  if (machines === undefined) return;
  const unknown = (await readMembers(prefix)).find((id) => !machines.some((machine) => machine.id === id));
  if (unknown !== undefined)
    throw new UserError(
      `nothing was changed: server ${unknown} is a member of cluster ${prefix}, and hosts lacks machine ${unknown}; ` +
        "put its line back, with state: 'leaving' if it is to go, or with state: 'lost' if it is dead",
    );
  for (const { node, container, postgres } of containers) {
    const declared = nodes.find(({ id }) => id === node);
    if (declared === undefined || postgres === undefined) continue;
    if (postgres.host !== declared.address || postgres.port !== declared.postgresPort)
      throw new UserError(
        `nothing was changed: ${container} listens on ${postgres.host}:${postgres.port}, and is declared at ` +
          `${String(declared.address)}:${declared.postgresPort}; give hosts and postgresPort as cluster ${prefix} has them`,
      );
  }
}
