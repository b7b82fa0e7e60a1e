/** Pauses failover while the primary restarts in place (safety.md R18, R20). */
import { commandName } from '../../../base/commands.mjs';
import { UserError } from '../../lib/errors.js';
import type { PauseNote } from '../../access/pause-record.js';
import type { Sources } from '../../access/read.js';
import { primaryOf, type ClusterView, type NodeView } from '../../access/view.js';

const deadline = 20_000;

/** Pauses failover. A pause that the user has set stays theirs to end. */
export async function pauseFailover({ sql }: Sources, primary: NodeView, note: PauseNote): Promise<void> {
  if (!primary.raft.available || !primary.raft.failoverEnabled) return;
  // record it first: an unrecorded pause would never be ended
  await note.write();
  await setFailover({ sql }, primary, false);
}

/** Ends a pause that we have set, provided that there is a primary. */
export async function endPause({ sql }: Pick<Sources, 'sql'>, view: ClusterView, note: PauseNote): Promise<void> {
  const primary = primaryOf(view);
  if (primary === undefined) return;
  // another checkout may have set this pause, or ended ours before the user set one
  if (primary.raft.available && !primary.raft.failoverEnabled) await note.refresh();
  if (!note.read()) return;
  await setFailover({ sql }, primary, true);
  await note.forget();
}

async function setFailover({ sql }: Pick<Sources, 'sql'>, { endpoint, container }: NodeView, enabled: boolean) {
  if (sql === undefined || endpoint === undefined) {
    throw new UserError(
      `${container} cannot be asked to ${enabled ? 'enable' : 'pause'} failover; see ${commandName('status')}`,
    );
  }
  await sql.query(endpoint, "select pgraft_set_config('failover_enabled', $1)", {
    values: [String(enabled)],
    deadline,
  });
}
