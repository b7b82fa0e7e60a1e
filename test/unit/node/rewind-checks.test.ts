import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { controlFile, lsn, megabyte, segmentName } from './wal.js';

const data = `${volume}/17/main`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
});
afterEach(() => {
  node.dispose();
});

describe('R1: before a rewind', () => {
  const first = '2 1 0/3000148 1 1\n';
  const second = `${first}3 5 0/4000000 2 1\n`;
  const check = (own: string, primary: string) => {
    node.write(`${data}/pgraft.chain`, own);
    node.write('primary', primary);
    return node.call('pgraft-data expect-ancestor "$data_dir" "$PGRAFT_ROOT/primary"');
  };

  it('data passes whose promotions the primary has gone through', () => {
    expect(check(second, `${second}4 6 0/5000000 3 2\n`)).toMatchObject({ status: 0, stderr: '' });
  });

  it.each([
    ['its number was given again', second, `${first}3 6 0/4000000 2 2\n`, 'timeline 3 of this data'],
    ['another one follows it', `${second}4 6 0/4000100 3 1\n`, `${first}3 7 0/4000000 2 2\n`, 'timeline 3 of'],
    ['the primary has another number', second, `${first}4 6 0/4000000 2 2\n`, 'the promotion of term 5'],
    ['it is the first', first, '2 2 0/3000148 1 2\n', 'timeline 2 of this data'],
  ])('an abandoned promotion is named if %s', (_, own, primary, said) => {
    const { status, stderr } = check(own, primary);
    expect(status).toBe(1);
    expect(stderr).toContain(said);
  });

  it.each([
    ['an empty one', '', 'it is empty'],
    ['no history', 'ERROR: no\n', 'cannot be used: '],
  ])('%s of the primary is refused', (_, primary, why) => {
    const { status, stderr } = check(first, primary);
    expect(status).toBe(1);
    expect(stderr).toContain(why);
  });
});

describe.each([4, 16])('after a rewind, with segments of %i MB and across 4 GB', (megabytes) => {
  const size = megabytes * megabyte;
  const [start, fork] = ['0/FE000028', '1/1000100'];
  // Timeline 1 ends exactly with a segment, timeline 2 inside one.
  const timelineAt = (position: number) => (position < lsn('1/0') ? 1 : position < lsn('1/1000000') ? 2 : 3);
  const needed = Array.from({ length: Math.floor((lsn(fork) - lsn('0/FE000000')) / size) + 1 }, (_, index) => {
    const position = lsn('0/FE000000') + index * size;
    return segmentName(timelineAt(position), position, size);
  });
  const check = () => node.call(`pgraft-data expect-wal "$data_dir" ${start} ${fork}`);

  beforeEach(() => {
    node.write(`${data}/global/pg_control`, controlFile(size));
    node.write(`${data}/pgraft.chain`, '2 1 1/0 1 1\n3 5 0/0 2 2\n');
    node.write(`${data}/pg_wal/00000003.history`, `1\t1/0\tno reason\n2\t${fork}\tno reason\n`);
    for (const name of [...needed, segmentName(2, lsn(fork), size)]) node.write(`${data}/pg_wal/${name}`, '');
  });

  it('data passes that has every segment up to the fork', () => {
    expect(check()).toMatchObject({ status: 0, stderr: '' });
  });

  it("any missing one is named, and the server's own does not count for the fork's", () => {
    for (const name of needed) {
      node.remove(`${data}/pg_wal/${name}`);
      const { status, stderr } = check();
      expect(status).toBe(1);
      expect(stderr).toContain(`replay needs segment ${name}`);
      node.write(`${data}/pg_wal/${name}`, '');
    }
  });
});
