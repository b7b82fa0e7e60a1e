/** The links between the servers, as they measure them: which are broken, and whether a failover survives that. Pure. */
import { majority } from '../../cluster/quorum.js';
import { findNode, primaryOf, type ClusterView, type LinkView, type NetworkView } from '../access/view.js';

const remedy = 'check the firewalls and routes between them';

/** Why no standby of `ready` could take over, if broken links are the cause. */
export function apartReason(view: ClusterView, ready: readonly number[]): string | undefined {
  const { broken = [] } = networkOf(view) ?? {};
  if (ready.length < needed(view) || canTakeOver(view, ready, broken)) return undefined;
  const names = among(ready, broken).map((link) => linkText(view, link));
  return `no standby could take over, because ${names.join(', and ')}; ${remedy}`;
}

/** Broken links make a cluster unhealthy if they alone would turn the loss of the primary into an outage. */
export function networkProblems(view: ClusterView): string[] {
  const reason = apartReason(view, standbysOf(view));
  return reason === undefined ? [] : [reason];
}

/** The broken links that networkProblems() does not name. */
export function networkRemarks(view: ClusterView): string[] {
  const { broken = [] } = networkOf(view) ?? {};
  const named = networkProblems(view).length === 0 ? [] : among(standbysOf(view), broken);
  const names = broken.filter((link) => !named.includes(link)).map((link) => linkText(view, link));
  return names.length === 0 ? [] : [`${names.join(', and ')}; ${remedy}`];
}

/** A sentence if a failover depends on links of which nothing is known. */
export function uncheckedLinks(view: ClusterView): string | undefined {
  const network = networkOf(view);
  const standbys = standbysOf(view).filter((id) => findNode(view, id)?.raft.available === true);
  const { broken = [], unchecked = [] } = network ?? {};
  if (!canTakeOver(view, standbys, broken)) return undefined;
  if (network !== undefined && canTakeOver(view, standbys, [...broken, ...unchecked])) return undefined;
  const cause =
    network === undefined ? 'the primary runs an older version' : 'one has just started, or runs an older version';
  return `it was not checked whether the standbys reach each other: ${cause}`;
}

/** The primary's picture: it hears every standby that streams. */
function networkOf(view: ClusterView): NetworkView | undefined {
  const raft = primaryOf(view)?.raft;
  return raft?.available === true ? raft.network : undefined;
}

function standbysOf(view: ClusterView): number[] {
  const primary = primaryOf(view);
  return primary === undefined
    ? []
    : view.members.filter(({ id, voter }) => voter && id !== primary.id).map(({ id }) => id);
}

function needed({ members }: ClusterView): number {
  return majority(Math.max(members.filter(({ voter }) => voter).length, 1));
}

/** As core/availability.c decides it: one standby, and enough others that elect it and stream from it. */
function canTakeOver(view: ClusterView, standbys: readonly number[], lacking: readonly LinkView[]): boolean {
  const lacks = (from: number, to: number, port: LinkView['port']) =>
    lacking.some((link) => link.from === from && link.to === to && link.port === port);
  const follows = (id: number, candidate: number) =>
    !lacks(id, candidate, 'raft') && !lacks(candidate, id, 'raft') && !lacks(id, candidate, 'postgres');
  return standbys.some((candidate) => standbys.filter((id) => follows(id, candidate)).length >= needed(view));
}

function among(ids: readonly number[], links: readonly LinkView[]): LinkView[] {
  return links.filter(({ from, to }) => ids.includes(from) && ids.includes(to));
}

function linkText(view: ClusterView, { from, to, port, number }: LinkView): string {
  const name = (id: number) => findNode(view, id)?.container ?? `node ${id}`;
  const which = `${port === 'raft' ? 'Raft' : 'PostgreSQL'} port${number === undefined ? '' : ` ${number}`}`;
  return `${name(from)} does not reach ${which} of ${name(to)}`;
}
