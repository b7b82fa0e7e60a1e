/** Translates Terraform's plan into changes to the cluster's servers, volumes, network and addresses. Pure. */
import { hookAddress, hookAt, hookTable, type Hook } from '../../cluster/hooks.js';
import { onMachine } from '../../cluster/hosts.js';
import { markerAddress, type Marker } from '../../cluster/marker.js';
import { reportVariable } from '../../cluster/report-replicas.js';
import type { BackupSettings } from '../../cluster/settings/backup.js';
import { variablesIn } from '../../cluster/settings/traces.js';
import { containerName, nodeName, possibleIds, volumeName } from '../../cluster/topology.js';
import { backupChange, parseBackupSettings, type BackupChange } from './backups.js';
import { causesOf, postgresCauses, type Cause } from './causes.js';
import { declarationOf } from './declaration.js';
import { editsIn, type Edits } from './edits.js';
import { firewallChange, type FirewallChange } from './firewall.js';
import { hooksOf, type PlannedHooks } from './hooks.js';
import { leftoverIn, type Leftover } from './leftover-restore.js';
import { markerIn } from './marker.js';
import { companionsOf, cutOffBy, displacedBy, exporterSentence, openedBy, poolersSentence } from './sidecars.js';
import { field, type Attributes, type ResourceChange, type TerraformPlan } from './terraform-plan.js';
import { tlsChanges, type TlsChanges } from './tls.js';

/**
 * - `restored`: the server was deployed, but its container is gone and will be recreated
 * - `updated`: the container changes in place and keeps running
 * - `restarted`: the container stays, and is restarted for a setting
 */
export type NodeAction = 'none' | 'added' | 'removed' | 'replaced' | 'updated' | 'restored' | 'restarted';
/**
 * - `removed`, `replaced`: the plan deletes what is in the volume
 * - `lost`: the volume is gone already
 */
export type DataAction = 'kept' | 'new' | 'removed' | 'replaced' | 'lost';

export interface NodeChange {
  readonly id: number;
  readonly name: string;
  readonly container: string;
  readonly volume: string;
  readonly action: NodeAction;
  readonly data: DataAction;
  readonly causes: readonly Cause[];
  /** It is removed with its lost machine, on whose disk the data stays. @default false */
  readonly abandoned?: true;
  /** It is declared as a report replica, or is removed as one. @default false */
  readonly reportReplica?: true;
}

export interface ClusterChanges {
  /** Whether Terraform would change anything. */
  readonly any: boolean;
  readonly edits: Edits;
  /** Every server that is deployed or declared, by id. */
  readonly nodes: readonly NodeChange[];
  /** Node ids before and after the deploy. */
  readonly deployed: readonly number[];
  readonly declared: readonly number[];
  /** The image that is built; undefined when none is. */
  readonly image: string | undefined;
  /** The deploy builds `image` only if this repository lacks it. @default - none is declared */
  readonly imageRepository?: string | undefined;
  readonly network: 'kept' | 'new' | 'replaced' | 'removed' | 'lost';
  /** Settings that running servers apply with a reload. */
  readonly reloads: readonly Cause[];
  /** Undefined where nothing changes for backups. */
  readonly backups: BackupChange | undefined;
  /** The reloadable and backup settings that the servers have are not known, so `reloads` and `backups` may lack some. */
  readonly sentUnknown: boolean;
  /** protectData before and after the deploy. With `isForgotten`, the state does not tell what it was. */
  readonly protection: { readonly before: boolean; readonly after: boolean; readonly isForgotten?: true };
  /** Poolers and exporter that are removed or move to another port; one sentence each. */
  readonly cutOff: readonly string[];
  /** Who can reach the poolers or the exporter afterwards, and cannot now. */
  readonly opened: readonly string[];
  /** Which of `the poolers` and `the exporter` lose their containers. No hook precedes that. */
  readonly displaced: readonly string[];
  /** Undefined where nothing changes for clients of the poolers. */
  readonly poolers: string | undefined;
  /** Undefined where nothing changes for Prometheus. */
  readonly exporter: string | undefined;
  readonly tls: TlsChanges;
  readonly firewall: FirewallChange;
  /** Of pgraft-cluster, in the state and in the code; undefined where that side lacks the hook Version. */
  readonly version: { readonly before: string | undefined; readonly after: string | undefined };
  readonly placement: {
    /** Undefined if it stays. */
    readonly preferredPrimary: { readonly from: string | undefined; readonly to: string | undefined } | undefined;
    /** Zones change, although the machines do not. */
    readonly zones: boolean;
  };
  /** Create hooks that run although no server changes, because an earlier deploy was interrupted. */
  readonly unfinished: readonly string[];
  readonly hooks: PlannedHooks;
  /** Undefined if the state has none. */
  readonly marker: Marker | undefined;
  /** The state has a Join that has succeeded. That is all that tells a released state's cluster to have formed. */
  readonly hasJoined: boolean;
  /** Undefined unless restoreFrom may have stayed in the code. */
  readonly leftover: Leftover | undefined;
  /** Why Terraform refuses the whole plan: a cluster of the stack has lost its volumes. */
  readonly loss: string | undefined;
  /** Addresses for clients, where they change. */
  readonly addresses: { readonly from: string; readonly to: string } | undefined;
}

