import { linkSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { controlFile, megabyte, segmentName, writeWal } from './wal.js';

const data = `${volume}/17/main`;
const wal = `${data}/pg_wal`;
/** Values of the state in pg_control. */
const states = { primary: 6, 'stopped standby': 2, 'killed standby': 5 } as const;

let node: NodeShell;

const name = (segment: number) => segmentName(1, segment * megabyte);
const pathOf = (file: string) => join(node.root, wal, file);
const files = () => readdirSync(pathOf('.')).filter((file) => file !== 'archive_status');
const contentOf = (segment: number) =>
  writeWal(`0/${(segment * megabyte + 40).toString(16)}`, [{ size: 100 }]).files[name(segment)] ?? Buffer.alloc(0);

/** Recovery begins in segment 6. */
function ranAs(role: keyof typeof states): void {
  node.write(
    `${data}/global/pg_control`,
    controlFile(megabyte, [1, 0], '0/0', { redo: '0/600028', state: states[role] }),
  );
}

/** `file` becomes another name of this segment. */
function link(file: string, segment: number): void {
  if (node.has(`${wal}/${file}`)) node.remove(`${wal}/${file}`);
  linkSync(pathOf(name(segment)), pathOf(file));
}

/** @returns its log */
function prepare(): string {
  const { status, stderr } = node.call('pgraft-data prepare "$data_dir" "$rejoin_file"');
  expect(status, stderr).toBe(0);
  expect(files().filter((file) => statSync(pathOf(file)).nlink > 1)).toEqual([]);
  return stderr;
}

function expectSegments(...segments: number[]): void {
  expect(files()).toEqual(segments.map(name));
}

beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  ranAs('primary');
  for (let segment = 1; segment <= 7; segment += 1) node.write(`${wal}/${name(segment)}`, contentOf(segment));
});
afterEach(() => {
  node.dispose();
});

describe('R27: names in pg_wal that share a file', () => {
  it('get a file each with the same content, once', () => {
    link(name(8), 7);
    link(name(9), 7);
    link(`${name(2)}.partial`, 2);
    prepare();
    expect(files()).toHaveLength(10);
    for (const segment of [7, 8, 9]) expect(readFileSync(pathOf(name(segment))).equals(contentOf(7))).toBe(true);
    expect(prepare()).toBe('');
  });

  it('are split after an interrupted copy, of which nothing stays', () => {
    link(name(8), 7);
    node.write(`${wal}/${name(7)}.tmp`, 'half');
    prepare();
    expectSegments(1, 2, 3, 4, 5, 6, 7, 8);
  });

  it('are only split when pg_control is damaged', () => {
    link(name(3), 5);
    node.write(`${data}/global/pg_control`, 'damaged');
    prepare();
    expectSegments(1, 2, 3, 4, 5, 6, 7);
  });
});

describe('R27: a segment that was overwritten through another name', () => {
  it('is removed with all before it, and their statuses', () => {
    link(name(2), 7);
    link(name(4), 5);
    node.write(`${wal}/archive_status/${name(1)}.done`, '');
    expect(prepare()).toContain(`removing ${name(4)} and the WAL before it`);
    expectSegments(5, 6, 7);
    expect(readdirSync(pathOf('archive_status'))).toEqual([]);
  });

  it('is removed alone if it is a .partial', () => {
    link(`${name(3)}.partial`, 7);
    prepare();
    expectSegments(1, 2, 3, 4, 5, 6, 7);
  });

  describe('that recovery needs', () => {
    const rejoin = `${volume}/pgraft/rejoin`;
    const request = (state: string, kind: string) =>
      `how rewind\nstate ${state}\ndata ${kind}\nnode 2\nhost other\nport 5432\nterm 7\nuntil 0/0\nend 0/600000\n`;

    beforeEach(() => {
      link(name(6), 7);
    });

    it('stays, and the data is cloned, with the end of the WAL behind it as its position', () => {
      expect(prepare()).toMatch(new RegExp(`${name(6)} .* recovery needs it`));
      expectSegments(1, 2, 3, 4, 5, 6, 7);
      expect(node.read(rejoin)).toMatch(/^how clone\nstate working\n[^]*\nend 0\/700090\n/);
    });

    it.each([
      ['corrects the position of a requested rewind', request('requested', 'whole'), '0/700090'],
      ['keeps the position of data that was already replaced', request('done', 'whole'), '0/600000'],
    ])('%s', (_, before, end) => {
      node.write(rejoin, before);
      prepare();
      expect(node.read(rejoin)).toMatch(new RegExp(`^how clone\nstate working\n[^]*\nend ${end}\n`));
    });
  });

  it.each(['START WAL LOCATION: 0/300028 (file 3)\n', 'damaged'])('stays for a backup_label of %j', (label) => {
    link(name(3), 5);
    node.write(`${data}/backup_label`, label);
    expect(prepare()).toContain('recovery needs it');
    expectSegments(1, 2, 3, 4, 5, 6, 7);
  });

  describe('that waits for the archive, like one before it,', () => {
    beforeEach(() => {
      link(name(3), 5);
      for (const segment of [2, 3]) node.write(`${wal}/archive_status/${name(segment)}.ready`, '');
    });

    it('is never archived, and a primary keeps the other', () => {
      expect(prepare()).toContain('make a new backup');
      expectSegments(2, 4, 5, 6, 7);
      expect(readdirSync(pathOf('archive_status'))).toEqual([`${name(2)}.ready`]);
    });

    it.each(['stopped standby', 'killed standby'] as const)(
      'leaves no hole on a %s, which archives nothing',
      (role) => {
        ranAs(role);
        prepare();
        expectSegments(4, 5, 6, 7);
      },
    );
  });
});
