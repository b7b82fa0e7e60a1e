import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LosingMember, raft } from '../losing-member.js';
import { data } from '../rejoining-node.js';
import { crashDeadline, crashPoints, expectCrashedThroughout } from './crash-points.js';

let node: LosingMember;
beforeEach(() => {
  node = new LosingMember();
});
afterEach(() => {
  node.dispose();
});

describe('the last resort', () => {
  const recover = `${raft}/recover`;

  it.each(['recover', 'forget'])(
    '%s: whatever it dies of, and whenever, is done',
    (what) => {
      let crashes = 0;
      for (const crashAt of crashPoints()) {
        node.dispose();
        node = new LosingMember();
        node.write(`${data}/pgraft.chain`, '2 6 0/3000148 1 1\n');
        node.command([what]);
        const { status, stderr } = node.run({ crashAt });
        if (status === 0) break;
        expect(status, stderr).toBe(137);
        crashes += 1;
        // it may die with PostgreSQL just begun
        if (node.started() === undefined) node.turn();
        node.expectAnew('old', `dead before step ${crashAt}`);
        expect(node.has(recover), `dead before step ${crashAt}`).toBe(what === 'recover');
      }
      expectCrashedThroughout(node, crashes);
    },
    crashDeadline,
  );
});
