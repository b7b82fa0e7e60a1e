import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../scripts/lib/interruption.js';
import { eventually } from '../../../support/eventually.js';

describe('runToCompletion', () => {
  let directory: string;
  let source: EventEmitter;
  let told: string[];
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-interruption-'));
    source = new EventEmitter();
    told = [];
  });
  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  const file = (name: string) => join(directory, name);
  const read = (name: string) => (existsSync(file(name)) ? readFileSync(file(name), 'utf8') : '');
  const seen = async (name: string) => eventually(`the file ${name}`, () => existsSync(file(name)), Boolean, 10_000);

  /** Run `script` in place of Terraform. */
  async function run(script: string) {
    writeFileSync(file('terraform.sh'), script);
    const command = { program: 'bash', args: ['terraform.sh'], cwd: directory, env: process.env };
    return runToCompletion({ ...command, output: 1 }, (line) => told.push(line), source);
  }

  /** A fake terraform: after the first signal it keeps working until the file `go` exists. */
  const terraform = `
    trap "echo interrupted >> log; interrupted=yes" INT
    touch up
    until [ -n "$interrupted" ] && [ -e go ]; do read -r -t 0.05 <> pipe; done
    echo done >> log; exit 1`;
  const first = 'mkfifo pipe\n';

  it('gives the exit status', async () => {
    expect(await run('exit 7')).toEqual({ status: 7, interruptedBy: undefined });
    expect(told).toEqual([]);
  });

  it.each(['SIGINT', 'SIGTERM', 'SIGHUP'])('on %s asks terraform to stop, once, and waits for it', async (signal) => {
    const ended = run(`${first}${terraform}`);
    await seen('up');
    source.emit(signal, signal);
    source.emit(signal, signal);
    await eventually(
      'terraform to be interrupted',
      () => read('log'),
      (text) => text !== '',
      10_000,
    );
    source.emit('SIGINT', 'SIGINT');
    writeFileSync(file('go'), '');
    expect(await ended).toEqual({ status: 1, interruptedBy: signal });
    expect(read('log')).toBe('interrupted\ndone\n');
    expect(told).toHaveLength(1);
    expect(source.eventNames()).toEqual([]);
  });

  it('waits for terraform when its own output can no longer be written', async () => {
    const module = new URL('../../../../scripts/lib/interruption.ts', import.meta.url);
    const script = 'until [ -e shown ]; do read -r -t 0.05 <> pipe; done; touch saved';
    const command = { program: 'bash', args: ['-c', `${first}${script}`], cwd: directory };
    writeFileSync(
      file('caller.mjs'),
      `import { openSync, writeFileSync } from 'node:fs';
      const { runToCompletion } = await import(${JSON.stringify(module)});
      const output = openSync(${JSON.stringify(file('output'))}, 'w');
      const ended = runToCompletion({ ...${JSON.stringify(command)}, env: process.env, output }, console.error);
      process.stdout.write('working');
      setImmediate(() => writeFileSync(${JSON.stringify(file('shown'))}, ''));
      await ended;`,
    );
    const caller = spawn(process.execPath, ['--import', 'tsx', file('caller.mjs')], { stdio: 'pipe' });
    caller.stdout.destroy();
    const [errors, [status]] = await Promise.all([readAll(caller.stderr), once(caller, 'exit') as Promise<[number]>]);
    expect([status, existsSync(file('saved'))], errors).toEqual([0, true]);
  });

  it('fails when the program is not there', async () => {
    const command = { program: file('nothing'), args: [], cwd: directory, env: {}, output: 1 };
    await expect(runToCompletion(command, () => undefined, source)).rejects.toThrow('ENOENT');
    expect(source.eventNames()).toEqual([]);
  });
});
