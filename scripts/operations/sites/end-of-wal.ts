/** Where the WAL of a demoted cluster ends (safety.md R46). Pure. */
import { majority } from '../../../cluster/quorum.js';
import type { Demotion } from '../../access/site.js';
import { positionOf } from '../../lib/lsn.js';
import { readPosition } from '../recovery/survey.js';

interface Stopped {
  readonly id: number;
  readonly container: string;
  /** The output of `pgraft-node position`. */
  readonly value: string;
}

type End = NonNullable<Demotion['end']> & { readonly container: string };

function wholeOf(servers: readonly Stopped[]): End[] {
  return servers.flatMap(({ id, container, value }) => {
    const { data, term = 0, lsn = '' } = readPosition(value) ?? {};
    return data === 'whole' && lsn !== '' ? [{ id, container, term, lsn }] : [];
  });
}

/**
 * The server with every acknowledged commit: any majority of the voters has one (R1, R6).
 *
 * @returns undefined unless a majority has whole data
 */
export function newestOf(servers: readonly Stopped[], { voters }: Pick<Demotion, 'voters'>): End | undefined {
  const whole = wholeOf(servers);
  if (whole.filter(({ id }) => voters.includes(id)).length < majority(voters.length)) return undefined;
  return whole.toSorted(newestFirst)[0];
}

/**
 * The server that archives, and how far. The archive takes no second copy of a segment, so a later run asks for no more than an
 * earlier one. What a server has beyond the newest of a majority was never acknowledged.
 */
export function endOf(servers: readonly Stopped[], demotion: Pick<Demotion, 'voters' | 'end'>): End | undefined {
  const { end } = demotion;
  const newest = newestOf(servers, demotion);
  if (newest === undefined || end === undefined) return newest;
  const giver = wholeOf(servers).find(({ id }) => id === end.id) ?? newest;
  return isBeyond(giver, end) ? { ...giver, lsn: end.lsn } : giver;
}

/** The servers, in the order in which an undo starts them. */
interface Election {
  /** A bare majority, the newest voter first. A larger group could elect without it, and abandon WAL that the archive has. */
  readonly electors: readonly End[];
  readonly others: readonly Stopped[];
  /** Their WAL goes beyond the archive's copy of its segment, so as primary they would leave a gap there. None if a majority needs one. */
  readonly late: readonly End[];
}

export function electionOf(servers: readonly Stopped[], demotion: Pick<Demotion, 'voters' | 'end'>): Election {
  const { voters, end } = demotion;
  const without = (some: readonly End[]) => servers.filter(({ id }) => !some.some((server) => server.id === id));
  const beyond = wholeOf(servers).filter((server) => isBeyond(server, end) || server.term > (end?.term ?? Infinity));
  const late = newestOf(without(beyond), demotion) === undefined ? [] : beyond;
  const electors = wholeOf(without(late))
    .filter(({ id }) => voters.includes(id))
    .toSorted(newestFirst)
    .slice(0, majority(voters.length));
  return { electors, others: without([...electors, ...late]), late };
}

function newestFirst(one: End, other: End): number {
  return other.term - one.term || positionOf(other.lsn) - positionOf(one.lsn);
}

function isBeyond({ term, lsn }: End, end: Demotion['end']): boolean {
  return end?.term === term && positionOf(lsn) > positionOf(end.lsn);
}
