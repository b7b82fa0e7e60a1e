/** Finds out which programs a command runs, and when. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A process, with its start and its end in milliseconds. */
export interface Span {
  readonly kind: 'terraform' | 'hook' | 'synthesis' | 'docker';
  readonly from: number;
  readonly to: number;
}

/** @param command is given the variables to run with */
export async function recordSpans<T>(
  command: (env: Readonly<Record<string, string>>) => Promise<T>,
): Promise<{ readonly result: T; readonly spans: readonly Span[] }> {
  const directory = mkdtempSync(join(tmpdir(), 'pgbench-spans-'));
  const file = join(directory, 'spans');
  try {
    writeFileSync(file, '');
    const preload = `--require ${JSON.stringify(join(import.meta.dirname, 'preload.cjs'))}`;
    const result = await command({
      BENCH_SPANS: file,
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${preload}`,
    });
    const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
    return { result, spans: lines.map((line) => JSON.parse(line) as Span) };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The seconds in which at least one process of these kinds runs. */
export function secondsIn(spans: readonly Span[], ...kinds: readonly Span['kind'][]): number {
  let [total, reached] = [0, -Infinity];
  for (const { from, to } of spans.filter(({ kind }) => kinds.includes(kind)).sort((a, b) => a.from - b.from)) {
    total += Math.max(to - Math.max(from, reached), 0);
    reached = Math.max(reached, to);
  }
  return total / 1000;
}

/** The seconds in which Terraform runs and waits for no hook. */
export function terraformsOwn(spans: readonly Span[]): number {
  return secondsIn(spans, 'terraform', 'hook') - secondsIn(spans, 'hook');
}
