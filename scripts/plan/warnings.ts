/** Finds risks to report before a plan is applied. Destructive changes are in blockers.ts. Pure. */
import type { DeployedCluster } from '../state/terraform-state.js';
import { commandName, projectNoun } from '../../base/commands.mjs';
import { majority, toleratedFailures } from '../../cluster/quorum.js';
import { limitConflict } from '../../cluster/settings/limit-conflict.js';
import { limitChanges } from '../../cluster/settings/postgres.js';
import { networkProblems } from '../status/network.js';
import { verificationProblems } from '../status/verification-lines.js';
import { findNode, type ClusterView } from '../access/view.js';
import { keyWarnings } from './backups.js';
import { settingChanges } from './causes.js';
import { isTouched, type ClusterChanges, type NodeChange } from './changes.js';
import { delayWarnings } from './delay.js';
import { firewallWarnings } from './firewall.js';
import { machineWarnings, silentMachines } from './machines.js';
import { markerWarnings } from './marker.js';
import { networkWarnings } from './network.js';
import { preferenceWarnings } from './preferred-primary.js';
import type { Procedure } from './procedure.js';
import { withoutCredentials } from './redact.js';
import { declaredVoters, getsVote, isForReports } from './report-replicas.js';
import { doubt, refused, stopsAt, finding, type Facts, type Finding, type ReviewInput } from './situation.js';
import { containers, count, list } from './format.js';
import { passiveRole } from './standby.js';
import { unloggedLoss, unloggedWarnings } from './unlogged.js';
import { upgradeWarnings } from './upgrade.js';
import { weakenings } from './weakening.js';
import { zoneWarnings } from './zones.js';

export function warningsOf(input: ReviewInput, facts: Facts, procedure: Procedure): Finding[] {
  const { changes, obstacles, refusals = [] } = input;
  const isPassive = passiveRole(input, facts) !== undefined;
  // a standby cluster or a demoted one has no quorum, no writes and no archive of its own
  const needsPrimary = <T>(found: readonly T[]) => (isPassive ? [] : found);
  return [
    ...machineWarnings(input),
    ...refusals.map((refusal) => refusalWarning(withoutCredentials(refusal), changes)),
    ...obstacles.map((obstacle) => obstacleWarning(obstacle, facts.first || isPassive)),
    ...(facts.first ? [] : weakenings(changes).map((text) => finding(text))),
    ...needsPrimary(changes.backups === undefined ? [] : keyWarnings(changes.backups).map((text) => finding(text))),
    ...restoreWarnings(input),
    ...markerWarnings(input),
    ...needsPrimary(healthWarnings(input, facts)),
    ...needsPrimary(verificationWarnings(input)),
    ...needsPrimary(networkWarnings(input)),
    ...protectWarnings(input, facts),
    ...unloggedWarnings(input, facts),
    ...(procedure.interrupts ? [finding(procedure.writes)] : []),
    ...[
      ...needsPrimary(growWarnings(changes, facts)),
      ...needsPrimary(shrinkWarnings(input, facts)),
      ...needsPrimary(lossWarnings(changes.nodes, facts)),
      ...addressWarnings(input),
      ...delayWarnings(input, facts),
      ...firewallWarnings(input),
      ...(input.warnings ?? []),
      ...changes.opened,
      ...changes.tls.warnings,
      ...(input.catalog?.warnings ?? []),
    ].map((text) => finding(text)),
    ...needsPrimary(zoneWarnings(input, facts)),
    ...needsPrimary(preferenceWarnings(input, facts)),
    ...needsPrimary(upgradeWarnings(input)),
    ...needsPrimary(limitWarnings(changes.nodes, refusals)),
    ...memoryWarnings(changes.nodes),
    ...(changes.network === 'lost'
      ? [finding("The cluster's network is gone and is recreated; servers that run are not on it.")]
      : []),
    ...needsPrimary(otherWarnings(input)).map((text) => finding(text)),
    ...needsPrimary(comebackWarnings(changes, facts)),
    ...(input.catalog?.obstacles ?? []).map((obstacle) => catalogWarning(withoutCredentials(obstacle), changes)),
    ...(input.catalog?.unwritable ?? []).map((cause) =>
      finding(
        `In the way: ${cause}.`,
        'As things stand, the deploy fails at its end, where it writes the credentials.',
      ),
    ),
    // without a primary, the store and the roles are never checked, and no deploy could be Safe
    ...(isPassive && input.lacksRule !== true ? [] : uncheckedWarnings(input, facts)),
  ];
}

