/** Decides what a stack's state has to learn of a cluster before it is planned from. Read-only. */
import { randomUUID } from 'node:crypto';
import { programVersion } from '../../../base/version.mjs';
import { declarationHash } from '../../../cluster/declaration.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress, type HookName } from '../../../cluster/hooks.js';
import { nodeName } from '../../../cluster/topology.js';
import { containersOf, type ClusterObjects, type Docker } from '../../access/docker.js';
import { identityRecord } from '../../access/identity.js';
import { readProtection } from '../../access/protection.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import { unlessRefusal, UserError } from '../../lib/errors.js';
import { field, type TerraformPlan } from '../../plan/terraform-plan.js';
import type { NamedObject } from '../../preflight/guards.js';
import {
  findUnmanagedIn,
  inTheWay,
  listParts,
  managedIn,
  networksIn,
  readMembers,
  type UnmanagedObject,
} from '../checks/unmanaged.js';
import { declarationRecord, type AppliedDeclaration } from '../../access/declaration-record.js';
import type { Repair } from './repaired-state.js';

export interface Gap {
  /** Undefined if the state can be planned from as it is, or must not be changed. */
  readonly repair?: Repair;
  /** For the servers, before the state is repaired. @default - they keep theirs */
  readonly newIdentity?: string | undefined;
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
  const objects = await listParts(prefix, docker);
  // without its network in the state, this may be the wrong engine
  const isOwn = networksIn(managed, objects).length > 0;
  // so that a stack can take back what another has adopted
  const claimed = isVouchedFor && isOwn ? { ...managed, marker: undefined } : managed;
  const { own, unproven, foreign } = await findUnmanagedIn(cluster, claimed, docker);
  if (foreign !== undefined && unproven.length > 0 && isVouchedFor)
    throw new UserError(`nothing was changed: ${foreign}`);
  const isGuarded = isDone(plan, 'guard');
  // Guard minds volumes too
  const refused = isGuarded ? inTheWay(cluster, unproven) : unproven;
  if (!isVouchedFor && refused.length > 0) return { needsAdopt: foreign === undefined };
  const taken = withoutBareVolumes(isVouchedFor ? [...own, ...unproven] : own, cluster, isGuarded);
  if (!isOwn && taken.length + refused.length === 0) return {};
  const records = await ifMajority(readServerRecords(prefix, docker));
  const held = records?.get(identityRecord)?.id;
  // with a new id, a state that was thought lost can no longer change or destroy the cluster
  const identity = held && (managed.marker ?? (isOwn ? held : randomUUID()));
  if (identity !== held && !isVouchedFor) return {};
  const lacksSomething = taken.length + refused.length > 0 || identity !== held;
  const applied = records?.get(declarationRecord);
  const found = await docker.objects(prefix);
  const stopped = stoppedAmong(objects, found);
  const isDue =
    lacksSomething ||
    hasStoppedCompanion(plan, found, stopped) ||
    (await hasWrongHolders(cluster, plan, applied, found, docker));
  if (!isDue && !(await isUnfinished(cluster, plan, applied))) return {};
  await expectDescribed(cluster, found);
  const lacksMarker = identity !== undefined && managed.marker === undefined;
  if (!isDue && !lacksMarker && resumesByItself(plan, found, stopped)) return {};
  const repair = {
    prefix,
    isStandalone: cluster.ownStack !== true,
    objects,
    containers: found.containers,
    taken,
    stopped,
    identity,
  };
  return { repair, ...(identity !== held && { newIdentity: identity }) };
}

function isDone({ resources }: TerraformPlan, hook: HookName): boolean {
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

/**
 * A deploy starts or removes holders before it stores its declaration. The stored one must agree with the code, because
 * the state may be older than a finished deploy that has declared protection. But a roll that was killed may have
 * removed the server that could tell, and the review then says that protection ends.
 */
async function hasWrongHolders(
  { prefix, protectData, nodes }: HookCluster,
  plan: TerraformPlan,
  applied: AppliedDeclaration | undefined,
  { containers }: ClusterObjects,
  docker: Docker,
): Promise<boolean> {
  const mayBeInRoll = !protectData && containers.length < nodes.length;
  const isInService = mayBeInRoll || containers.some(({ status }) => status === 'running');
  const isAgreed = applied === undefined ? mayBeInRoll : isInService && applied.cluster.protectData === protectData;
  if (!isAgreed || !isDone(plan, 'protect')) return false;
  const isHeld = (await readProtection(prefix, docker)).held.length > 0;
  return isHeld !== protectData;
}

/** Whether the last deploy has left work undone, although the state has every object. */
async function isUnfinished(
  cluster: HookCluster,
  plan: TerraformPlan,
  applied: AppliedDeclaration | undefined,
): Promise<boolean> {
  if (wasInterrupted(plan, applied) || lacksCredentials(plan)) return true;
  return isDone(plan, 'join') && lacksMember(cluster);
}

/** A killed deploy may have removed their volume, which no declaration tells. Terraform would make it again, empty. */
function lacksCredentials(plan: TerraformPlan): boolean {
  const volumes = [...plan.resources.values()].filter(({ address }) =>
    /^docker_volume\.credentials(-\d)?$/.test(address),
  );
  return isDone(plan, 'credentials') && volumes.some(({ action }) => action === 'create');
}

/** Whether the plan as it is runs Join, has a Roll for each server that it replaces, and leaves no container stopped. */
function resumesByItself(plan: TerraformPlan, { containers }: ClusterObjects, stopped: readonly string[]): boolean {
  const { resources } = plan;
  const lacksRoll = containers.some(
    ({ node }) =>
      resources.get(`docker_container.${nodeName(node)}`)?.action === 'replace' &&
      resources.get(hookAddress('roll', node))?.before === undefined,
  );
  return !isDone(plan, 'join') && !lacksRoll && !leavesAlone(plan, stopped);
}

function leavesAlone({ resources }: TerraformPlan, ids: readonly string[]): boolean {
  return [...resources.values()].some(
    ({ before, action }) => action === 'none' && ids.some((id) => id === before?.['id']),
  );
}

/** No hook stores anything before a companion's removal. Beside a stopped server, the user may have stopped both. */
function hasStoppedCompanion(plan: TerraformPlan, { containers }: ClusterObjects, stopped: readonly string[]): boolean {
  return containers.length > 0 && containers.every(({ status }) => status === 'running') && leavesAlone(plan, stopped);
}

/** Version is the first to leave the state and the last to enter it. But a kill may come before any state is saved. */
function wasInterrupted({ resources }: TerraformPlan, applied: AppliedDeclaration | undefined): boolean {
  const { before, reason } = resources.get(hookAddress('version')) ?? {};
  if (before === undefined || reason === 'replace_because_tainted') return true;
  // another version may compute another hash. But if this one has stored a declaration, the state has missed that deploy
  if (field(before, 'version', 'triggers_replace') !== programVersion()) return applied?.version === programVersion();
  return applied !== undefined && declarationHash(applied) !== field(before, 'declaration', 'triggers_replace');
}

/** As after a shrink that was killed before any state was saved, and then reverted. Only Join adds it again. */
async function lacksMember({ prefix, nodes }: HookCluster): Promise<boolean> {
  const members = (await readMembers(prefix).catch(unlessRefusal)) ?? [];
  return members.length > 0 && nodes.some(({ id }) => !members.includes(id));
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
          `${String(declared.address)}:${declared.postgresPort}; set hosts and postgresPort to the values with which cluster ${prefix} runs`,
      );
  }
}
