/** The zones of the machines of `hosts`, and which of them a cluster can lose. Pure. */
import type { Machine } from './hosts.js';
import { quorumState } from './quorum.js';

export interface Zone {
  readonly name: string;
  /** Of its servers, rising. */
  readonly ids: readonly number[];
}

export type Placed = Pick<Machine, 'id' | 'zone'>;

/** Those that have one of `servers`, by name; none if the machines have no zones. */
export function zonesOf(machines: readonly Placed[] | undefined, servers: readonly number[]): Zone[] {
  const own = (machines ?? []).filter(({ id }) => servers.includes(id));
  const names = [...new Set(own.flatMap(({ zone }) => zone ?? []))].sort();
  return names.map((name) => ({ name, ids: own.filter(({ zone }) => zone === name).map(({ id }) => id) }));
}

/** The voters that are left without `zone`. One whose zone is not known may be in it. */
export function votersOutside(zone: string, machines: readonly Placed[], voters: readonly number[]): number[] {
  return voters.filter((id) => (machines.find((machine) => machine.id === id)?.zone ?? zone) !== zone);
}

/** Whether a majority of `voters` is left when `zone` fails, beside the servers that are `down`. */
export function mayZoneFail(
  zone: string,
  machines: readonly Placed[],
  voters: readonly number[],
  down: readonly number[] = [],
): boolean {
  const left = votersOutside(zone, machines, voters);
  return quorumState(voters, [...down, ...voters.filter((id) => !left.includes(id))]).writable;
}