function refusalWarning(refusal: string, { hooks, nodes }: ClusterChanges): Finding {
  const isLate = hooks.rules === 'last' && nodes.some(({ action }) => action !== 'none' && action !== 'restarted');
  return isLate
    ? finding(`In the way: ${refusal}.`, 'As things stand, the deploy fails, but only after it has changed servers.')
    : refused(`The deploy refuses: ${refusal}.`);
}

/** The hook Catalog comes after everything that changes a server, and changes nothing if it finds an obstacle. */
function catalogWarning(obstacle: string, { hooks, nodes }: ClusterChanges): Finding {
  return hooks.rules === undefined && nodes.every(({ action }) => action === 'none')
    ? refused(`The deploy refuses: ${obstacle}.`)
    : finding(
        `In the way: ${obstacle}.`,
        'As things stand, the deploy fails after its work on the servers, and changes no role and no database.',
      );
}

/** The rules compare the declaration with the containers, and a volume alone tells neither. */
function comebackWarnings({ nodes }: ClusterChanges, { first }: Facts): Finding[] {
  const staying = nodes.filter(({ action }) => action !== 'added' && action !== 'removed');
  if (first || !staying.every(({ action }) => action === 'restored') || !staying.some(({ data }) => data === 'kept'))
    return [];
  return [
    doubt(
      'No server has a container, so nothing checks that raftPort, packages and preloadLibraries are those that the data ' +
        'was last used with. Make sure that they are: with another raftPort the servers do not find each other.',
    ),
  ];
}

/** Protect needs no healthy server, only a container in which it can run a command. */
function protectWarnings({ changes, situation }: ReviewInput, { first }: Facts): Finding[] {
  if (first || !changes.hooks.protects || situation.kind !== 'live' || silentMachines(situation).length > 0) return [];
  const idle = changes.nodes.filter(
    (node) =>
      node.action !== 'added' && !isTouched(node) && findNode(situation.view, node.id)?.docker.status !== 'running',
  );
  if (idle.length === 0) return [];
  return [
    finding(
      `protectData is recorded in every server, and ${containers(idle)} ${idle.length === 1 ? 'is' : 'are'} not running: see ${commandName('status')}.`,
      'As things stand, the deploy fails.',
    ),
  ];
}

function restoreWarnings({ restore }: ReviewInput): Finding[] {
  if (restore?.acts !== true) return [];
  return [
    ...(restore.warning === undefined ? [] : [finding(`${restore.warning}.`)]),
    doubt(
      `No volume has data, so the cluster begins with ${restore.source}, and with the passwords that it had then. That ` +
        'archive is only read. Only the restore shows whether it is whole.',
    ),
  ];
}

/** Safe is a promise that the deploy succeeds, so it needs every check. */
function uncheckedWarnings(
  { changes, situation, unchecked = [], stateOnly }: ReviewInput,
  { first }: Facts,
): Finding[] {
  const unread = situation.kind === 'unknown' && (first || !asksServers(changes));
  return [
    ...(changes.sentUnknown && !first
      ? [
          finding(
            'An earlier deploy did not finish, and no server tells which backup and reloadable settings it has. ' +
              'The declared ones replace them, and may be weaker.',
          ),
        ]
      : []),
    ...(stateOnly !== true && (unread || unchecked.length > 0)
      ? [doubt('The deploy may still fail: not everything could be checked (see "Not known").')]
      : []),
  ];
}

/**
 * Only the first deploy and npm start check for conflicts in advance; otherwise Docker fails on them. For a standby
 * cluster, the command deploy stops at them too.
 */
