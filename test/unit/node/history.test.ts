import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { controlFile, writeWal } from './wal.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

const data = `${volume}/17/main`;

/** Writes these history files (lines by timeline), and returns those that survive unchanged. */
function kept(chain: readonly string[] | undefined, histories: Readonly<Record<string, readonly string[]>>): string[] {
  if (chain !== undefined) node.write(`${data}/pgraft.chain`, chain.map((line) => `${line}\n`).join(''));
  node.write(`${data}/pg_wal/000000010000000000000001`, 'wal');
  const texts = Object.entries(histories).map(([timeline, lines]) => {
    const text = lines.map((line) => `${line}\tno recovery target specified\n`).join('\n');
    return { timeline, path: `${data}/pg_wal/${timeline}.history`, text };
  });
  for (const { path, text } of texts) node.write(path, text);
  const { status, stderr } = node.call('pgraft-data prepare "$data_dir" "$rejoin_file"');
  expect(status, stderr).toBe(0);
  expect(node.has(`${data}/pg_wal/000000010000000000000001`)).toBe(true);
  const isKept = ({ path, text }: { path: string; text: string }) => node.has(path) && node.read(path) === text;
  return texts.filter(isKept).map(({ timeline }) => timeline);
}

describe('R1: a history file outside of the chain goes before every start', () => {
  it('keeps none before the first promotion', () => {
    expect(kept(undefined, { '00000002': ['1\t0/3000148'] })).toEqual([]);
  });

  it('keeps those whose every step the chain confirms', () => {
    const chain = ['# timeline term fork parent node', '2 1 0/3000148 1 1', '', '3 4 1/A0000028 2 3'];
    const histories = { '00000002': ['1\t0/3000148'], '00000003': ['1\t0/3000148', '2\t1/A0000028'] };
    expect(kept(chain, histories)).toEqual(['00000002', '00000003']);
  });

  it('removes a timeline of the same number that forked elsewhere', () => {
    expect(kept(['2 1 0/3000148 1 1'], { '00000002': ['1\t0/3000150'] })).toEqual([]);
  });

  it('removes a timeline of the same number that has another ancestor', () => {
    const chain = ['2 1 0/3000148 1 1', '4 3 0/5000000 2 2'];
    expect(kept(chain, { '00000004': ['1\t0/3000148', '3\t0/5000000'] })).toEqual([]);
  });

  it('removes one whose ancestor of the same number forked elsewhere', () => {
    const chain = ['2 1 0/3000148 1 1', '3 4 0/5000000 2 2'];
    expect(kept(chain, { '00000003': ['1\t0/3000000', '2\t0/5000000'] })).toEqual([]);
  });

  it('removes timelines that are not in the chain, and empty files', () => {
    const histories = { '00000002': ['1\t0/3000148'], '00000003': ['1\t0/3000148', '2\t0/5000000'] };
    expect(kept(['2 1 0/3000148 1 1'], histories)).toEqual(['00000002']);
    expect(kept(['2 1 0/3000148 1 1'], { '00000002': [] })).toEqual([]);
    const chain = ['2 1 0/3000148 1 1', '3 4 0/5000000 2 2'];
    expect(kept(chain, { '00000002': ['1\t0/3000148'], '00000003': [] })).toEqual(['00000002']);
  });

  it('takes a fork that the chain does not know yet as it comes', () => {
    expect(kept(['2 1 0/0 1 1'], { '00000002': ['1\t0/3000148'] })).toEqual(['00000002']);
  });

  it('reads timelines as the hexadecimal numbers that they are in file names', () => {
    expect(kept(['26 9 0/0 25 1'], { '0000001A': ['25\t0/3000148'], '00000026': ['25\t0/3000148'] })).toEqual([
      '0000001A',
    ]);
  });
});

