/** Each state of pg_control in which diverged data can be found. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { cloned, DivergedNode, rewound } from '../diverged-node.js';
import { data, ownCheckpointFile } from '../rejoining-node.js';

let node: DivergedNode;
beforeEach(() => {
  node = new DivergedNode();
});
afterEach(() => {
  node.dispose();
});

describe('R19: diverged data is rewound', () => {
  it.each(['in production', 'shutting down', 'shut down'])('if a primary has left it %s', (state) => {
    node.startFrom(state);
    expect(node.rejoins()).toEqual(rewound);
  });

  it('if it has made another checkpoint behind the fork', () => {
    node.startFrom('in production', { checkpoint: '1/28' });
    expect(node.rejoins()).toEqual(rewound);
  });
});

describe('R19: diverged data is cloned', () => {
  it.each(['in archive recovery', 'shut down in recovery', 'in crash recovery'])('if it was found %s', (state) => {
    node.startFrom(state);
    expect(node.rejoins()).toEqual(cloned);
  });

  it('if it was the primary of an earlier timeline only', () => {
    node.write(ownCheckpointFile, '2 0/4000060\n');
    expect(node.rejoins()).toEqual(cloned);
  });

  it("if it is a copy, which has its source's pg_control", () => {
    node.startFrom('in production');
    node.write(`${data}/backup_label`, '');
    node.startFrom('in production');
    node.remove(`${data}/backup_label`);
    expect(node.rejoins()).toEqual(cloned);
  });

  it('if it is incomplete', () => {
    node.startFrom('in production');
    expect(node.rejoins({ data: 'incomplete' })).toEqual(cloned);
  });

  it.each(['', '3\n', '3 0/\n'])('if the record of its checkpoint says %j', (text) => {
    node.write(ownCheckpointFile, text);
    expect(node.rejoins()).toEqual(cloned);
  });

  it('if its first checkpoint lies behind the fork', () => {
    node.startFrom('in production', { checkpoint: '1/28' });
    node.write('rewind.checkpoint', '0/3000200 on timeline 2');
    expect(node.rejoins()).toEqual([...rewound, ...cloned]);
  });

  it('if it crashed before pg_control named the last common checkpoint', () => {
    node.startFrom('in production', { checkpoint: '0/4000028' });
    expect(node.rejoins()).toEqual([...rewound, ...cloned]);
  });
});
