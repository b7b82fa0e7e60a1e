import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { data, ownCheckpointFile, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';

vi.setConfig({ testTimeout: 60_000 });

const rewound = ['recovery', 'pg_rewind'];
const cloned = ['pg_basebackup'];

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.remove(ownCheckpointFile);
  node.primary('host2');
});
afterEach(() => {
  node.dispose();
});

/** PostgreSQL starts with this pg_control, and leaves a standby's with a restartpoint at the last common checkpoint. */
function startFrom(state: string, { minimum = '0/0', checkpoint = '0/4000060' } = {}): void {
  node.write(`${data}/state`, state);
  node.write('minimum', minimum);
  node.write('checkpoint', checkpoint);
  succeeds(node.run());
  node.write(`${data}/state`, 'shut down in recovery');
  node.write('minimum', '0/4000100');
  node.write('checkpoint', '0/4000060');
}

/** @returns the programs that it took */
function rejoin(more: Readonly<Record<string, string>> = {}): string[] {
  node.request('rewind', more);
  succeeds(node.run());
  expect(node.started()).toBe('new');
  expect(node.rejoin()).toMatchObject({ state: 'done', how: node.ran.includes('pg_basebackup') ? 'clone' : 'rewind' });
  return node.ran;
}

describe('R19: diverged data is rewound', () => {
  it.each(['in production', 'shutting down', 'shut down'])('if a primary has left it %s', (state) => {
    startFrom(state);
    expect(rejoin()).toEqual(rewound);
  });

  it('after further starts as a standby', () => {
    startFrom('in production');
    startFrom('in archive recovery', { minimum: '0/4000100' });
    expect(rejoin()).toEqual(rewound);
  });

  it('if it has made another checkpoint behind the fork', () => {
    startFrom('in production', { checkpoint: '1/28' });
    expect(rejoin()).toEqual(rewound);
  });
});

describe('R19: diverged data is cloned', () => {
  it.each(['in archive recovery', 'shut down in recovery', 'in crash recovery'])('if it was found %s', (state) => {
    startFrom(state);
    expect(rejoin()).toEqual(cloned);
  });

  it('if it has finished no checkpoint since its promotion', () => {
    startFrom('in production', { minimum: '0/4000080' });
    expect(rejoin()).toEqual(cloned);
  });

  it('if it was the primary of an earlier timeline only', () => {
    node.write(ownCheckpointFile, '2 0/4000060\n');
    expect(rejoin()).toEqual(cloned);
  });

  it("if it is a copy, which has its source's pg_control", () => {
    startFrom('in production');
    node.write(`${data}/backup_label`, '');
    startFrom('in production');
    node.remove(`${data}/backup_label`);
    expect(rejoin()).toEqual(cloned);
  });

  it('if it is incomplete', () => {
    startFrom('in production');
    expect(rejoin({ data: 'incomplete' })).toEqual(cloned);
  });

  it.each(['', '3\n', '3 0/\n'])('if the record of its checkpoint says %j', (text) => {
    node.write(ownCheckpointFile, text);
    expect(rejoin()).toEqual(cloned);
  });

  it('if its first checkpoint lies behind the fork', () => {
    startFrom('in production', { checkpoint: '1/28' });
    node.write('rewind.checkpoint', '0/3000200 on timeline 2');
    expect(rejoin()).toEqual([...rewound, ...cloned]);
  });

  it('if it crashed before pg_control named the last common checkpoint', () => {
    startFrom('in production', { checkpoint: '0/4000028' });
    expect(rejoin()).toEqual([...rewound, ...cloned]);
  });
});
