/** Compiles C with the sanitizers, and runs the result. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Outcome } from '../sentences.js';

export const source = fileURLToPath(new URL('../../../images/server/pgraft', import.meta.url));
const compileDeadline = 120_000;

/** A sanitizer's report needs only the lines. Tracking the variables too can double the time of a compilation. */
const flags = [
  ...['-std=c11', '-O1', '-g1', '-Wall', '-Wextra', '-Werror', '-Wshadow', '-Wconversion', '-Wmissing-prototypes'],
  ...['-fsanitize=address,undefined', '-fno-sanitize-recover=all', `-I${source}`],
];

export function run(command: string, args: string[], deadline: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const options = { timeout: deadline, killSignal: 'SIGKILL' as const, maxBuffer: 16 * 1024 * 1024 };
    execFile(command, args, options, (error, stdout, stderr) => {
      const status = error === null ? 0 : (error.code ?? error.signal ?? error.message);
      resolve({ status, stdout, stderr });
    });
  });
}

export async function compile(args: string[], what: string): Promise<void> {
  const { status, stderr } = await run('gcc', [...flags, ...args], compileDeadline);
  if (status === 'ENOENT') throw new Error(`cannot compile ${what}: there is no gcc; install the package gcc`);
  if (status !== 0) throw new Error(`gcc fails on ${what} (${status}):\n${stderr}`);
}
