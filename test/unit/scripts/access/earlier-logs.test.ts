import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readEarlierLog } from '../../../../scripts/access/earlier-logs.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import { mergeLines } from '../../../../scripts/access/follow-logs.js';

/** A container is named by its status, and has logged two lines. Commands in it run here, on $ROOT/log. */
const fakeDocker = `#!/bin/bash
echo "$1" >>"$ROOT/calls"
case "$1" in
  logs) printf 'four\\nfive\\n' | tail -n "$3" ;;
  container) echo "2026-01-02T03:04:05.5Z $5 sha256:1" ;;
  *)
    [[ ! -e "$ROOT/broken" ]] || { echo 'Input/output error' >&2; exit 1; }
    exec bash -c "\${@: -5:1}" bash "$ROOT/log" "\${@: -2}" ;;
esac
`;

describe('readEarlierLog', () => {
  let root: string;
  const read = async (tail?: number, container = 'running') =>
    readEarlierLog({ name: 'replica1', container, engine: openEngines().engineOf(container) }, 'data', tail);
  const texts = async (...args: Parameters<typeof read>) => (await read(...args)).lines.map(({ text }) => text);
  const calls = () => readFileSync(join(root, 'calls'), 'utf8').trim().split('\n');

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'pgraft-logs-'));
    writeFileSync(join(root, 'docker'), fakeDocker, { mode: 0o755 });
    mkdirSync(join(root, 'log'));
    writeFileSync(join(root, 'log/20260101000000000-00000001.log'), 'one\n');
    writeFileSync(join(root, 'log/20260102030405499-00000001.log'), 'two\nthree\n\0\0');
    writeFileSync(join(root, 'log/20260102030405501-00000001.log'), 'four\nfive\n');
    vi.stubEnv('PATH', `${root}:${process.env['PATH'] ?? ''}`);
    vi.stubEnv('ROOT', root);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  });

  it('leaves out what the present container has logged', async () => {
    expect(await texts()).toEqual(['one', 'two', 'three']);
  });

  it('reads the volume of a stopped server in a temporary container', async () => {
    expect(await texts(undefined, 'exited')).toEqual(['one', 'two', 'three']);
    expect(calls()).toEqual(['container', 'run']);
  });

  it('gives only the lines that the present container lacks for a tail', async () => {
    expect(await texts(2)).toEqual([]);
    expect(calls()).toEqual(['logs']);
    expect(await texts(4)).toEqual(['two', 'three']);
  });

  it('finds nothing wrong with a server of an image that keeps no copy', async () => {
    rmSync(join(root, 'log'), { recursive: true });
    expect(await read()).toEqual({ lines: [] });
  });

  it('says why a copy cannot be read', async () => {
    writeFileSync(join(root, 'broken'), '');
    expect(await read()).toEqual({ lines: [], problem: 'Input/output error' });
  });

  it("is merged by the lines' own times, and keeps its order whatever they say", async () => {
    const own = [
      '2026-01-01 10:00:01.500 UTC [1] first',
      '\tcontinued',
      '2026-01-01 10:00:01 UTC pgraft-node: without a fraction',
      '2030-01-01 00:00:00.000 UTC [1] after a step of the clock',
      '2026-01-01 10:00:03.000 UTC [1] last',
    ];
    writeFileSync(join(root, 'log/20260101000000000-00000001.log'), `${own.join('\n')}\n`);
    const other = { time: '2026-01-01T10:00:02.000000000Z', node: 'primary', text: 'other' };
    const merged = mergeLines([other, ...(await read()).lines]).map(({ text }) => text);
    expect(merged).toEqual([...own.slice(0, 4), 'other', own[4], 'two', 'three']);
  });
});