describe('a history file that is missing', () => {
  const historyOf = (timeline: string) => {
    const path = `${data}/pg_wal/${timeline}.history`;
    return node.has(path) ? node.read(path) : undefined;
  };

  it('is written before every start, as the promotion history has it', () => {
    kept(['2 1 0/3000148 1 1', '10 7 1/A0000028 2 3'], { '00000002': [] });
    expect(historyOf('00000002')).toBe('1\t0/3000148\tterm 1\n');
    expect(historyOf('0000000A')).toBe('1\t0/3000148\tterm 1\n2\t1/A0000028\tterm 7\n');
  });

  it('stays so where the promotion history does not tell it', () => {
    kept(['2 1 0/0 1 1', '3 7 1/A0000028 2 3'], {});
    expect([historyOf('00000002'), historyOf('00000003')]).toEqual([undefined, undefined]);
    kept(['9 7 1/A0000028 8 3'], {});
    expect(historyOf('00000009')).toBeUndefined();
  });

  it('is taken from a later file once the promotion history has dropped its oldest entries', () => {
    const chain = ['3 4 0/5000000 2 2', '4 5 0/6000000 3 1', '5 6 0/7000000 4 1'];
    kept(chain, { '00000004': ['1\t0/3000148', '2\t0/5000000', '3\t0/6000000'] });
    expect(historyOf('00000003')).toBe('1\t0/3000148\tpromotion\n2\t0/5000000\tterm 4\n');
    expect(historyOf('00000002')).toBeUndefined();
  });

  it('is continued from an earlier file once the promotion history has dropped its oldest entries', () => {
    kept(['3 4 0/5000000 2 2', '4 5 0/6000000 3 1'], { '00000003': ['1\t0/3000148', '2\t0/5000000'] });
    expect(historyOf('00000004')).toBe('1\t0/3000148\tpromotion\n2\t0/5000000\tterm 4\n3\t0/6000000\tterm 5\n');
  });

  describe('and cannot be told', () => {
    const rejoin = `${volume}/pgraft/rejoin`;
    const prepareWith = (chain: string, timeline: number) => {
      node.write(`${volume}/pgraft/members`, '');
      node.write(`${data}/global/pg_control`, controlFile(undefined, [8, 8]));
      const { files } = writeWal('0/4800000', [{ size: 0x100 }, { size: 0x100 }], { timeline });
      for (const [name, content] of Object.entries(files)) node.write(`${data}/pg_wal/${name}`, content);
      kept([chain], {});
    };

    it('has the data cloned if it has WAL of that timeline, and keeps the end of that WAL as its position (R3)', () => {
      prepareWith('9 7 0/4800100 8 3', 9);
      expect(node.read(rejoin)).toContain('how clone\nstate working\ndata incomplete\n');
      expect(node.read(rejoin)).toContain('end 0/4800228\nlink 9 7 0/4800100 8 3\n');
    });

    it.each([
      ['the data has not reached that timeline', '9 7 0/4900000 8 3', 8],
      ['its promotion was interrupted before it wrote the file', '9 7 0/0 8 3', 9],
    ])('is no matter if %s', (_, chain, timeline) => {
      prepareWith(chain, timeline);
      expect(node.has(rejoin)).toBe(false);
    });
  });
});

describe('a history file of 24,000 promotions, which has more than a megabyte', () => {
  const newest = 24_001;
  const nameOf = (timeline: number) => timeline.toString(16).toUpperCase().padStart(8, '0');
  const endOf = (timeline: number) => `${timeline.toString(16).toUpperCase()}/3000148`;
  const entryOf = (timeline: number) => `${timeline} ${timeline} ${endOf(timeline - 1)} ${timeline - 1} 1`;
  const stepsTo = (timeline: number) => Array.from({ length: timeline - 1 }, (_, i) => `${i + 1}\t${endOf(i + 1)}`);
  const stepsIn = (timeline: number) => node.read(`${data}/pg_wal/${nameOf(timeline)}.history`).match(/^\d+\t\S+/gm);

  it('stays, and gives the files before and after it', () => {
    const chain = [newest - 1, newest, newest + 1].map(entryOf);
    expect(kept(chain, { [nameOf(newest)]: stepsTo(newest) })).toEqual([nameOf(newest)]);
    expect(stepsIn(newest - 1)).toEqual(stepsTo(newest - 1));
    expect(stepsIn(newest + 1)).toEqual(stepsTo(newest + 1));
  });
});

describe('pgraft.chain', () => {
  const links = '2 1 0/3000148 1 1\n3 7 16/ABC 2 3\n4 9 0/0 3 1\n';
  const columns = '# timeline term fork_lsn parent_timeline node_id';
  /** As in test/extension/core/history_file_test.c. */
  const whole = `${columns}, crc32 bfb037b4\n${links}`;

  it.each([
    ['as the server writes it', whole, ''],
    ['of an older version', `${columns}\n${links}`, ''],
    ['in which a digit was changed', whole.replace('16/ABC', '16/ABD'), 'its checksum does not match'],
    ['whose checksum was changed', whole.replace('crc32 ', 'crc32 f'), 'its checksum does not match'],
    ['that lacks its last line', whole.replace('4 9 0/0 3 1\n', ''), 'its checksum does not match'],
    [
      'of an older version that was cut off in a number',
      `${columns}\n${links.slice(0, -1)}`,
      'line 4 has no end: the file was cut off',
    ],
    ['that is empty', '', 'it is empty'],
    ['with a line that is none', `${columns}\n2 x\n`, 'line 2 is not a history entry'],
  ])('%s', (_, text, damage) => {
    node.write(`${data}/pgraft.chain`, text);
    const { stdout } = node.call('pgraft-data check "$data_dir"');
    if (damage === '') expect(stdout).toBe('');
    else expect(stdout).toContain(damage);
  });
});
