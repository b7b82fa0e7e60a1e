import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { controlFile, writeWal } from './wal.js';

const data = `${volume}/17/main`;
const wal = `${data}/pg_wal`;
const rejoin = `${volume}/pgraft/rejoin`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(`${data}/pgraft.chain`, '# comment\n2 1 0/3000148 1 1\n3 6 0/4800000 2 1\n');
  node.write(`${wal}/00000002.history`, '1\t0/3000148\tno reason\n');
  node.write(`${wal}/00000003.history`, '1\t0/3000148\tno reason\n2\t0/4800000\tno reason\n');
});
afterEach(() => {
  node.dispose();
});

const beforeStart = () => node.call('pgraft-data prepare "$data_dir" "$rejoin_file"');
const prepare = () => {
  const { status, stderr } = beforeStart();
  expect(status, stderr).toBe(0);
};

describe('a timeline that was promoted by hand (R17)', () => {
  const promote = (timeline: string, history: string) => {
    node.write(`${wal}/${timeline}.history`, history);
    node.write(`${wal}/${timeline}0000000000000005`, '');
  };

  it('has the data cloned again, and keeps its last known position (R3)', () => {
    promote('00000004', '1\t0/3000148\tno reason\n2\t0/4800000\tno reason\n3\t0/5000160\tno recovery target\n');
    prepare();
    const text = node.read(rejoin);
    expect(text).toContain('how clone\nstate working\ndata incomplete\n');
    expect(text).toContain('end 0/5000160\nlink 2 1 0/3000148 1 1\nlink 3 6 0/4800000 2 1\n');
    expect(node.call('rejoin_pending').status).toBe(0);
  });

  it('is one also when the server had never followed a promotion', () => {
    node.remove(`${data}/pgraft.chain`);
    node.remove(`${wal}/00000002.history`);
    node.remove(`${wal}/00000003.history`);
    promote('00000002', '1\t0/2000100\tno recovery target\n');
    prepare();
    expect(node.read(rejoin)).toMatch(/end 0\/2000100\n$/);
  });

  it('does not overwrite what an earlier rejoin has left', () => {
    promote('00000004', '3\t0/5000160\tno reason\n');
    node.write(rejoin, 'state done\n');
    prepare();
    expect(node.read(rejoin)).toBe('state done\n');
  });

  it('stops the start when it does not say where it left the history of the cluster', () => {
    promote('00000009', '7\t0/5000160\tno reason\n');
    const { status, stderr } = beforeStart();
    expect(status).toBe(1);
    expect(stderr).toContain('00000009');
    expect(node.has(rejoin)).toBe(false);
  });

  it('is none without WAL of its own: a history file alone is only removed', () => {
    node.write(`${wal}/00000004.history`, '3\t0/5000160\tno reason\n');
    prepare();
    expect(node.has(rejoin)).toBe(false);
  });

  const control = (checkpoint: number, recovery: number) => {
    node.write(`${data}/global/pg_control`, controlFile(undefined, [checkpoint, recovery]));
  };

  it('is one when the control file says that pages may have changes of it', () => {
    promote('00000004', '3\t0/5000160\tno recovery target\n');
    control(3, 4);
    prepare();
    expect(node.read(rejoin)).toContain('end 0/5000160\n');
  });

  it('is none when its WAL was received and never replayed: that goes, and the data stays (R23)', () => {
    promote('00000004', '3\t0/5000160\tno reason\n');
    node.write(`${wal}/000000030000000000000005`, '');
    control(3, 3);
    prepare();
    expect(node.has(rejoin)).toBe(false);
    expect(node.has(`${wal}/00000004.history`)).toBe(false);
    expect(node.has(`${wal}/000000040000000000000005`)).toBe(false);
    expect(node.has(`${wal}/000000030000000000000005`)).toBe(true);
  });

  it.each([
    { replayed: 2, fileStays: true },
    { replayed: 3, fileStays: false },
  ])('is none when the promotion history has dropped it, with replay on timeline $replayed', (given) => {
    node.write(`${data}/pgraft.chain`, '3 6 0/4800000 2 1\n');
    node.write(`${wal}/000000020000000000000003`, '');
    control(2, given.replayed);
    prepare();
    expect(node.has(rejoin)).toBe(false);
    expect(node.has(`${wal}/000000020000000000000003`)).toBe(true);
    expect(node.has(`${wal}/00000002.history`)).toBe(given.fileStays);
  });

  it('is none when the chain knows it', () => {
    node.write(`${wal}/000000030000000000000004`, '');
    prepare();
    expect(node.has(rejoin)).toBe(false);
  });
});