/** What the Join hook sends to the running servers. */
export interface SentSettings {
  /** Lines of postgresql.conf. */
  readonly reloadable: string;
  readonly backup: BackupSettings | undefined;
}

/** With `hosts`, each machine has the image. */
const imageAddress = /^docker_image\.node(-\d)?$/;

/** @param running what the servers have; needed only if the state does not tell, see sentInState() */
export function changesOf(prefix: string, plan: TerraformPlan, running?: SentSettings): ClusterChanges {
  const slots = slotsOf(prefix, plan);
  const changed = [...plan.resources.values()].some(isChange);
  const deployed = slots.filter(({ before }) => before).map(({ node }) => node.id);
  const nodes = slots.map(({ node }) => node);
  const from = sentInState(plan) ?? running;
  const to = sentBy(plan.resources.get(hookAddress('join'))?.after);
  const sentUnknown = deployed.length > 0 && from === undefined;
  const reloads = from === undefined || to === undefined ? [] : postgresCauses(from.reloadable, to.reloadable);
  const backups = sentUnknown ? undefined : backupChange(from?.backup, to?.backup);
  const protect = plan.resources.get(hookAddress('protect'));
  const hasVeto = plan.resources.get(hookAddress('veto'))?.before !== undefined;
  const companions = companionsOf(plan);
  const poolers = poolersSentence(companions);
  const exporter = exporterSentence(companions);
  const tls = tlsChanges(plan, sentInState(plan) !== undefined);
  const version = versionHookTrigger(plan, 'version');
  // If hooks run without one of these changes, they belong to an interrupted deploy.
  const explained =
    deployed.length === 0 ||
    reloads.length > 0 ||
    backups !== undefined ||
    poolers !== undefined ||
    exporter !== undefined ||
    tls.clause !== undefined ||
    togglesRestore(plan) ||
    (plan.resources.get(markerAddress('begin-empty'))?.action ?? 'none') !== 'none' ||
    changesVersion({ version }) ||
    nodes.some(({ action }) => action !== 'none');
  const changes = {
    any: changed,
    nodes,
    deployed,
    declared: slots.filter(({ after }) => after).map(({ node }) => node.id),
    image: builtImage(plan),
    imageRepository: versionHookTrigger(plan, 'imageRepository').after,
    network: networkOf(plan),
    reloads,
    backups,
    sentUnknown,
    protection: {
      before: field(protect?.before, 'protected') === 'yes',
      after: field(protect?.after, 'protected') === 'yes',
      // Veto came with Protect, and outlasts a failed deploy
      ...(protect?.before === undefined && hasVeto && { isForgotten: true as const }),
    },
    cutOff: cutOffBy(companions),
    opened: openedBy(companions),
    displaced: displacedBy(companions),
    poolers,
    exporter,
    tls,
    firewall: firewallChange(plan),
    version,
    placement: placementOf(plan, nodes),
    unfinished: explained ? [] : createHooks(plan),
    hooks: hooksOf(plan),
    marker: markerIn(plan),
    hasJoined: sentInState(plan) !== undefined,
    leftover: leftoverIn(plan, nodes),
    loss: plan.loss,
    addresses: addressesOf(plan),
  };
  return { ...changes, edits: editsIn(plan, changes, declarationOf(prefix, plan)?.cluster) };
}

/** A trigger of the hook Version, before and after the deploy. */
function versionHookTrigger({ resources }: TerraformPlan, trigger: string): ClusterChanges['version'] {
  const hook = resources.get(hookAddress('version'));
  const [before, after] = [hook?.before, hook?.after].map((side) => {
    const value = field(side, trigger, 'triggers_replace');
    return typeof value === 'string' ? value : undefined;
  });
  return { before, after };
}

