import { expect } from 'vitest';
import type { Result } from './node-shell.js';

/** For a call that is to change or print nothing, which one that fails at once would do as well. */
export function succeeds(result: Result): Result {
  expect(result.status, result.stderr).toBe(0);
  return result;
}
