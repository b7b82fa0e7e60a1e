import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { main } from '../../../../scripts/lib/command.js';
import { UserError } from '../../../../scripts/lib/errors.js';
import { hookErrorsVariable, takeHookErrors } from '../../../../scripts/lib/hook-errors.mjs';
import { callerVariable } from '../../../../scripts/lib/processes.mjs';

describe('the errors of hooks', () => {
  let directory: string;
  let printed: string[];
  const path = () => join(directory, 'hook-errors');
  const failWith = async (message: string) => main(async () => Promise.reject(new UserError(message)));

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-hook-errors-'));
    printed = [];
    vi.spyOn(console, 'error').mockImplementation((line: string) => {
      printed.push(line);
    });
    vi.stubEnv(hookErrorsVariable, path());
    vi.stubEnv(callerVariable, '1');
  });
  afterEach(() => {
    process.exitCode = undefined;
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true });
  });

  it('reach the command whole, each once, and only that command', async () => {
    const long = 'the servers differ\n    Found:\n\nwithout indentation\n      npm run reinit -- replica4';
    for (const message of [long, 'port 3 is in use', long]) await failWith(message);
    expect(takeHookErrors(path())).toEqual([long, 'port 3 is in use']);
    expect(takeHookErrors(path())).toEqual([]);
  });

  it('do not include those of other programs of the run', async () => {
    vi.stubEnv(callerVariable, undefined);
    await failWith('no such stack');
    expect([printed, existsSync(path())]).toEqual([['error: no such stack'], false]);
  });

  it('are still printed where the file cannot be written', async () => {
    rmSync(directory, { recursive: true });
    await failWith('port 3 is in use');
    expect([printed, process.exitCode]).toEqual([['error: port 3 is in use'], 1]);
  });
});
