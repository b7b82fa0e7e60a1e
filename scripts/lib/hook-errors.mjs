/**
 * Carries the errors of hooks to the command that runs Terraform, in a file. Terraform's output cannot: it ends a line
 * wherever it has read nothing for 100 ms, as on a busy machine, and mixes the lines of hooks that run side by side.
 */
import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { callerVariable } from './processes.mjs';

/** Has the path of the file. */
export const hookErrorsVariable = 'PGRAFT_HOOK_ERRORS';

/** Prints an error. A hook also leaves it for the command. @param {string} message */
export function printError(message) {
  console.error(`error: ${message}`);
  const path = process.env[hookErrorsVariable];
  if (path === undefined || !(callerVariable in process.env)) return;
  try {
    appendFileSync(path, `${message}\0`, { mode: 0o600 });
  } catch {
    // the command then quotes Terraform's output
  }
}

/** Removes the file. @param {string} path @returns {string[]} the distinct errors that it had */
export function takeHookErrors(path) {
  if (!existsSync(path)) return [];
  const text = readFileSync(path, 'utf8');
  rmSync(path);
  return [...new Set(text.split('\0').slice(0, -1))];
}
