import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { hookErrorsVariable, takeHookErrors } from '../../../../../scripts/lib/hook-errors.mjs';
import { callerVariable } from '../../../../../scripts/lib/processes.mjs';

const terraform = vi.hoisted(() => ({ isAlive: true }));

vi.mock('node:fs', async (original) => ({ ...(await original<object>()), writeSync: vi.fn(), closeSync: vi.fn() }));
vi.mock('../../../../../base/lock.mjs', async (original) => ({
  ...(await original<object>()),
  isAlive: () => terraform.isAlive,
}));
vi.mock('../../../../../scripts/operations/machines/hold-lock.js', async (original) => ({
  ...(await original<object>()),
  holdCluster: async () => Promise.resolve({ lost: Promise.resolve(), release: vi.fn() }),
}));

it('a keeper that loses the lock leaves the reason for the command, and then stops Terraform', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-keeper-'));
  const [errors, argv] = [join(directory, 'hook-errors'), process.argv];
  onTestFinished(() => {
    process.argv = argv;
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    rmSync(directory, { recursive: true });
  });
  vi.stubEnv(hookErrorsVariable, errors);
  vi.stubEnv(callerVariable, '1');
  vi.spyOn(console, 'error').mockReturnValue();
  const signals: unknown[] = [];
  vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
    signals.push({ pid, signal, hasReason: existsSync(errors) });
    terraform.isAlive = false;
    return true;
  });
  process.argv = [
    'node',
    'keeper',
    JSON.stringify({ prefix: 'shop', holder: { what: 'a deploy', owner: { pid: 7 } } }),
  ];
  await import('../../../../../scripts/operations/machines/keep-lock.js');
  expect(signals).toEqual([{ pid: 7, signal: 'SIGINT', hasReason: true }]);
  expect(takeHookErrors(errors)).toEqual([expect.stringMatching(/lock .* of cluster shop is lost.*run this again$/)]);
});
