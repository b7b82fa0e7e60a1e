/** Pauses failover while the primary restarts in place (safety.md R18, R20, R49). */
import { commandName } from '../../../base/commands.mjs';
import { UserError } from '../../lib/errors.js';
import type { Sources } from '../../access/read.js';
import { hasTimedPause, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { canTimePause, endUntimedPause, lowersAfterRoll } from '../../migrations/untimed-pause.js';

const deadline = 20_000;
/** Seconds for the primary's stop and its new container. Its replay does not count: it leads again by then. */
const pauseLimit = 45;

/** Pauses failover. A pause that the user has set stays theirs to end. @throws UserError */
export async function pauseFailover({ sql }: Sources, view: ClusterView): Promise<void> {
  const primary = primaryOf(view);
  if (primary === undefined) throw new Error('failover is paused only for a primary');
  if (lowersAfterRoll(view))
    throw new UserError('a server has an older image, which would never end a pause of failover; deploy first');
  // otherwise the primary is the only voter, and no other server can take over
  if (canTimePause(view)) await setConfig({ sql }, primary, 'pause_limit', pauseLimit);
}

/** Ends a pause that a deploy has set, provided that there is a primary. */
export async function endPause({ sql, docker }: Pick<Sources, 'sql' | 'docker'>, view: ClusterView): Promise<void> {
  const primary = primaryOf(view);
  if (primary === undefined) return;
  if (hasTimedPause(primary)) return setConfig({ sql }, primary, 'pause_limit', 0);
  const enableFailover = async () => setConfig({ sql }, primary, 'failover_enabled', true);
  await endUntimedPause({ prefix: view.prefix, docker }, primary, enableFailover);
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
