import { describe, expect, it } from 'vitest';
import { $, outcomeOf } from '../../../../scripts/lib/shell.js';

describe('outcomeOf', () => {
  const run = async (script: string, limit: number) =>
    outcomeOf(await $({ timeout: limit, input: '' })`sh -c ${script}`, 'the command', limit);

  it('has the output of a command that worked', async () => {
    expect(await run('echo yes', 10_000)).toEqual({ ok: true, stdout: 'yes\n', problem: '' });
  });

  it('has a failed command’s error output on one line, or else its status', async () => {
    expect((await run('echo bad >&2; echo worse >&2; exit 3', 10_000)).problem).toBe('bad; worse');
    expect((await run('exit 3', 10_000)).problem).toBe('the command ended with status 3');
  });

  it('distinguishes a timeout from another signal', async () => {
    expect((await run('exec sleep 60', 100)).problem).toBe('the command took longer than 100 ms and was stopped');
    // zx ends what the shell has begun, too, and not always after it
    const asDocker = 'trap "exit 143" TERM; while :; do sleep 0.1; done';
    expect((await run(asDocker, 500)).problem).toBe('the command took longer than 500 ms and was stopped');
    expect((await run('kill -KILL $$', 10_000)).problem).toBe('the command was ended by SIGKILL');
    expect((await run('kill -TERM $$', 10_000)).problem).toBe('the command was ended by SIGTERM');
  });

  it('takes no timeout for a success, although the command ends with 0 as docker exec does', async () => {
    const { ok, problem } = await run('trap "exit 0" TERM; while :; do sleep 0.1; done', 500);
    expect({ ok, problem }).toEqual({ ok: false, problem: 'the command took longer than 500 ms and was stopped' });
  });
});

describe('a command that timed out', () => {
  it.each([
    ['ends with 0 on SIGTERM, as docker exec does', 'trap "exit 0" TERM; while :; do sleep 0.1; done'],
    ['ends with 0 when its child is killed', 'sleep 60; exit 0'],
    ['ignores SIGTERM', 'trap "" TERM; while :; do sleep 0.1; done'],
  ])('is a failure for a caller that reads the result itself, if it %s', async (_, script) => {
    const { ok, exitCode } = await $({ input: '' })({ timeout: 500 })`exec sh -c ${script}`;
    expect({ ok, exitCode }).toEqual({ ok: false, exitCode: null });
  });
});
