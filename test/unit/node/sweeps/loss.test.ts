import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LosingMember, raft } from '../losing-member.js';
import { data, rejoinFile, type RejoiningNode } from '../rejoining-node.js';
import { crashDeadline, crashPoints, expectCrashedThroughout } from './crash-points.js';

let node: LosingMember;
beforeEach(() => {
  node = new LosingMember();
});
afterEach(() => {
  node.dispose();
});

/** Kinds of loss, and whether the data stays usable. */
const losses: Record<string, { lose: (of: RejoiningNode) => void; rows: 'old' | 'new' }> = {
  'the Raft directory': {
    lose: (of) => {
      of.remove(raft);
    },
    rows: 'old',
  },
  'the Raft log': {
    lose: (of) => {
      of.remove(`${raft}/raft`);
    },
    rows: 'old',
  },
  'the agreement of data and Raft state': {
    lose: (of) => {
      of.write(`${raft}/incarnation`, `${'0'.repeat(32)}\n`);
    },
    rows: 'old',
  },
  'what the consensus worker could read': {
    lose: (of) => {
      of.write(`${raft}/lost`, 'its log has a hole\n');
    },
    rows: 'old',
  },
  'the data': {
    lose: (of) => {
      of.remove(data);
    },
    rows: 'new',
  },
  'the data and the Raft directory': {
    lose: (of) => {
      of.remove(data);
      of.remove(raft);
    },
    rows: 'new',
  },
  'the incarnation beside the data': {
    lose: (of) => {
      of.remove(`${data}/pgraft.incarnation`);
    },
    rows: 'new',
  },
  "the chain's form": {
    lose: (of) => {
      of.write(`${data}/pgraft.chain`, '3 x 0/4000000 2 1\n');
    },
    rows: 'new',
  },
  "the rejoin file's form": {
    lose: (of) => {
      of.write(rejoinFile, 'how often\n');
    },
    rows: 'new',
  },
  'the Raft directory, in the midst of a rewind': {
    lose: (of) => {
      of.remove(raft);
      of.remove(`${data}/pgraft.incarnation`);
      of.write(`${data}/half`, 'half');
    },
    rows: 'new',
  },
  'the Raft log, in the midst of a rewind': {
    lose: (of) => {
      of.request('rewind', { state: 'working' });
      of.remove(`${raft}/raft`);
      of.write(`${data}/half`, 'half');
    },
    rows: 'new',
  },
};

/** A server without a member list looks for the primary among these. */
const initialCluster = 'primary=host1:7001,replica1=host2:7002,replica2=host3:7003';

describe('R4: a member that has lost', () => {
  it.each(Object.keys(losses))('%s takes a new incarnation, and waits to be added', (what) => {
    node.provision({ initial_cluster: initialCluster });
    losses[what]?.lose(node);
    node.primary('host2');
    node.turn();
    node.expectAnew(losses[what]?.rows ?? 'old');
    expect(node.ran).toEqual(losses[what]?.rows === 'new' ? ['pg_basebackup'] : []);
  });

  it.each(Object.keys(losses).filter((what) => losses[what]?.rows === 'new'))(
    '%s touches nothing and starts nothing while there is no primary',
    (what) => {
      losses[what]?.lose(node);
      const kept = node.has(`${data}/rows`);
      node.turn({ until: 'waits for a confirmed primary, to copy its data$' });
      expect(node.started()).toBeUndefined();
      expect(node.has(`${data}/rows`)).toBe(kept);
    },
  );
});

describe('S7: whatever it dies of, and whenever, a member that has lost', () => {
  it.each(['the agreement of data and Raft state', 'the data', "the rejoin file's form"])(
    '%s is started only under a new incarnation',
    (what) => {
      const rows = losses[what]?.rows ?? 'old';
      let crashes = 0;
      for (const crashAt of crashPoints()) {
        node.dispose();
        node = new LosingMember();
        losses[what]?.lose(node);
        node.primary('host2');
        const { status, stderr } = node.run({ crashAt });
        if (status === 0) break;
        expect(status, stderr).toBe(137);
        crashes += 1;
        // it may die with PostgreSQL just begun
        if (node.started() === undefined) node.turn();
        node.expectAnew(rows, `dead before step ${crashAt}`);
      }
      expectCrashedThroughout(node, crashes);
      node.expectAnew(rows);
    },
    crashDeadline,
  );
});
