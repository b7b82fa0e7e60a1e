/** Removes a member from a running cluster, after a switchover if it leads. Terraform then deletes its container. */
import { commandName } from '../../../base/commands.mjs';
import type { InputOf } from '../../../cluster/hooks.js';
import { isGivenUp } from '../../../cluster/hosts.js';
import { debounce } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { nestedReport } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { votersOf } from '../../status/health.js';
import { notYetIn } from '../../status/outlook.js';
import { openWatch, readCluster } from '../../access/read.js';
import { findNode, isReportReplica, primaryOf, type ClusterView } from '../../access/view.js';
import { describeHolder, existing, type DepartureTools } from './departure-tools.js';
import { isMember, whyLeavingIsDone } from './departure.js';
import { findData } from '../backups/find-data.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { spareStandby } from '../clients/hold-clients.js';
import { endPause } from '../leader/pause.js';
import { candidateFor, majorityGuard, stoppedFor, whyNotRemovable } from './remove-member-plan.js';
import { whyLostForGood } from '../../status/machine-advice.js';
import { otherMembers } from './roll-plan.js';
import { switchover } from '../leader/switchover.js';

/** The removal may have to wait while other servers are replaced, each under its own deadline. */
const deadlines = { leaving: 300_000, call: 60_000, settled: 60_000, lock: 180_000, stopped: 20_000 };
const fix = `it was not removed and keeps running; fix the cause (${commandName('status')} tells more), then deploy again`;

/** @throws UserError when the server is still a member, or its group has no majority */
export async function removeMember(input: InputOf<'leave'>, tools: DepartureTools): Promise<void> {
  const { live, report, cluster, lock } = tools;
  const { node: id, container } = input;
  const view = await readCluster(live);
  // after the loss of all machines, the new servers begin another group from a backup
  const isOfFormerGroup = isGivenUp(cluster.machines, id) && view?.members.length === 0 && (await beginsAgain(tools));
  const member = input.present === 'yes' && !isOfFormerGroup && isMember(view, id, live.secrets?.formed);
  const done = whyLeavingIsDone(input, { member });
  if (done !== undefined) {
    report.note(`nothing to do: ${done}`);
    return;
  }
  if (live.sql === undefined) {
    throw new UserError(
      `${container} cannot leave: the secrets are neither in this directory nor on a server that runs; start the servers, then deploy again`,
    );
  }
  const first = existing(view, cluster.prefix);
  const declared = cluster.nodes.map((node) => node.id);
  const remembered = (live.secrets?.members ?? []).filter((other) => !isReportReplica(first, other));
  const voters = first.members.length > 0 ? votersOf(first) : remembered;
  const lost = voters.filter((voter) => isGivenUp(cluster.machines, voter));
  const guard = whyLostForGood(voters, lost) ?? majorityGuard(first, declared, cluster);
  if (guard !== undefined) throw new UserError(guard);
  await tools.expectAgreement();
  await endPause(live, first);
  const node = findNode(first, id);
  if (node !== undefined) await spareStandby(live, node);
  const look = openWatch(live, live.clock);
  const waiting = { fix, clock: live.clock };
  const staysStopped = debounce(deadlines.stopped, live.clock);
  try {
    await report.step(`${container} has left the Raft group`, async (progress) =>
      waitUntil(`${container} to leave`, async () => tryToRemove(progress), {
        ...waiting,
        deadline: deadlines.leaving,
        every: 250,
        progress,
      }),
    );
    await report.step('the servers that remain are a majority and accept writes', async (progress) =>
      waitUntil(`the remaining servers to accept writes without ${container}`, async () => settled(), {
        ...waiting,
        deadline: deadlines.settled,
        progress,
      }),
    );
  } finally {
    lock.release(id);
  }

  async function tryToRemove(progress: (line: string) => void): Promise<ProbeResult<true>> {
    tools.expectRun();
    const now = existing(await look(), cluster.prefix);
    if (!isMember(now, id, true)) return found(true);
    const reason = whyNotRemovable(now, id);
    if (reason !== undefined) {
      // another hook may need the lock to bring the other servers back
      lock.release(id);
      return blocked(now, reason);
    }
    staysStopped(false);
    const holder = lock.take({ node: id, container, what: 'leaves the cluster' }, deadlines.lock);
    if (holder !== undefined && holder.node !== id) return notYet(describeHolder(holder, container, tools.now()));
    if (primaryOf(now)?.id === id) {
      await transferLeadership(now, progress);
      return notYet('leadership went to a server that stays');
    }
    return remove(now);
  }

  /** A container is also down while it is replaced, so fail only if it stays stopped. */
  function blocked(now: ClusterView, reason: string): ProbeResult<never> {
    const idle = lock.holder() === undefined;
    const stopped = idle ? stoppedFor(now, id) : [];
    if (!staysStopped(stopped.length > 0)) return notYetIn(now, reason, idle ? otherMembers(now, id) : []);
    const names = stopped.map((node) => node.container).join(', ');
    throw new UserError(
      `${container} cannot leave: ${reason}; it was not removed and keeps running. Nobody has started ${names} meanwhile, ` +
        `and a majority of the other servers has to run; start each with docker start or ${commandName('start')}, then deploy again`,
    );
  }

  async function transferLeadership(now: ClusterView, progress: (line: string) => void): Promise<void> {
    const candidate = candidateFor(now, id, declared);
    if (candidate === undefined) throw new Error(`${container} leads, and no server that stays can take over`);
    await switchover(live, { to: candidate.name, report: nestedReport(progress) });
    if (node !== undefined) await spareStandby(live, node);
  }

  /** The leader waits for the WAL barrier (R13) before it answers. */
  async function remove(now: ClusterView): Promise<ProbeResult<true>> {
    const endpoint = primaryOf(now)?.endpoint;
    if (live.sql === undefined || endpoint === undefined) return notYet('the primary cannot be asked');
    try {
      await live.sql.query(endpoint, 'select pgraft_remove_node($1)', { values: [id], deadline: deadlines.call });
    } catch (error) {
      return notYet(`pgraft_remove_node: ${messageOf(error)}`);
    }
    return notYet('its removal is committed, and not seen yet');
  }

  async function settled(): Promise<ProbeResult<true>> {
    const now = existing(await look(), cluster.prefix);
    if (isMember(now, id, true)) return notYet('it is a member still');
    const primary = primaryOf(now);
    if (primary?.raft.available !== true) return notYet('no server accepts writes');
    return primary.raft.synchronousInForce
      ? found(true)
      : notYet("the primary's list of standbys that must confirm commits is not in force yet");
  }
}

/** A checkout that had the lost cluster's secrets has marked them as not formed. A new one has none, and reads the volumes. */
async function beginsAgain({ live, cluster }: DepartureTools): Promise<boolean> {
  if (live.secrets !== undefined) return !live.secrets.formed;
  const isRequested = requestedRestore(cluster) !== undefined || cluster.beginEmpty !== undefined;
  return isRequested && (await findData(cluster, live.docker)) === undefined;
}
