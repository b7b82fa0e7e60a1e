/** pgraft-data reads and writes a server's files. history.test.ts and timeline.test.ts cover its `prepare`. */
import { spawnSync } from 'node:child_process';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dataProgram } from './data-program.js';
import { NodeShell, volume } from './node-shell.js';

const rejoin = `${volume}/pgraft/rejoin`;
const fields = {
  how: 'rewind',
  state: 'requested',
  data: 'whole',
  node: '2',
  host: 'host2',
  port: '5432',
  term: '7',
  until: '16/ABC',
  end: '0/4000100',
};
const link = 'link 2 1 0/3000148 1 1\n';
const text = (changes: Partial<Record<keyof typeof fields, string>> = {}) =>
  Object.entries({ ...fields, ...changes })
    .map(([key, value]) => `${key} ${value}\n`)
    .join('') + link;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

const run = (...args: readonly string[]) => spawnSync(dataProgram, args, { encoding: 'utf8' });
const path = (file: string) => `${node.root}/${file}`;

describe('pgraft-data rejoin', () => {
  it('prints the file, and that there is none', () => {
    expect(run('rejoin', path(rejoin)).stdout).toBe('state none\n');
    node.write(rejoin, text());
    expect(run('rejoin', path(rejoin)).stdout).toBe(text());
  });

  it.each([
    ['how often\n', 'cannot be understood: how often'],
    ['how clone\nstate done\n', 'there is no line "data"'],
    ['how clone', 'a line is cut off or too long: how clone'],
    ['how clone\n\0', 'it is no text, or too long'],
    ['how clone\n'.repeat(1_000), 'it is no text, or too long'],
  ])('says what is wrong with %j', (content, problem) => {
    node.write(rejoin, content);
    expect(run('rejoin', path(rejoin))).toMatchObject({ status: 0, stdout: `state damaged\nproblem ${problem}\n` });
  });

  it('is no damage where the file cannot be read', () => {
    node.write(`${rejoin}/x`, '');
    const { status, stdout, stderr } = run('rejoin', path(rejoin));
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(/^pgraft-data: could not read .*\/rejoin: Is a directory; /);
  });
});

describe('pgraft-data set-rejoin', () => {
  it('changes the keys that it is given, and no other', () => {
    node.write(rejoin, text());
    expect(run('set-rejoin', path(rejoin), 'state', 'working', 'host', 'host3', 'until', 'A/10').status).toBe(0);
    expect(node.read(rejoin)).toBe(text({ state: 'working', host: 'host3', until: 'A/10' }));
    expect(node.mode(rejoin)).toBe(0o600);
  });

  it.each([
    [['state', 'half'], 'cannot be understood: state half'],
    [['port', '65536'], 'cannot be understood: port 65536'],
    [['colour', 'blue'], 'cannot be understood: colour blue'],
    [['state', 'done', 'how'], "the key 'how' has no value"],
  ])('refuses %j, and leaves the file as it was', (pairs, cause) => {
    node.write(rejoin, text());
    const { status, stderr } = run('set-rejoin', path(rejoin), ...pairs);
    expect(status).toBe(1);
    expect(stderr).toContain(cause);
    expect(node.read(rejoin)).toBe(text());
  });

  it('makes no file', () => {
    expect(run('set-rejoin', path(rejoin), 'state', 'done').stderr).toContain('nothing was written');
    expect(node.has(rejoin)).toBe(false);
  });
});

describe('pgraft-data term', () => {
  const term = () => run('term', path(`${volume}/17/main`), path(`${volume}/pgraft`)).stdout;
  const metadata = (value: bigint) => {
    const content = Buffer.alloc(32);
    content.writeBigUInt64LE(value, 16);
    return content;
  };

  it('is the highest of the promotion history and of the Raft state, so far as they are here', () => {
    expect(term()).toBe('0\n');
    node.write(`${volume}/17/main/pgraft.chain`, '2 1 0/3000148 1 1\n3 6 0/4000000 2 1\n');
    expect(term()).toBe('6\n');
    node.write(`${volume}/pgraft/raft/metadata1`, metadata(8n));
    node.write(`${volume}/pgraft/raft/metadata2`, metadata(9n));
    expect(term()).toBe('9\n');
    node.write(`${volume}/pgraft/raft/metadata2`, 'cut off');
    node.write(`${volume}/17/main/pgraft.chain`, '3 x\n');
    expect(term()).toBe('8\n');
  });
});

describe('pgraft-data', () => {
  it('says how it is used', () => {
    expect(run()).toMatchObject({ status: 1, stdout: '' });
    expect(run('dance').stderr).toMatch(/^usage: pgraft-data <command>\n {2}check <data directory>/);
    expect(run('check').stderr).toContain('0 arguments given; use: pgraft-data check <data directory>');
    expect(run('check', 'a', 'b').stderr).toContain('2 arguments given');
    expect(run('position', 'a', 'b', 'good').stderr).toContain("'good' is no kind of data");
  });
});
