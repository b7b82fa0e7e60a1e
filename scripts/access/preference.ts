/** The preferred primaries in the Raft log, as the setting pgraft.preference shows them (safety.md R43). */
import * as z from 'zod';
import type { NodeView } from './view.js';

const schema = z.object({
  ids: z.array(z.int()).readonly(),
  /** A manual switchover has stopped the return. */
  rests: z.boolean(),
  /** Each has doubled the wait. */
  returns: z.int(),
  /** This and the rest are known to the primary only (core/return_policy.h). */
  state: z.string(),
  /** 0 if there is none. */
  candidate: z.int(),
  /** What is left of the wait. */
  seconds: z.int(),
});

export type Preference = Readonly<z.infer<typeof schema>>;

/** Undefined if no server is preferred. */
export function readPreference(json: unknown): Preference | undefined {
  return typeof json === 'string' && json !== '' ? schema.parse(JSON.parse(json)) : undefined;
}

export function preferenceOf(node: NodeView | undefined): Preference | undefined {
  return node?.raft.available === true ? node.raft.preference : undefined;
}

/**
 * Transfers leadership to server $1.
 *
 * @param isManual it stops the return to a preferred primary
 */
export function transferStatement(primary: NodeView, isManual = false): string {
  // a server without a preference may be of a version that lacks the setting
  return isManual || preferenceOf(primary) === undefined
    ? 'select pgraft_transfer_leadership($1)'
    : "select pgraft_transfer_leadership($1) from set_config('pgraft.manual_switchover', 'off', true)";
}