describe('the segment of a fork that is there twice (R2)', () => {
  const newer = `${wal}/000000030000000000000048`;
  const older = `${wal}/000000020000000000000048`;

  beforeEach(() => {
    node.write(`${data}/global/pg_control`, controlFile());
    node.write(`${data}/pgraft.chain`, '2 1 0/3000148 1 1\n3 6 0/4880000 2 1\n');
    node.write(`${wal}/00000003.history`, '1\t0/3000148\tno reason\n2\t0/4880000\tno reason\n');
  });

  /** Up to about there, from the segment's beginning. */
  const records = (path: string, timeline: number, last: number) => {
    const sizes = last === 0 ? [] : [{ size: last - 0x4800028 }, { size: 54 }];
    const [content = Buffer.alloc(0)] = Object.values(writeWal('0/4800000', sizes, { timeline }).files);
    node.write(path, content);
  };

  it.each([
    ['has less than the older one', 0x4800500, 0x487ff80, false],
    ['has nothing yet', 0, 0x487ff80, false],
    ['reaches past the fork', 0x4880100, 0x487ff80, true],
    ['has more than the older one, though not all up to the fork', 0x4800500, 0x4800100, true],
  ])('loses the newer one that %s, and no other', (_what, inNewer, inOlder, kept) => {
    records(newer, 3, inNewer);
    records(older, 2, inOlder);
    prepare();
    expect(node.has(newer)).toBe(kept);
    expect(node.has(older)).toBe(true);
  });

  it('loses the newer one that is a recycled file, which an abandoned promotion has renamed', () => {
    const [recycled = Buffer.alloc(0)] = Object.values(
      writeWal('0/1000000', [{ size: 0x90000 }], { timeline: 1 }).files,
    );
    node.write(newer, recycled);
    records(older, 2, 0x487ff80);
    prepare();
    expect([node.has(newer), node.has(older)]).toEqual([false, true]);
  });

  it("keeps the newer one although a rewind has left a record after the fork in the older one's last bytes", () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/3000148 1 1\n3 6 0/48FFFD8 2 1\n');
    node.write(`${wal}/00000003.history`, '1\t0/3000148\tno reason\n2\t0/48FFFD8\tno reason\n');
    // The new timeline's first record continues in the next segment.
    for (const [timeline, size] of [
      [2, 34],
      [3, 50],
    ] as const) {
      const { files } = writeWal('0/48FFF00', [{ size: 0xd8 }, { size }], { timeline });
      for (const [name, content] of Object.entries(files)) node.write(`${wal}/${name}`, content);
    }
    prepare();
    expect(node.has(newer)).toBe(true);
  });

  it('is left alone when it is there once', () => {
    records(newer, 3, 0);
    prepare();
    expect(node.has(newer)).toBe(true);
  });

  it('is no matter for a server without a promotion history', () => {
    node.remove(`${data}/pgraft.chain`);
    node.remove(`${wal}/00000002.history`);
    node.remove(`${wal}/00000003.history`);
    prepare();
  });
});

describe('R3: data whose pages go further than its history', () => {
  const lastKnown = 'node 2\nhost host2\nport 5432\nterm 7\nuntil 0/5000000\nend 0/4000100\nlink 2 1 0/3000148 1 1\n';
  const takenFrom = (timeline: number, position: string) => {
    node.write(`${data}/global/pg_control`, controlFile(undefined, [2, timeline], position));
    node.write(rejoin, `how rewind\nstate done\ndata whole\n${lastKnown}`);
    prepare();
    return node.read(rejoin);
  };

  it('was taken from a primary whose last writes are gone: it is copied again, and the last known position stays', () => {
    const text = takenFrom(2, '0/4800028');
    expect(text).toContain('how clone\nstate working\ndata incomplete\n');
    expect(text).toContain('end 0/4000100\nlink 2 1 0/3000148 1 1\n');
  });

  it.each([
    ['where the next timeline begins', 2, '0/4800000'],
    ['on its newest timeline', 3, '0/9000000'],
  ])('is another matter than of pages that end %s', (_, timeline, position) => {
    expect(takenFrom(timeline, position)).toContain('how rewind\nstate done\n');
  });
});
