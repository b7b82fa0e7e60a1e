/** Decides whether a server can be taken out of service now. Pure. */
import { commandName } from '../../../base/commands.mjs';
import { majority } from '../../../cluster/quorum.js';
import { UserError } from '../../lib/errors.js';
import { noPrimaryPhrase, whyNoPrimary } from '../../status/failover.js';
import { ownProblemsOf, problemOf, problemsOf, votersOf } from '../../status/health.js';
import { standbyOf, whyNoLogin } from '../../status/standby.js';
import { isReportReplica, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { wayToThree } from './three-servers.js';

const unchanged = 'it was not touched';

/** For the maintenance of all servers. The primary comes last, so that it moves once. @param done by id */
export function remainingServers(view: ClusterView, done: readonly number[]): NodeView[] {
  const left = view.nodes.filter(({ id }) => !done.includes(id));
  const isPrimary = ({ id }: NodeView) => id === primaryOf(view)?.id;
  return [...left.filter((node) => !isPrimary(node)), ...left.filter(isPrimary)];
}

/** @throws UserError when writes would stop without `node`, or the cluster is unhealthy */
export function expectCanStop(view: ClusterView, node: NodeView): void {
  const reason = whyNeeded(view, node);
  if (reason !== undefined) throw new UserError(`${node.container} cannot go out of service now: ${reason}`);
}

/** Why `node` must stay in service; undefined when it can be stopped. */
export function whyNeeded(view: ClusterView, node: NodeView): string | undefined {
  if (standbyOf(view) !== undefined) return whyNeededInStandby(view, node);
  const voters = votersOf(view);
  if (voters.length === 1 && voters[0] === node.id) {
    return `it is the only server that votes; you need three servers (${wayToThree(view)}) to maintain one while writes go on; ${unchanged}`;
  }
  if (primaryOf(view) === undefined) {
    return `${noPrimaryPhrase(view)}: ${whyNoPrimary(view)}; ${unchanged}`;
  }
  const others = voters.filter((id) => id !== node.id);
  const healthy = others.filter((id) => problemOf(view, id) === undefined);
  // writes go on whatever state a report replica is in
  const nodes = view.nodes.filter(({ id }) => id === node.id || !isReportReplica(view, id));
  const troubles = problemsOf({ ...view, nodes }).join('; ');
  const needed = majority(voters.length);
  if (healthy.length === 0)
    return `it is the last healthy server: ${troubles}; bring the others back first; ${unchanged}`;
  if (healthy.length < needed) return `${tooFew(view, healthy.length, voters.length, needed, troubles)}; ${unchanged}`;
  return troubles === '' ? undefined : notHealthy(troubles);
}

/** No write waits for it, so even the only server may stop. */
function whyNeededInStandby(view: ClusterView, { postgres }: NodeView): string | undefined {
  const troubles = ownProblemsOf(view).join('; ');
  if (troubles !== '') return notHealthy(troubles);
  return postgres.accepting ? undefined : `${whyNoLogin(postgres.problem)}; ${unchanged}`;
}

function notHealthy(troubles: string): string {
  return `the cluster is not healthy: ${troubles}; fix that first (${commandName('status')}, ${commandName('logs')} tell more); ${unchanged}`;
}

function tooFew(view: ClusterView, left: number, voters: number, needed: number, troubles: string): string {
  const quorum = `without it, ${left} of ${voters} voters would be left, but a majority needs ${needed}, so writes would stop`;
  if (troubles === '')
    return `${quorum}; you need three servers (${wayToThree(view)}) to maintain one while writes go on`;
  return `${quorum}: ${troubles}; bring the others back first`;
}
