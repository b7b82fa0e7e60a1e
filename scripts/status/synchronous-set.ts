/** Parses the primary's synchronous_standby_names: the standbys that must confirm a commit. Pure. */
import { synchronousCount } from '../../cluster/quorum.js';
import { nodeName } from '../../cluster/topology.js';
import { nameOfApplication } from '../access/read-node.js';
import { primaryOf, type ClusterView } from '../access/view.js';
import { mayLeadUnseen } from './health.js';

export interface SynchronousSet {
  /** How many of `standbys` must confirm; 0 when commits do not wait. */
  readonly needed: number;
  /** Names of nodes. */
  readonly standbys: readonly string[];
  /** The extension reports that every process that uses the setting has loaded it. */
  readonly inForce: boolean;
}

/** The current synchronous set; undefined while no server accepts writes. */
export function synchronousSetOf(view: ClusterView): SynchronousSet | undefined {
  const primary = primaryOf(view);
  if (primary?.postgres.accepting !== true || !primary.raft.available) return undefined;
  const inForce = primary.raft.synchronousInForce;
  if (primary.postgres.unqueried === undefined)
    return { ...readSynchronousNames(primary.postgres.synchronousNames), inForce };
  // what is in force, or is about to be, follows from the members
  const standbys = view.members.filter(({ id, voter }) => voter && id !== primary.id).map(({ id }) => nodeName(id));
  return { needed: synchronousCount(standbys.length + 1), standbys, inForce };
}

/** Parses `ANY 1 ("replica1_0a1b2c3d", "replica2_4e5f6a7b")`, the extension's format. A bare list means FIRST 1. */
export function readSynchronousNames(setting: string): Omit<SynchronousSet, 'inForce'> {
  const counted = /^\s*(?:any|first)?\s*(\d+)\s*\((.*)\)\s*$/is.exec(setting);
  const list = counted?.[2] ?? setting;
  const standbys = [...list.matchAll(/"([^"]*)"|([^\s,"]+)/g)].map(([, quoted, bare]) => nameOf(quoted ?? bare ?? ''));
  return { needed: standbys.length === 0 ? 0 : Number(counted?.[1] ?? 1), standbys };
}

/** `any 1 of replica1, replica2 (in force)`. */
export function synchronousSentence(view: ClusterView): string {
  const set = synchronousSetOf(view);
  if (mayLeadUnseen(view)) return 'not known, since the leader cannot be asked';
  if (set === undefined) return 'no standby, since no server accepts writes';
  const { needed, standbys, inForce } = set;
  const who = needed === 0 ? 'no other server' : `any ${needed} of ${standbys.join(', ')}`;
  return `${who} (${inForce ? 'in force' : 'not in force yet'})`;
}

/** A voter that has not reported its name yet appears as `<id>_unknown`, which matches no standby. */
function nameOf(application: string): string {
  const unknown = /^(\d+)_unknown$/.exec(application)?.[1];
  return unknown === undefined ? nameOfApplication(application) : `node ${unknown} (not heard of yet)`;
}
