import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { controlFile, megabyte, segmentName, writeWal } from './wal.js';

const data = `${volume}/17/main`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(`${data}/global/pg_control`, controlFile());
});
afterEach(() => {
  node.dispose();
});

/** WAL of a timeline from this position on. */
const wal = (begin: string, sizes: readonly number[], timeline = 1, segment = megabyte) => {
  const records = sizes.map((size) => ({ size }));
  for (const [name, content] of Object.entries(writeWal(begin, records, { timeline, segment }).files)) {
    node.write(`${data}/pg_wal/${name}`, content);
  }
};
const position = (): Record<string, string> => {
  const { status, stdout, stderr } = node.command(['position']);
  expect(status, stderr).toBe(0);
  const pairs = stdout.trim().split('\n');
  return Object.fromEntries(pairs.map((line) => line.split('=') as [string, string]));
};

describe('the end of a record', () => {
  it.each([
    ['within a page', '0/1000028', 54, '0/1000060'],
    ['that fills a page to its end', '0/1001FC8', 56, '0/1002000'],
    ['that goes on behind the header of the next page', '0/1001FC8', 57, '0/1002020'],
    ['that goes on behind the longer header of the next segment', '0/10FFFF8', 24, '0/1100038'],
    ['over three pages', '0/1001FF8', 8 + 8168 + 8, '0/1004020'],
    ['over three segments', '0/1000028', 2_200_000, '0/121AB40'],
  ])('%s is where the next one begins', (_, begin, size, end) => {
    wal(begin, [size]);
    expect(position()).toMatchObject({ lsn: end });
  });

  it('that is a switch of the segment is where the next one begins', () => {
    const { files } = writeWal('0/1000028', [{ size: 24, isSwitch: true }]);
    for (const [name, content] of Object.entries(files)) node.write(`${data}/pg_wal/${name}`, content);
    expect(position()).toMatchObject({ lsn: '0/1100000' });
  });
});

describe('R29: a segment', () => {
  it.each([
    ['opened', 'ln -s', 'could not open'],
    ['read', 'mkdir -p', 'could not read WAL at 0/1100000'],
  ])('that cannot be %s gives no position, rather than the end of the one before', (_, make, said) => {
    wal('0/1000028', [54]);
    const path = `"$data_dir/pg_wal/${segmentName(1, 0x1100000)}"`;
    const { status, stdout, stderr } = node.call(`${make} ${path} ${path}; pgraft-data report "$data_dir"`);
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toContain(said);
  });
});