function obstacleWarning(obstacle: string, refuses: boolean): Finding {
  return refuses
    ? refused(`The deploy refuses: ${obstacle}.`)
    : finding(
        `In the way: ${obstacle}. ${commandName('start')} refuses that; plain cdktf deploy fails when that server's turn comes.`,
        'As things stand, the deploy fails.',
      );
}

/** The hooks check health themselves, and take no server down until the cluster is healthy. */
function healthWarnings({ changes, situation, stateOnly }: ReviewInput, facts: Facts): Finding[] {
  // that review never knows it, and says so once
  if (stateOnly === true) return [];
  const { first, voters, up, problems, stopped } = facts;
  if (first || situation.kind === 'absent' || !asksServers(changes) || silentMachines(situation).length > 0) return [];
  if (situation.kind === 'unknown') {
    return [
      doubt(
        'It is not known whether the cluster is healthy; the deploy checks, and stops before it changes a server if it is not.',
      ),
    ];
  }
  if (stopped) return [stoppedWarning(changes)];
  // these have warnings of their own
  const named = [...verificationProblems(situation.view), ...networkProblems(situation.view)];
  if (problems.every((problem) => named.includes(problem))) return [];
  if (up !== undefined && up < majority(voters.length) && !coversUnhealthy(changes, facts)) {
    return [
      stopsAt(
        `${up} of ${count(voters.length, 'voter')} answer, which is no majority, and the deploy stops there: bring the others back (${commandName('start')}) first.`,
      ),
    ];
  }
  return unhealthyWarnings(changes, facts, situation.view);
}

/** Before the hooks stop a server, they compare the servers that disagreed or have an older image. */
function verificationWarnings({ changes, situation }: ReviewInput): Finding[] {
  if (situation.kind !== 'live' || !asksServers(changes)) return [];
  const { view, comparison } = situation;
  const [problem] = verificationProblems(view);
  const unhealthy = problem === undefined ? [] : [finding(`The cluster is not healthy: ${problem}.`)];
  const stops = changes.nodes.some(({ action }) => action === 'replaced' || action === 'removed');
  if (!stops || comparison === undefined) return unhealthy;
  const cost = `That reads ${comparison.cost}, as a rough estimate.`;
  if (comparison.reason === 'disagreement')
    return [stopsAt(`The deploy compares the servers again, and stops unless they agree: ${problem ?? ''}. ${cost}`)];
  const why =
    comparison.reason === 'image'
      ? 'The servers have an image that could leave them with different data. The deploy compares them first'
      : 'The last verification of the data could not be read. If the deploy cannot read it either, it compares the servers first';
  return [
    ...unhealthy,
    doubt(`${why}, and stops before it replaces or removes a running server if they differ. ${cost}`),
  ];
}

/** Whether the deploy runs a hook that checks the entire cluster. */
function asksServers({ nodes, reloads, backups, unfinished }: ClusterChanges): boolean {
  const asking = nodes.some(({ action }) => action !== 'none' && action !== 'updated');
  return asking || reloads.length > 0 || backups !== undefined || unfinished.length > 0;
}

/** The join hook queries every declared server, and removing a member needs a majority. */
function needsAll({ nodes, reloads, backups, unfinished }: ClusterChanges): boolean {
  return (
    nodes.some(({ action }) => action === 'added' || action === 'removed') ||
    reloads.length > 0 ||
    backups !== undefined ||
    unfinished.length > 0
  );
}

function stoppedWarning(changes: ClusterChanges): Finding {
  const started = changes.nodes.filter(({ action }) => action === 'replaced' || action === 'restored');
  if (needsAll(changes)) {
    return stopsAt(
      `The cluster is stopped, and the deploy waits for its servers and then stops: start it with ${commandName('start')} first.`,
    );
  }
  const rest = started.length < changes.declared.length ? `; ${commandName('start')} starts the others` : '';
  return finding(`The cluster is stopped: the deploy starts ${containers(started)}${rest}.`);
}

