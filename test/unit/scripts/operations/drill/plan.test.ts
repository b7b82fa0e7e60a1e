import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../../scripts/access/view.js';
import { lossIn } from '../../../../../scripts/operations/drill/missing-rows.js';
import { judge, notTriedIn, planSteps, type Choice } from '../../../../../scripts/operations/drill/plan.js';
import { whyUnready } from '../../../../../scripts/operations/drill/readiness.js';
import { skipped, type DrillResult, type StepResult } from '../../../../../scripts/operations/drill/result.js';
import { drillMarkdown, drillText } from '../../../../../scripts/operations/drill/table.js';
import { threeMachines } from '../../fake-machines.js';
import { healthyView, withNode } from '../../fakes.js';

const taken = (view: ClusterView, choice: Choice = {}) =>
  planSteps(view, choice).flatMap(({ step, skip }) => (skip === undefined ? step : []));
const faults = ['kill-primary', 'hang-primary', 'kill-standby', 'switchover'];

const kill: StepResult = {
  step: 'kill-primary',
  outcome: 'passed',
  server: 'db-primary',
  reasons: [],
  waits: [
    { kind: 'servers', milliseconds: 120 },
    { kind: 'pool', machine: 1, milliseconds: 300 },
    { kind: 'pool', machine: 2, milliseconds: 1_250 },
  ],
  acknowledged: 90,
  missing: 0,
  safeAfterMilliseconds: 2_500,
};
const none = { steps: [], defects: [], obstacles: [] };

describe('the steps of a drill', () => {
  it('take no server from a cluster that cannot lose one', () => {
    const onHosts = (count: number) => ({ ...healthyView(count), machines: threeMachines.slice(0, count) });
    expect(taken(onHosts(1), { reboots: true })).toEqual([]);
    expect(taken(onHosts(2), { reboots: true })).toEqual(['switchover']);
    expect(taken(onHosts(3), { reboots: true })).toEqual([...faults, 'reboot']);
  });

  it('count only the servers that vote', () => {
    const view = healthyView(3);
    const members = view.members.map((member) => ({ ...member, voter: member.id !== 3 }));
    expect(taken({ ...view, members })).toEqual(['switchover']);
  });

  it('reboot only on request, and never the one machine of all servers', () => {
    expect(taken({ ...healthyView(3), machines: threeMachines })).toEqual(faults);
    expect(taken(healthyView(3), { reboots: true })).toEqual(faults);
  });

  it('do not begin while failover is paused', () => {
    const view = healthyView(3);
    const raft = view.nodes[0]?.raft;
    if (raft?.available !== true) throw new Error('the primary answers');
    expect(whyUnready(view)).toEqual([]);
    expect(whyUnready(withNode(view, 1, { raft: { ...raft, failoverEnabled: false } })).join()).toContain('paused');
  });
});

describe('the verdict', () => {
  it('claims a restore only if one was made', () => {
    expect(judge({ ...none, steps: [kill, skipped('restore', 'backups are off')] })).toEqual({
      outcome: 'passed',
      problems: [],
      verdict: 'The cluster recovered from the fault, and lost no acknowledged row.',
    });
  });

  it('is incomplete if no step was taken, or one could not begin', () => {
    expect(judge({ ...none, steps: [skipped('restore', 'backups are off')] }).outcome).toBe('incomplete');
    expect(judge({ ...none, steps: [kill], obstacles: ['no room'] }).outcome).toBe('incomplete');
    expect(judge({ ...none, steps: [kill], obstacles: ['no room'] }).verdict).not.toContain('no problem');
  });

  it('is failed for a row that only one standby lacks', () => {
    const { missing, reasons } = lossIn([
      { where: 'db-primary', ids: [] },
      { where: 'db-replica2', ids: [7] },
    ]);
    expect(
      judge({ ...none, steps: [{ ...kill, outcome: 'failed', missing, reasons }], obstacles: ['no room'] }),
    ).toMatchObject({
      outcome: 'failed',
      problems: ['Kill the primary (db-primary): 1 acknowledged row is missing: db-replica2 lacks 1', 'no room'],
    });
  });
});

describe('the printed result', () => {
  const uncounted: StepResult = { step: 'hang-primary', outcome: 'failed', reasons: ['@ops <b>\x1b[2J'], waits: [] };
  const steps = [kill, uncounted, skipped('reboot', '--reboot was not given')];
  const result: DrillResult = {
    ...judge({ ...none, steps }),
    ...{ cluster: 'db', version: '0.4.0', startedAt: '2027-01-05T10:00:00.000Z', milliseconds: 50_000 },
    steps,
    notTried: notTriedIn(steps),
  };

  it('has the longest wait of any machine, and shows rows that were not counted as unknown', () => {
    expect(drillText(result).split('\n').slice(0, 4)).toEqual([
      '                               writes  writes          rows     rows  safe again',
      'step              server      servers    pool  acknowledged  missing       after  result',
      'Kill the primary  db-primary   0.12 s  1.25 s            90        0      2.50 s  passed',
      'Hang the primary  -                 -       -             -  unknown           -  failed',
    ]);
    expect(drillText(result)).toContain('The drill did not reboot a machine: --reboot was not given.');
  });

  it('shows the words of a server as they are, on a terminal and in Markdown', () => {
    expect(drillText(result)).toContain('@ops <b>\\u001b[2J');
    expect(drillMarkdown(result)).toContain('- Hang the primary: `@ops` `<b>\\u001b[2J`');
    expect(drillMarkdown(result)).toContain(
      '| Kill the primary | db-primary | 0.12 s | 1.25 s | 90 | 0 | 2.50 s | passed |',
    );
  });
});