function placementOf(plan: TerraformPlan, nodes: readonly NodeChange[]): ClusterChanges['placement'] {
  // a deploy that has failed may have taken Version out of the state
  if (versionHookTrigger(plan, 'version').before === undefined) return { preferredPrimary: undefined, zones: false };
  const { before: from, after: to } = versionHookTrigger(plan, 'preferredPrimary');
  const zones = versionHookTrigger(plan, 'zones');
  const keepsMachines = nodes.every(({ action }) => action !== 'added' && action !== 'removed');
  return {
    preferredPrimary: from === to ? undefined : { from, to },
    zones: keepsMachines && zones.before !== zones.after,
  };
}

export function changesVersion({ version: { before, after } }: Pick<ClusterChanges, 'version'>): boolean {
  return before !== undefined && after !== undefined && before !== after;
}

function meaningAlone(address: string): Hook['alone'] {
  const hook = hookAt(address);
  return hook === undefined ? undefined : hookTable[hook].alone;
}

function isChange(change: ResourceChange): boolean {
  if (meaningAlone(change.address) === 'nothing') return false;
  return imageAddress.test(change.address) ? isBuilt(change) : change.action !== 'none';
}

/** Whether the server is out of service during the deploy, temporarily or permanently. */
export function isTouched({ action }: NodeChange): boolean {
  return action === 'replaced' || action === 'removed' || action === 'restored' || action === 'restarted';
}

/** What logicalReplication becomes; undefined if it stays. */
export function logicalChange(nodes: readonly NodeChange[]): string | undefined {
  return nodes.flatMap(({ causes }) => causes).find(({ setting }) => setting === 'logicalReplication')?.to;
}

export type NodesByAction = Readonly<Record<Exclude<NodeAction, 'none'>, readonly NodeChange[]>>;

export function byAction(nodes: readonly NodeChange[]): NodesByAction {
  const of = (action: NodeAction) => nodes.filter((node) => node.action === action);
  return {
    added: of('added'),
    removed: of('removed'),
    replaced: of('replaced'),
    updated: of('updated'),
    restored: of('restored'),
    restarted: of('restarted'),
  };
}

interface Slot {
  readonly node: NodeChange;
  /** It is deployed now. */
  readonly before: boolean;
  /** It is declared. */
  readonly after: boolean;
}

function slotsOf(prefix: string, plan: TerraformPlan): Slot[] {
  const all = (byVolume: boolean) => possibleIds.flatMap((id) => slot(prefix, id, plan, byVolume));
  const slots = all(false);
  // a protected cluster that was taken out of the code has left only its volumes
  return slots.some(({ before, after }) => before && after) ? slots : all(true);
}

/** @param byVolume a volume alone makes a deployed server; otherwise it is that of an interrupted growth */
function slot(prefix: string, id: number, plan: TerraformPlan, byVolume: boolean): Slot[] {
  const name = nodeName(id);
  const container = plan.resources.get(`docker_container.${name}`);
  const volume = plan.resources.get(`docker_volume.${name}_data`);
  const leave = plan.resources.get(hookAddress('leave', id));
  const after = container?.after !== undefined;
  // A deleted container is missing from the refreshed state, but its leave hook remains.
  const before =
    container?.before !== undefined ||
    plan.gone.has(`docker_container.${name}`) ||
    field(leave?.before, 'present') === 'yes' ||
    ((byVolume || !after) && volume?.before !== undefined);
  if (!before && !after) return [];
  const action = nodeAction(before, after, container);
  const isOnMachine = plan.resources.has(`docker_network.${onMachine('network', id)}`);
  const node = {
    id,
    name,
    container: containerName(prefix, id),
    volume: volumeName(prefix, id),
    action,
    data: dataAction(before, volume),
    causes:
      isOnMachine && (action === 'added' || action === 'removed')
        ? [{ setting: 'hosts' }]
        : nodeCauses(action, container, volume),
    ...((container?.forgotten ?? volume?.forgotten) && { abandoned: true as const }),
    ...(variablesIn((container?.after ?? container?.before)?.['env']).has(reportVariable) && {
      reportReplica: true as const,
    }),
  };
  return [{ node, before, after }];
}

function nodeAction(before: boolean, after: boolean, container: ResourceChange | undefined): NodeAction {
  if (!before) return 'added';
  if (!after) return 'removed';
  const actions = {
    none: 'none',
    create: 'restored',
    update: 'updated',
    replace: 'replaced',
    delete: 'removed',
  } as const;
  return actions[container?.action ?? 'none'];
}

