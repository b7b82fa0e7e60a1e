import { describe, expect, it } from 'vitest';
import { findNode, pickNode, type ClusterView } from '../../../../scripts/access/view.js';
import { noAnswer } from '../../../../scripts/access/read-node.js';
import { whyNeeded } from '../../../../scripts/operations/leader/maintain-plan.js';
import { planSwitchover } from '../../../../scripts/operations/leader/switchover-plan.js';
import { failoverSafety } from '../../../../scripts/status/failover.js';
import { problemsOf, quorumOf, votersOf } from '../../../../scripts/status/health.js';
import { lostAdvice } from '../../../../scripts/status/machine-advice.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { withoutReportSettings } from '../../../../scripts/status/report-replicas.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { machinesAcross } from '../fake-machines.js';
import { healthyView, withNode } from '../fakes.js';
import { viewWithReportReplica } from '../report-view.js';

const view = viewWithReportReplica(4);
const { postgres, raft } = noAnswer('connection refused');
const down = withNode(view, 4, { postgres, raft });

function withoutItsStream(message?: string): ClusterView {
  const [primary, replica] = [findNode(view, 1)?.postgres, findNode(view, 4)?.raft];
  if (primary?.accepting !== true || replica?.available !== true) throw new Error('the view is not healthy');
  const silent = withNode(view, 1, { postgres: { ...primary, streams: primary.streams.slice(0, 2) } });
  return withNode(silent, 4, { raft: { ...replica, message } });
}

describe('a report replica', () => {
  it('is healthy without a vote, and is named', () => {
    expect([...problemsOf(view), ...remarksOf(view)]).toEqual([]);
    expect(statusPage(view)).toContain('Report replica: pgraft-replica3; it neither votes nor confirms');
  });

  it('is no problem while it lets a query finish, and is one if it does not stream for another reason', () => {
    const waiting = withoutItsStream('replay waits for a query, or is paused: it streams again when that has ended');
    expect(problemsOf(waiting)).toEqual([]);
    expect(remarksOf(waiting)).toEqual([expect.stringContaining('pgraft-replica3 gets no new rows')]);
    expect(problemsOf(withoutItsStream())).toEqual(['pgraft-replica3: does not stream from pgraft-primary']);
  });

  it('is a problem while it is down, but for no majority, failover or maintenance', () => {
    expect(problemsOf(down)).toHaveLength(1);
    expect(quorumOf(down)).toMatchObject({ voters: 3, up: 3, spare: 1 });
    expect(failoverSafety(down).safe).toBe(true);
    expect(whyNeeded(down, pickNode(down.nodes, '2'))).toBeUndefined();
  });

  it('counts as no voter while the members are not known, nor in the advice for lost machines', () => {
    expect(votersOf({ ...view, members: [] })).toEqual([1, 2, 3]);
    expect(lostAdvice(machinesAcross('abca'), [1, 4], view.members)).toContain('deploy with these hosts');
  });

  it('is no candidate of a switchover', () => {
    expect(planSwitchover(view).candidates.map(({ id }) => id)).toEqual([2, 3]);
    expect(() => planSwitchover(view, findNode(view, 4))).toThrow(
      'pgraft-replica3 is a report replica; so it cannot take over: choose replica1 or replica2',
    );
  });

  it('is a server like the others once a recovery has given it a vote', () => {
    const voting = withNode(healthyView(4), 4, { reportReplica: true });
    expect(planSwitchover(voting).candidates).toHaveLength(3);
    expect(remarksOf(voting)).toEqual([expect.stringMatching(/but votes.*reinit.* replica3 takes its vote away/)]);
  });

  it('differs in its own settings without a remark, which hides no other difference', () => {
    const of = (name: string, ...values: string[]) => ({
      name,
      values: values.map((value, index) => ({ id: index + 1, value })),
    });
    const others = [of('max_standby_archive_delay', '1s', '2s', '1s', '-1'), of('work_mem', '1', '1', '1', '2')];
    const own = of('max_standby_streaming_delay', '1s', '1s', '1s', '-1');
    expect(withoutReportSettings(view, [own, ...others])).toEqual(others);
  });
});
