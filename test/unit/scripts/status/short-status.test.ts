import { describe, expect, it } from 'vitest';
import type { NodeState } from '../../../../scripts/access/node-state.js';
import type { ClusterView, NodeView } from '../../../../scripts/access/view.js';
import { paintFor } from '../../../../scripts/status/format.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { shortStatus } from '../../../../scripts/status/short-status.js';
import { three, viewOn, withSilentMachine } from '../fake-machines.js';
import { healthyView, state, withNode } from '../fakes.js';
import { followingView } from './following-view.js';

const silent = {
  postgres: { accepting: false, problem: 'connect ECONNREFUSED' },
  raft: { available: false, problem: 'connect ECONNREFUSED' },
} as const;
const stopped = { ...silent, docker: { status: 'exited', health: undefined, since: undefined, onNetwork: true } };

const verdict = (view: ClusterView) => shortStatus(view).split('\n')[0];

/** The cells of each server's row, without its name. */
function rows(view: ClusterView): string[] {
  const table = shortStatus(view).split('\n\n')[1] ?? '';
  return table
    .split('\n')
    .slice(1)
    .map((row) => row.split(/ {2,}/).slice(1).join(' | '));
}

function withAll(view: ClusterView, change: (node: NodeView) => Partial<NodeView>): ClusterView {
  return { ...view, nodes: view.nodes.map((node) => ({ ...node, ...change(node) })) };
}

function withoutPostgres(told: Partial<NodeState>): ClusterView {
  const entryPoint = { asked: true, state: state({ data: 'present', raft: 'present', ...told }) } as const;
  return { ...withAll(healthyView(3), () => ({ ...silent, entryPoint })), members: [] };
}

function withRaft(view: ClusterView, id: number, changes: object): ClusterView {
  return withAll(view, (node) => (node.id === id ? { raft: { ...node.raft, ...changes } } : {}));
}

describe('the short status', () => {
  it('is the verdict and a row for each server', () => {
    expect(shortStatus(healthyView(3)))
      .toBe(`Cluster pgraft is healthy: 3 of 3 servers up: a majority, and 1 more may fail

SERVER           ROLE     STATE           LAG
pgraft-primary   primary  accepts writes  -
pgraft-replica1  standby  streaming       0 B
pgraft-replica2  standby  streaming       2.0 KiB`);
  });

  it('lists every problem between the two', () => {
    const view = withNode(healthyView(3), 3, stopped);
    expect(shortStatus(view).split('\n\n')[0]).toBe(
      'Cluster pgraft is not healthy: 2 of 3 servers up: a majority, but no further server may fail\n' +
        '- pgraft-replica2: the container is exited; docker start pgraft-replica2 brings it back',
    );
    expect(rows(view)[2]).toBe('- | stopped | -');
  });

  it('says of no server that it accepts writes without a majority', () => {
    const alone = withRaft(withNode(withNode(healthyView(3), 2, stopped), 3, stopped), 1, { writable: false });
    expect(verdict(alone)).toContain('not healthy: 1 of 3 servers up: no majority');
    expect(rows(alone)).toEqual(['primary | refuses commits | -', '- | stopped | -', '- | stopped | -']);
  });

  it('does not believe a primary of an earlier term', () => {
    const view = healthyView(3);
    const [{ postgres, raft }] = view.nodes as [NodeView];
    const both = withRaft(withNode(view, 2, { postgres, raft }), 2, { term: 2 });
    expect(rows(both).slice(0, 2)).toEqual(['primary | deposed | -', 'primary | accepts writes | -']);
  });

  it('does not let "may fail" stand alone while failover is paused', () => {
    const view = withAll(healthyView(3), ({ raft }) => ({ raft: { ...raft, failoverEnabled: false } }));
    expect(problemsOf(view)).toEqual([]);
    expect(shortStatus(view).split('\n')[1]).toMatch(/^Failover safe now: no: .*paused/);
  });

  it('shows a paused failover beside a problem', () => {
    const paused = withAll(healthyView(3), ({ raft }) => ({ raft: { ...raft, failoverEnabled: false } }));
    const lines = shortStatus({ ...paused, accessProblems: ['a rule is wrong'] }).split('\n');
    expect(lines.slice(1, 3)).toEqual(['- a rule is wrong', expect.stringMatching(/^Failover safe now: no: .*paused/)]);
  });

  it.each([
    [0, 'commits wait'],
    [1, 'accepts writes'],
  ])('says of a primary with %i confirming standbys: %s', (count, told) => {
    const view = withAll(healthyView(3), ({ postgres }) =>
      postgres.accepting ? { postgres: { ...postgres, streams: postgres.streams.slice(0, count) } } : {},
    );
    expect(rows(view)[0]).toBe(`primary | ${told} | -`);
  });

  it('counts the warnings that it leaves out', () => {
    const view = withAll(healthyView(3), ({ id, postgres }) => ({
      postgres: { ...postgres, ...(id > 1 && { slow: true }) },
    }));
    expect(shortStatus(view).split('\n').at(-1)).toBe('npm run status also shows 2 warnings.');
  });

  it('knows neither the role nor the lag of a busy server', () => {
    const postgres = { accepting: false, problem: 'too many clients', busy: true } as const;
    expect(rows(withNode(healthyView(3), 3, { ...silent, postgres }))[2]).toBe('not known | busy | not known');
  });

  it('does not deny the role of a server that runs and gives no answer', () => {
    expect(rows(withNode(healthyView(3), 1, silent))[0]).toBe('not known | does not answer | not known');
  });

  it('keeps its columns in colour, and marks the server that has a problem', () => {
    const view = withNode(healthyView(3), 3, stopped);
    const coloured = shortStatus(view, paintFor({ isTTY: true }, {}));
    expect(coloured).toContain('\npgraft-replica1  standby');
    expect(coloured).toContain('\n\x1b[31mpgraft-replica2  -  ');
  });
});