function dataAction(before: boolean, volume: ResourceChange | undefined): DataAction {
  // The volume may have been deleted along with its container.
  if (volume === undefined) return 'lost';
  const actions = { none: 'kept', update: 'kept', delete: 'removed', replace: 'replaced' } as const;
  if (volume.action !== 'create') return actions[volume.action];
  return before ? 'lost' : 'new';
}

function nodeCauses(action: NodeAction, container?: ResourceChange, volume?: ResourceChange): readonly Cause[] {
  const volumeCauses =
    volume?.action === 'replace'
      ? causesOf(volume).map(({ setting }) => ({ setting: setting.replace(')', ' of the volume)') }))
      : [];
  switch (action) {
    case 'added':
    case 'removed':
      return [{ setting: 'nodes' }];
    case 'restored':
      return [
        { setting: volume?.action === 'create' ? 'its container and its volume are gone' : 'its container is gone' },
      ];
    case 'replaced':
    case 'updated': {
      const causes = container === undefined ? [] : causesOf(container);
      // No attribute differs, so a dependency must have been replaced.
      const own = causes.length === 0 && volumeCauses.length === 0 ? [{ setting: 'constructs/' }] : causes;
      return [...own, ...volumeCauses];
    }
    case 'none':
    case 'restarted':
      return volumeCauses;
  }
}

function builtImage({ resources }: TerraformPlan): string | undefined {
  const images = [...resources.values()].filter(({ address }) => imageAddress.test(address));
  const declared = images.filter(({ after }) => after !== undefined);
  // a new machine gets a copy from one that has it
  if (!declared.every(isBuilt)) return undefined;
  const name = declared[0]?.after?.['name'];
  return typeof name === 'string' ? name : undefined;
}

/** The image name contains its content hash. If only the directory differs, another checkout deployed this image. */
function isBuilt({ action, before, after, reason }: ResourceChange): boolean {
  if (action === 'replace' && reason !== 'replace_because_tainted') return before?.['name'] !== after?.['name'];
  return action !== 'none';
}

/** The servers of `hosts` are on none: the network of one machine is not the cluster's. */
function networkOf({ resources, gone }: TerraformPlan): ClusterChanges['network'] {
  const network = resources.get('docker_network.network');
  if (network?.action === 'create') {
    return gone.has(network.address) || resources.get(hookAddress('join'))?.before !== undefined ? 'lost' : 'new';
  }
  if (network?.action === 'replace') return 'replaced';
  return network?.action === 'delete' ? 'removed' : 'kept';
}

/** Undefined before the first deploy, and after one that failed: that leaves no Join hook, or a tainted one. */
export function sentInState({ resources }: Pick<TerraformPlan, 'resources'>): SentSettings | undefined {
  const join = resources.get(hookAddress('join'));
  return join?.reason === 'replace_because_tainted' ? undefined : sentBy(join?.before);
}

function sentBy(join: Attributes | undefined): SentSettings | undefined {
  const reloadable = field(join, 'settings', 'triggers_replace');
  if (typeof reloadable !== 'string') return undefined;
  return { reloadable, backup: parseBackupSettings(field(join, 'backup', 'triggers_replace')) };
}

/** Adding or removing restoreFrom replaces Join. */
function togglesRestore({ resources }: TerraformPlan): boolean {
  const join = resources.get(hookAddress('join'));
  const has = (side: Attributes | undefined) => field(side, 'volumes', 'triggers_replace') !== undefined;
  return sentInState({ resources }) !== undefined && has(join?.before) !== has(join?.after);
}

function createHooks({ resources }: TerraformPlan): string[] {
  return [...resources.values()]
    .filter(({ address, action }) => meaningAlone(address) === 'unfinished' && action !== 'none')
    .filter((change) => !storesDeclaration(change))
    .map(({ address }) => address);
}

/** Version runs for every change of the declaration, also one that only another hook applies. */
function storesDeclaration({ action, before, after }: ResourceChange): boolean {
  const [from, to] = [before, after].map((side) => field(side, 'declaration', 'triggers_replace'));
  return action === 'replace' && from !== to;
}

function addressesOf({ outputs }: TerraformPlan): ClusterChanges['addresses'] {
  const change = outputs['read_write'];
  if (typeof change?.before !== 'string' || typeof change.after !== 'string') return undefined;
  // each checkout has the CA's certificate at a path of its own
  const [from, to] = [change.before, change.after].map((url) => url.replace(/&sslrootcert=[^&]*/, ''));
  return from === to ? undefined : { from: change.before, to: change.after };
}
