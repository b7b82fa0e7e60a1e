import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { cloned, DivergedNode, rewound } from './diverged-node.js';

let node: DivergedNode;
beforeEach(() => {
  node = new DivergedNode();
});
afterEach(() => {
  node.dispose();
});

describe('R19: diverged data is rewound', () => {
  it('after further starts as a standby', () => {
    node.startFrom('in production');
    node.startFrom('in archive recovery', { minimum: '0/4000100' });
    expect(node.rejoins()).toEqual(rewound);
  });
});

describe('R19: diverged data is cloned', () => {
  it('if it has finished no checkpoint since its promotion', () => {
    node.startFrom('in production', { minimum: '0/4000080' });
    expect(node.rejoins()).toEqual(cloned);
  });
});