/** Whether the deploy replaces, recreates or removes every unhealthy server. */
function coversUnhealthy({ nodes }: ClusterChanges, { unhealthy }: Facts): boolean {
  const going = nodes.filter(isTouched);
  return unhealthy.length > 0 && unhealthy.every((id) => going.some((node) => node.id === id));
}

/** Unhealthy servers that the deploy changes go first, without a wait. The deploy waits for the others to recover. */
function unhealthyWarnings(changes: ClusterChanges, facts: Facts, view: ClusterView): Finding[] {
  const { unhealthy, problems } = facts;
  const what = problems.join('; ');
  if (coversUnhealthy(changes, facts)) {
    const sentences = [
      { action: 'replaced', then: 'replaced first, and must get healthy before the next' },
      { action: 'restored', then: 'recreated first, and must get healthy before the next' },
      { action: 'removed', then: 'among those that leave' },
    ].flatMap(({ action, then }) => {
      const some = changes.nodes.filter((node) => node.action === action && unhealthy.includes(node.id));
      return some.length === 0 ? [] : [`${containers(some)} ${some.length === 1 ? 'is' : 'are'} ${then}`];
    });
    // No warning is needed if the deploy only recreates missing servers.
    const alone = changes.nodes.every(({ action }) => action === 'none' || action === 'restored');
    return alone && changes.reloads.length === 0
      ? []
      : [finding(`The cluster is not healthy (${what}): ${sentences.join('; ')}.`)];
  }
  const names = containers(view.nodes.filter(({ id }) => unhealthy.includes(id)));
  const who = unhealthy.length === 0 ? 'that' : names;
  return [stopsAt(`The cluster is not healthy, and the deploy waits for ${who} and then stops: ${what}.`)];
}

/** Growing from one server to two lowers availability. */
function growWarnings(changes: ClusterChanges, { voters }: Facts): string[] {
  const grows = changes.nodes.some((node) => node.action === 'added' || getsVote(node));
  if (declaredVoters(changes, { voters }).length !== 2 || voters.length !== 1 || !grows) return [];
  return [
    'Two servers keep two copies of the data, and both are needed: the loss of either stops writes. Three servers survive the loss of one.',
  ];
}

function shrinkWarnings(input: ReviewInput, facts: Facts): string[] {
  const { nodes } = input.changes;
  const { voters } = facts;
  const exception = unloggedLoss(input, facts) === undefined ? '' : ' Unlogged tables are an exception.';
  const removed = nodes.filter(({ action }) => action === 'removed');
  if (removed.length === 0) return [];
  const rest = voters.filter((id) => !removed.some((node) => node.id === id)).length;
  const may = toleratedFailures(rest);
  const volumes = removed
    .filter(({ data, abandoned }) => data === 'removed' && abandoned !== true)
    .map(({ volume }) => volume);
  const gone =
    volumes.length === 0
      ? []
      : [
          `${list(volumes)} ${volumes.length === 1 ? 'is' : 'are'} deleted with ${volumes.length === 1 ? 'its' : 'their'} data; ${rest === 1 ? 'one server' : `${rest} servers`} keep${rest === 1 ? 's' : ''} all of it.${exception}`,
        ];
  const added = nodes.filter((node) => node.action === 'added' && !isForReports(node, { voters }));
  if (added.length > 0)
    return [...gone, ...exchangeWarnings(removed, added, { may, before: toleratedFailures(voters.length) })];
  const less =
    may < toleratedFailures(voters.length) || rest === 1
      ? [
          `Afterwards ${may === 0 ? 'no server' : count(may, 'server')} may fail without stopping writes${rest === 1 ? ', and there is one copy of the data' : ''}.`,
        ]
      : [];
  return [...gone, ...less];
}

/** Servers leave before others join. The removal of a lost one costs nothing more. */
function exchangeWarnings(
  removed: readonly NodeChange[],
  added: readonly NodeChange[],
  { may, before }: { readonly may: number; readonly before: number },
): string[] {
  // With a negative number, no server stays that could fail.
  if (may >= before || may < 0) return [];
  const isAvoidable = removed.every(({ abandoned }) => abandoned !== true);
  return [
    `Until ${containers(added)} ${added.length === 1 ? 'has' : 'have'} joined, ${may === 0 ? 'no server' : count(may, 'server')} may fail without stopping writes.` +
      (isAvoidable ? ' To avoid that, add the new machine in one deploy, and let the old one leave in the next.' : ''),
  ];
}

