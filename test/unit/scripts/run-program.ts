/** Runs a command of this checkout in a process of its own, without Docker. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..', '..', '..');

/** The commands as package.json defines them. */
const programs: Readonly<Record<string, readonly string[]>> = {
  start: ['pgraft_cluster.mjs', 'start'],
  docs: ['--import', 'tsx', 'scripts/docs.ts'],
  pgraft_cluster: ['pgraft_cluster.mjs'],
  bench: ['--import', 'tsx', 'bench/run.ts'],
  'test:faults': ['--import', 'tsx', 'test/faults/run.ts'],
  fuzz: ['--import', 'tsx', 'test/fuzz/run.ts'],
};

/** A command that reached Docker would fail with a different error. */
const env = { ...process.env, DOCKER_HOST: 'unix:///nowhere/docker.sock', NO_COLOR: '1' };

export async function run(
  command: string,
  args: readonly string[],
  more = {},
): Promise<{ status: number | null; output: string }> {
  const program = programs[command] ?? ['scripts/run.mjs', command];
  const child = spawn(process.execPath, [...program, ...args], {
    cwd: root,
    env: { ...env, ...more },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status) => {
      resolve({ status, output });
    });
  });
}
