/** Counts the requests that the Node processes of a command make to engines and servers. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const engineWays = ['docker', 'ssh', 'kept shell', 'HTTP'] as const;
export const sqlWays = ['TLS handshake', 'login', 'statement'] as const;

export type Way = (typeof engineWays)[number] | (typeof sqlWays)[number];

/** @param command is given the variables to run with @returns its result, and the way of each request */
export async function countRequests<T>(
  command: (env: Readonly<Record<string, string>>) => Promise<T>,
): Promise<{ readonly result: T; readonly requests: readonly Way[] }> {
  const directory = mkdtempSync(join(tmpdir(), 'pgbench-requests-'));
  const file = join(directory, 'requests');
  try {
    writeFileSync(file, '');
    const preload = `--require ${JSON.stringify(join(import.meta.dirname, 'preload.cjs'))}`;
    const result = await command({
      BENCH_REQUESTS: file,
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${preload}`,
    });
    return { result, requests: readFileSync(file, 'utf8').split('\n').slice(0, -1) as Way[] };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