describe('R1, R2: the position of data', () => {
  it('is in the newest timeline that there is WAL of, with the term of its promotion', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/2000000 2 1\n');
    wal('0/1FFFF00', [54], 2);
    wal('0/2000028', [54], 3);
    node.write(`${data}/pg_wal/${segmentName(3, 0x2100000)}`, Buffer.alloc(megabyte)); // made for later
    expect(position()).toEqual({
      data: 'whole',
      term: '6',
      lsn: '0/2000060',
      witness_term: '0',
      witness_lsn: '',
      raft_term: '6',
    });
  });

  it('counts a promotion only with WAL of its own, and the WAL before up to the fork', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/1000400 2 1\n');
    wal('0/1000500', [54], 2);
    wal('0/1000200', [54], 3);
    expect(position()).toMatchObject({ term: '1', lsn: '0/1000400', raft_term: '6' });
  });

  it('counts the WAL before also where it is only in the segment of the newer timeline', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/1000400 2 1\n');
    wal('0/1000200', [54], 3);
    expect(position()).toMatchObject({ term: '1', lsn: '0/1000238' });
  });

  it('does not count a promotion that was broken off before it wrote anything', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/0 2 1\n');
    wal('0/1000200', [54], 2);
    expect(position()).toMatchObject({ term: '1', lsn: '0/1000238', raft_term: '6' });
  });

  it('is behind the last record whose checksum is right, and that follows the one before', () => {
    const { files, begins } = writeWal('0/1000028', [{ size: 54 }, { size: 60 }, { size: 70 }]);
    const [[name, content] = ['', Buffer.alloc(0)]] = Object.entries(files);
    const second = (begins[1] ?? 0) % megabyte;
    content.writeUInt8((content[second + 30] ?? 0) ^ 1, second + 30);
    node.write(`${data}/pg_wal/${name}`, content);
    expect(position()).toMatchObject({ lsn: '0/1000060' });
  });

  it('is not taken from segments that were kept for later, with the WAL of their old names', () => {
    wal('0/1000028', [54]);
    const { files } = writeWal('0/1100028', [{ size: 54 }]);
    for (const content of Object.values(files)) node.write(`${data}/pg_wal/${segmentName(1, 0x1700000)}`, content);
    expect(position()).toMatchObject({ lsn: '0/1000060' });
  });

  it('is not behind an old record that the newest segment has kept exactly where WAL ends', () => {
    const { files } = writeWal('0/10FFFF8', [{ size: 24 }]);
    const old = Object.values(writeWal('0/1100038', [{ size: 54 }]).files)[0];
    old?.copy(files[segmentName(1, 0x1100000)] ?? Buffer.alloc(0), 0x38, 0x38, 0x38 + 56);
    for (const [name, content] of Object.entries(files)) node.write(`${data}/pg_wal/${name}`, content);
    expect(position()).toMatchObject({ lsn: '0/1100038' });
  });

  it.each([
    [1, '0/FFFFFFF8', '1/38', ['000000010000000000000FFF', '000000010000000100000000']],
    [4, '2/47FFFF8', '2/4800038', ['000000010000000200000011', '000000010000000200000012']],
    [16, '0/FFFFFFF8', '1/38', ['0000000100000000000000FF', '000000010000000100000000']],
  ])('is behind a last record that goes on in the next segment of %i MB', (megabytes, begin, end, names) => {
    const segment = megabytes * megabyte;
    node.write(`${data}/global/pg_control`, controlFile(segment));
    wal(begin, [24], 1, segment);
    for (const name of names) expect(node.has(`${data}/pg_wal/${name}`)).toBe(true);
    expect(position()).toMatchObject({ term: '0', lsn: end });
  });

  it('is not reported when the control file cannot be read', () => {
    wal('0/1000028', [54]);
    node.write(`${data}/global/pg_control`, controlFile().fill(1, 100, 101));
    expect(position()).toMatchObject({ data: 'doubtful', lsn: '' });
  });

  it('is of term 0 before any promotion', () => {
    wal('0/1000028', [54]);
    expect(position()).toMatchObject({ term: '0', lsn: '0/1000060' });
  });

  it('is not reported of data that may not be started', () => {
    node.write(`${volume}/pgraft/rejoin`, 'how often\n');
    expect(position()).toMatchObject({ data: 'doubtful', lsn: '' });
    node.remove(data);
    expect(position()).toMatchObject({ data: 'none', lsn: '' });
  });

  describe('R3: that was rewound or cloned', () => {
    const rejoin = (state: string, whole: string, end = '0/4000100') => {
      const head = `how rewind\nstate ${state}\ndata ${whole}\nnode 2\nhost host2\nport 5432\nterm 7\nuntil 0/5000000\nend ${end}\n`;
      node.write(`${volume}/pgraft/rejoin`, `${head}link 2 1 0/3000148 1 1\nlink 3 6 0/4000000 2 1\n`);
    };
    beforeEach(() => {
      wal('0/1000028', [54]);
    });

    it.each([
      ['done', 'whole'],
      ['done', 'incomplete'],
      ['requested', 'incomplete'],
    ])('is incomplete until it has reached the primary (%s, %s), and has the old position beside', (state, whole) => {
      rejoin(state, whole);
      expect(position()).toMatchObject({
        data: 'incomplete',
        lsn: '0/1000060',
        witness_term: '6',
        witness_lsn: '0/4000100',
      });
    });

    it('had only those promotions that it had WAL of', () => {
      rejoin('done', 'whole', '0/4000000');
      expect(position()).toMatchObject({ witness_term: '1', witness_lsn: '0/4000000' });
    });

    it('is whole while that was only asked for', () => {
      rejoin('requested', 'whole');
      expect(position()).toMatchObject({ data: 'whole', witness_term: '0', witness_lsn: '' });
    });
  });
});
