/** How the tiers start their tests. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { waitForExit } from '../../scripts/lib/command.js';
import { projectDirectory } from '../../scripts/lib/paths.js';

export const vitestProgram = join(projectDirectory, 'node_modules', '.bin', 'vitest');

const signals = ['SIGINT', 'SIGTERM'] as const;

/** Passes signals on and outlives the child, which has clusters to remove. */
export async function runChild(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<{ readonly status: number; readonly interrupted: boolean }> {
  const child = spawn(program, args, { cwd: projectDirectory, env, stdio: 'inherit' });
  let interrupted = false;
  const passOn = (signal: NodeJS.Signals) => {
    interrupted = true;
    child.kill(signal);
  };
  for (const signal of signals) process.on(signal, passOn);
  try {
    const status = await waitForExit(child);
    return { status, interrupted };
  } finally {
    for (const signal of signals) process.off(signal, passOn);
  }
}

/** What makes tests run on another version of PostgreSQL than the default. */
export function variablesFor(version: number | undefined, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (version === undefined) return {};
  return { PGRAFT_TEST_POSTGRES: String(version), PGRAFT_TEST_PACKAGES: env['PGRAFT_TEST_PACKAGES'] ?? 'forky' };
}
