/** Pauses failover while the primary restarts in place (safety.md R18, R20, R49). */
import { commandName } from '../../../base/commands.mjs';
import { UserError } from '../../lib/errors.js';
import type { PauseNote } from '../../access/pause-record.js';
import type { Sources } from '../../access/read.js';
import { canTimePause, hasTimedPause, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';

const deadline = 20_000;
/** Seconds for the primary's stop and its new container. Its replay does not count: it leads again by then. */
const pauseLimit = 45;

/** Pauses failover. A pause that the user has set stays theirs to end. */
export async function pauseFailover({ sql }: Sources, view: ClusterView, note: PauseNote): Promise<void> {
  const primary = primaryOf(view);
  if (primary === undefined) throw new Error('failover is paused only for a primary');
  if (canTimePause(view)) return setConfig({ sql }, primary, 'pause_limit', pauseLimit);
  if (!primary.raft.available || !primary.raft.failoverEnabled) return;
  // record it first: an unrecorded pause would never be ended
  await note.write();
  await setConfig({ sql }, primary, 'failover_enabled', false);
}

/** Ends a pause that we have set, provided that there is a primary. */
export async function endPause({ sql }: Pick<Sources, 'sql'>, view: ClusterView, note: PauseNote): Promise<void> {
  const primary = primaryOf(view);
  if (primary === undefined) return;
  if (hasTimedPause(primary)) return setConfig({ sql }, primary, 'pause_limit', 0);
  // another checkout may have set this pause, or ended ours before the user set one
  if (primary.raft.available && !primary.raft.failoverEnabled) await note.refresh();
  if (!note.read()) return;
  await setConfig({ sql }, primary, 'failover_enabled', true);
  await note.forget();
}

async function setConfig(
  { sql }: Pick<Sources, 'sql'>,
  { endpoint, container }: NodeView,
  key: 'failover_enabled' | 'pause_limit',
  value: boolean | number,
) {
  if (sql === undefined || endpoint === undefined) {
    throw new UserError(`${container} cannot be asked to set ${key} to ${String(value)}; see ${commandName('status')}`);
  }
  await sql.query(endpoint, `select pgraft_set_config('${key}', $1)`, {
    values: [String(value)],
    deadline,
  });
}
