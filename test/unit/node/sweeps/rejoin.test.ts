import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { rejoinFile, RejoiningNode } from '../rejoining-node.js';
import { crashDeadline, crashPoints, expectCrashedThroughout } from './crash-points.js';

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
});
afterEach(() => {
  node.dispose();
});

describe('S7: whatever it dies of, and whenever', () => {
  it.each(['rewind', 'clone'] as const)(
    'a %s is finished or left alone, and no half data is started',
    (how) => {
      let crashes = 0;
      for (const crashAt of crashPoints()) {
        node.dispose();
        node = new RejoiningNode();
        node.request(how);
        node.primary('host2');
        const { status, stderr } = node.run({ crashAt });
        if (status === 0) break;
        expect(status, stderr).toBe(137);
        crashes += 1;
        const point = `dead before step ${crashAt}`;
        if (node.started() !== undefined) {
          expect(node.started(), point).toBe('new');
          continue;
        }
        node.noPrimary();
        node.turn({ searchMs: 0, until: 'must not be started|PostgreSQL ended' });
        if (node.started() === 'old') {
          expect(node.has(rejoinFile), point).toBe(false);
          continue;
        }
        if (node.started() === undefined) {
          expect(node.state(), point).toMatchObject({ phase: 'rejoining', data: 'present', incarnation: 'match' });
        }
        node.primary('host2');
        node.turn();
        node.expectRejoined();
      }
      node.expectRejoined();
      expectCrashedThroughout(node, crashes);
    },
    crashDeadline,
  );
});