function lossWarnings(nodes: readonly NodeChange[], { voters }: Facts): string[] {
  const lost = nodes.filter(({ data, action }) => data === 'lost' && action !== 'removed');
  // blockers.ts reports a lost majority.
  if (lost.length > toleratedFailures(voters.length)) return [];
  const restored = nodes.filter(({ action }) => action === 'restored');
  const copied =
    lost.length === 0
      ? []
      : [`The data of ${containers(lost)} is lost already; a copy of the primary's takes its place.`];
  const down = restored.length > 0 && restored.length > toleratedFailures(voters.length);
  const waiting = down ? [`So many servers are gone that writes wait until ${containers(restored)} are back.`] : [];
  return [...copied, ...waiting];
}

function addressWarnings({ changes: { addresses, nodes } }: ReviewInput): string[] {
  const causes = nodes.filter(isTouched).flatMap((node) => node.causes);
  const bound = causes.find(({ setting }) => setting === 'bindAddress');
  const moved = bound === undefined ? causes.some(({ setting }) => setting === 'postgresPort') : !isAny(bound.to);
  return [
    ...(bound !== undefined && isAny(bound.to)
      ? [
          'The ports are published on every address of this machine: any host that can reach it can reach PostgreSQL and Raft.',
        ]
      : []),
    ...(moved
      ? [
          `Clients have to use other addresses${addresses === undefined ? '' : ' (below)'}. Server by server they lose their connection to the old one, and while the deploy runs ` +
            'some servers have old and some new ones.',
        ]
      : []),
  ];
}

function isAny(address: string | undefined): boolean {
  return address === '0.0.0.0' || address === '::';
}

function limitWarnings(nodes: readonly NodeChange[], refusals: readonly string[]): Finding[] {
  const byName = new Map(settingChanges(nodes.flatMap((node) => node.causes)).map((change) => [change.name, change]));
  // one that has the new limits already was added by an interrupted deploy
  const existing = nodes.filter(({ action }) => action !== 'added' && action !== 'none');
  const conflict = limitConflict(limitChanges([...byName.values()]), existing.length);
  // the rules find this too, but only with Docker
  return conflict === undefined || refusals.length > 0 ? [] : [refused(`The deploy refuses: ${conflict}.`)];
}

function memoryWarnings(nodes: readonly NodeChange[]): Finding[] {
  const causes = nodes.flatMap((node) => node.causes);
  const memory = causes.find(({ setting, from, to }) => setting === 'memory' && megabytes(to) < megabytes(from));
  if (memory === undefined) return [];
  return [finding(`The memory limit falls to ${memory.to ?? '?'}: a server that needs more is killed.`)];
}

function megabytes(text: string | undefined): number {
  const number = Number.parseInt(text ?? '', 10);
  return Number.isNaN(number) ? Number.POSITIVE_INFINITY : number;
}

function otherWarnings({ prefix, changes, others, removed = [] }: ReviewInput): string[] {
  if (changes.deployed.length > 0) return [];
  return [
    ...others.map((other) => otherWarning(prefix, other)),
    ...removed.map(
      (other) =>
        `This plan also removes cluster ${other}. Another prefix is another cluster: ${prefix} starts empty, with new passwords.`,
    ),
  ];
}

function otherWarning(prefix: string, { prefix: other, servers, volumes }: DeployedCluster): string {
  return (
    `This is another cluster than ${other}, which this ${projectNoun} has deployed and which stays as it is, with ` +
    `${count(servers.length, 'server')} (${list(servers)}) and its data in ${list(volumes)}. Nothing of that is copied to ${prefix}. ` +
    `PGRAFT_PREFIX=${other} ${commandName('destroy')} removes it.`
  );
}