describe('the short status of machines', () => {
  it('does not call the server of a silent machine stopped', () => {
    expect(rows(withSilentMachine(viewOn(three), 3))).toEqual([
      'root@192.0.2.1 | primary | accepts writes | -',
      'root@192.0.2.2 | standby | streaming | 0 B',
      'root@192.0.2.3 | not known | machine does not answer | not known',
    ]);
    expect(rows(withSilentMachine(viewOn({ ...three, 3: 'lost' }), 3))[2]).toContain('machine marked lost');
  });

  it('does not say that writes wait when only this computer misses a majority', () => {
    const missing = (one: number, other: number) =>
      withSilentMachine(withSilentMachine(viewOn(three), one, { isHeard: true }), other, { isHeard: true });
    expect(verdict(missing(2, 3))).toMatch(/not healthy: 1 of 3 servers answers, and pgraft-primary accepts writes$/);
    expect(verdict(missing(1, 2))).toMatch(/whether the cluster accepts writes is not known$/);
    expect(rows(missing(1, 2))[2]).toBe('root@192.0.2.3 | standby | accepts reads | not known');
  });

  it('says that there is no majority when its machines are marked lost', () => {
    const view = withSilentMachine(withSilentMachine(viewOn({ 1: 'lost', 2: 'lost', 3: 'active' }), 1), 2);
    expect(verdict(withRaft(view, 3, { state: 'candidate', leaderId: 0 }))).toContain('no majority');
  });
});

describe('the short status in other modes', () => {
  const following = (...facts: Parameters<typeof followingView>) =>
    withAll(followingView(...facts), ({ postgres }) => ({ postgres: { ...postgres, inRecovery: true } }));

  it('gives the lag of a standby cluster as a time', () => {
    const view = following({}, { lag: 65 });
    expect(verdict(view)).toBe('Cluster pgraft is healthy: a standby of cluster east; it accepts no writes');
    expect(rows(view)).toEqual(['standby | accepts reads | 0s', 'standby | accepts reads | 1m 5s']);
  });

  it('shows a standby cluster that does not replay', () => {
    const view = following({ paused: 'yes' }, { problem: 'the store does not answer', lag: undefined });
    expect(verdict(view)).toContain('not healthy');
    expect(rows(view)).toEqual(['standby | replay paused | 0s', 'standby | gets no new WAL | not known']);
  });

  it.each([
    ['demoted', { site: 'demoted' }],
    ['fenced', { site: 'demoted', fenced_by: 'west' }],
    ['promoting', { site: 'promoting' }],
  ] as const)('shows a cluster that is %s', (role, told) => {
    const view = withoutPostgres({ phase: 'waiting', ...told });
    expect(verdict(view)).toBe('Cluster pgraft is not healthy: it accepts no writes');
    expect(rows(view)).toEqual(Array(3).fill(`${role} | waiting | -`));
  });

  it('says that a cluster on machines has no backups, only if its primary has told so', () => {
    const without = { ...viewOn(three), isBackupIdle: false };
    expect(shortStatus(without)).toMatch(/^Cluster \S+ is healthy.*\nCluster \S+ makes no backups/);
    const others: ClusterView[] = [
      viewOn(three),
      { ...without, unchecked: [{ detail: 'backups', id: 1, problem: 'timeout' }] },
      {
        ...without,
        backups: {
          made: [],
          underWay: undefined,
          gaps: [],
          archivedAt: undefined,
          failure: undefined,
          schedule: 'never',
        },
      },
      { ...healthyView(3), isBackupIdle: false },
    ];
    for (const view of others) expect(shortStatus(view)).not.toContain('makes no backups');
  });

  it('names the upgrade during its pause', () => {
    const view = withoutPostgres({ phase: 'starting', message: 'is being upgraded to PostgreSQL 18' });
    expect(verdict(view)).toContain('not healthy');
    expect(shortStatus(view)).toContain('- pgraft-primary: starting: is being upgraded to PostgreSQL 18');
    expect(rows(view)).toEqual(Array(3).fill('- | starting | -'));
  });
});
