import { expect, it } from 'vitest';
import type { FollowFacts } from '../../../../scripts/access/follow-facts.js';
import type { NodeAnswer } from '../../../../scripts/access/node-state.js';
import type { NodeView } from '../../../../scripts/access/view.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { followText } from '../../../../scripts/status/standby.js';
import { healthyView, state, withNode } from '../fakes.js';

function following(facts: Partial<FollowFacts>): NodeAnswer {
  const follow = { source: 'east', archive: 'east-1', delay: 0, ...facts };
  return { asked: true, state: state({ phase: 'running', site: 'following', follow }) };
}

/** The problems of a standby cluster whose last server has these changes, and that server's line. */
function statusWith(changes: Partial<NodeView>) {
  const healthy = healthyView(3);
  const nodes = healthy.nodes.map((node): NodeView => ({
    ...node,
    raft: { available: false, problem: 'pgraft is not running in this server' },
    entryPoint: following({ replayed: '0/3000000', lag: 0 }),
  }));
  const view = withNode({ ...healthy, nodes }, 3, changes);
  return { problems: problemsOf(view), line: view.nodes.map(followText).at(-1) };
}

it.each<[string, NodeAnswer]>([
  ['no answer in 5s', { asked: false, problem: 'no answer in 5s' }],
  ['PostgreSQL has not reported its replay position', following({})],
])('a server that accepts connections has an unknown lag after: %s', (cause, entryPoint) => {
  expect(statusWith({ entryPoint })).toEqual({
    problems: [`pgraft-replica2: its lag is not known: ${cause}`],
    line: 'LSN and lag not known',
  });
});

it('a server that is too busy to answer may still serve reads', () => {
  const postgres = { accepting: false, problem: 'too many clients', busy: true } as const;
  expect(statusWith({ postgres, entryPoint: following({}) }).line).toBe('LSN and lag not known');
});

it('a server that has stopped for a fault serves no reads', () => {
  const fault = 'it must be restored again';
  const postgres = { accepting: false, problem: 'connection refused' } as const;
  expect(statusWith({ postgres, entryPoint: following({ fault }) })).toEqual({
    problems: [`pgraft-replica2: ${fault}`],
    line: 'serves no reads',
  });
});

it('names a paused replay, and both ways on', () => {
  const { problems } = statusWith({ entryPoint: following({ replayed: '0/3000000', lag: 0, paused: 'yes' }) });
  expect(problems).toEqual([
    expect.stringMatching(/its replay is paused; .*raised a limit.*promote -- --force.*npm start/),
  ]);
});

const serving = (facts: Partial<FollowFacts>) => following({ replayed: '0/3000000', lag: 0, ...facts });

it.each<[Partial<FollowFacts>, RegExp]>([
  [{ ended: 'replaced', successor: 'east-2' }, /^archive east-1 has ended: .* archive east-2 now.*standbyOf.s3/],
  [{ ended: 'demoted', successor: 'north' }, /has ended: cluster east is demoted in favour of cluster north/],
  [{ ended: 'follows', successor: 'north' }, /has become a standby of cluster north/],
  [{ ended: 'fenced', successor: 'pgraft' }, /by an earlier promotion of this cluster.*restore.*--unfence/],
  [{ ended: 'follows', successor: 'pgraft' }, /a standby of this cluster.*restore/],
  [{ ended: 'off' }, /has turned its backups off/],
  [{ ended: 'destroyed' }, /was destroyed; .*promote -- --force/],
  [{ ended: 'of-a-later-version' }, /has ended: .*cannot read/],
  [{ silence: 601 }, /^cluster east has given no sign of life for 10m 1s/],
])('is unhealthy without any lag after %j', (facts, problem) => {
  expect(statusWith({ entryPoint: serving(facts) }).problems).toEqual([expect.stringMatching(problem)]);
});

it.each<Partial<FollowFacts>>([{ silence: 600 }, { ended: 'demoted', successor: 'pgraft', silence: 9_000 }])(
  'is healthy with a source that is idle, or demoted for this cluster: %j',
  (facts) => {
    expect(statusWith({ entryPoint: serving(facts) }).problems).toEqual([]);
  },
);
