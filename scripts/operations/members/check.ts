/** Checks a server whose container was just created. The check depends on whether it is a member. */
import { commandName } from '../../../base/commands.mjs';
import { debounce, type Clock } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { RollingUpdateLock } from '../../lib/rolling-update-lock.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Docker } from '../../access/docker.js';
import { hopelessSentence, problemOf, quorumOf, votersOf } from '../../status/health.js';
import type { NodeState } from '../../access/node-state.js';
import { notYetIn } from '../../status/outlook.js';
import type { Sql } from '../../access/sql.js';
import { findNode, primaryOf, type ClusterView } from '../../access/view.js';
import { sendBackupLines } from '../backups/backup-settings.js';
import {
  openRefusalDetector,
  seeLogs,
  sendSecrets,
  sendSettings,
  waitForState,
  type SecretsToSend,
} from '../shared/node-commands.js';
import { endPause } from '../leader/pause.js';
import { repairReplicationRole } from '../../migrations/replication-role.js';

export interface CheckTools {
  readonly docker: Docker;
  readonly clock: Clock;
  readonly report: Report;
  /** Reads the current state of the cluster. */
  readonly look: () => Promise<ClusterView | undefined>;
  /** What this machine remembers. */
  readonly known: { readonly formed: boolean; readonly members: readonly number[] };
  /** Sent to a member that lost its volume; undefined when neither this machine nor a server has them. */
  readonly secrets: SecretsToSend['secrets'] | undefined;
  readonly nodes: SecretsToSend['nodes'];
  /** The lock that its Roll has taken. */
  readonly lock: RollingUpdateLock;
  readonly sql: Sql | undefined;
  /** Settings that need no restart, for a server that does not have them yet. */
  readonly reloadable: string;
  /** The backup settings for such a server. @default - backups are off */
  readonly backup?: readonly string[];
}

export type Membership = 'member' | 'newcomer' | 'lost';

// clone time grows with the data
const deadlines = { answer: 60_000, healthy: 120_000, copied: 3_600_000, hopeless: 10_000 };

/** Classifies a server by its own state and the known members. Pure. */
export function membershipOf(
  id: number,
  state: NodeState,
  { formed, members }: { formed: boolean; members: readonly number[] },
): Membership {
  if (state.formation === 'consumed' && state.data === 'present') return 'member';
  // a server with a formation token is part of a bootstrap in progress, which the Join hook continues
  if (!formed || state.formation === 'token') return 'newcomer';
  return members.includes(id) ? 'lost' : 'newcomer';
}

/** A server whose container was just created. */
export interface Checked {
  readonly id: number;
  readonly container: string;
}

/**
 * Waits until a member is healthy again or a new server answers, then releases the rolling-update lock.
 *
 * A member that lost its volume gets the secrets again. It clones the data, and the leader re-adds it.
 *
 * @throws UserError when the server refuses to start, the secrets are missing, or a deadline passes. No other server
 *   gets the lock in this deploy then
 */
export async function checkNode(node: Checked, tools: CheckTools): Promise<void> {
  const { lock } = tools;
  lock.update(node.id, { what: 'is started', limit: deadlines.answer + deadlines.healthy });
  try {
    const view = await checkHealth(node, tools);
    if (view !== undefined) await endPause(tools, view);
  } catch (error) {
    lock.update(node.id, { what: 'was replaced,', failed: messageOf(error) });
    throw error;
  }
  lock.release(node.id);
}

/** @returns the view in which it is healthy; undefined for a new server */
async function checkHealth({ id, container }: Checked, tools: CheckTools): Promise<ClusterView | undefined> {
  const { docker, clock, report, look, known, backup = [] } = tools;
  const seeLog = seeLogs(container, docker);
  const fix = `${seeLog}; no other server was replaced after it: fix that, or set back what was changed, then deploy again`;
  const refusal = openRefusalDetector(clock);
  const state = await report.step(`${container} answers`, async (progress) =>
    waitForState(container, docker, { deadline: deadlines.answer, fix: seeLog, clock, progress }),
  );
  const membership = await currentMembership();
  // needed before its first start: the Join hook sends settings only when they change
  if (membership !== 'member' && tools.reloadable !== '') await sendSettings(container, tools);
  if (membership !== 'member' && backup.length > 0) await sendBackupLines([container], backup, docker);
  if (membership === 'newcomer') return undefined;
  if (membership === 'lost' && state.configured === 'no') {
    await report.step(`${container} lost its volume, and gets the secrets again`, async () => resendSecrets());
  }
  let repairTried = false;
  return report.step(`${container} is healthy`, async (progress) => {
    const lasts = debounce(deadlines.hopeless, clock);
    const probe = async () => {
      const view = await look();
      if (view === undefined) return notYet('no container of the cluster is left');
      const node = findNode(view, id);
      const refused = refusal(node?.entryPoint);
      if (refused !== undefined) throw new UserError(`${container} refuses to start: ${refused}; ${fix}`);
      const hopeless = view.members.length > 0 ? hopelessSentence(view, votersOf(view)) : undefined;
      if (lasts(hopeless !== undefined)) throw new UserError(`${container} cannot become healthy: ${hopeless}`);
      const problem = problemOf(view, id);
      if (problem === undefined || lacksOnlyQuorum(view, id)) return found(view);
      if (!repairTried && primaryOf(view) !== undefined) {
        repairTried = true;
        const failure = await repairReplicationRole(view, tools);
        if (failure !== undefined) report.note(failure);
      }
      return notYetIn(view, problem, [id]);
    };
    const deadline = membership === 'lost' ? deadlines.copied : deadlines.healthy;
    tools.lock.update(id, { limit: deadline });
    return waitUntil(`${container} to be healthy`, probe, { deadline, fix: fix, clock, progress });
  });

  async function resendSecrets(): Promise<void> {
    const { secrets, nodes } = tools;
    if (secrets !== undefined) return sendSecrets(container, { docker, secrets, nodes });
    throw new UserError(
      `${container} has lost its volume, and its secrets are neither here nor on a server that runs; start the others (${commandName('start')}), then deploy again`,
    );
  }

  /** The Raft group's member list wins; the list on this machine is the fallback. */
  async function currentMembership(): Promise<Membership> {
    const first = membershipOf(id, state, known);
    if (state.formation === 'token' || (first === 'member' && known.members.includes(id))) return first;
    const members = (await look())?.members.map((member) => member.id) ?? [];
    if (members.length === 0) return first;
    // a server may have finished its clone without ever being added
    if (first === 'member') return members.includes(id) ? 'member' : 'newcomer';
    return membershipOf(id, state, { formed: true, members });
  }
}

/** The server runs, but no majority answers. It cannot become healthy until the others are replaced after it. */
function lacksOnlyQuorum(view: ClusterView, id: number): boolean {
  const { up, needed } = quorumOf(view);
  return up < needed && findNode(view, id)?.raft.available === true;
}
