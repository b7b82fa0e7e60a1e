/** One run of vitest for one suite. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runChild, variablesFor, vitestProgram } from '../child.js';
import { matching } from '../files.js';
import { fileResultsVariable, readFileResults } from './file-results.js';
import type { Ended } from './resume.js';
import type { Suite } from './table.js';

/** With one of these, a result would not be that of the commit. */
const choices = /^PGRAFT_TEST_(DEPTH|SEED|IMAGE|POSTGRES|EDITS)$/;

export async function testSuite(suite: Suite, env = process.env, start = runChild): Promise<Ended> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-suite-'));
  try {
    const path = join(directory, 'files.jsonl');
    writeFileSync(path, '');
    const wanted = matching(suite.tests);
    const config = join(import.meta.dirname, 'vitest.config.ts');
    const args = ['run', '--config', config, ...wanted.map((file) => `test/${file}`)];
    const { status, interrupted } = await start(vitestProgram, args, {
      ...Object.fromEntries(Object.entries(env).filter(([name]) => !choices.test(name))),
      ...variablesFor(suite.version, env),
      [fileResultsVariable]: path,
    });
    const files = readFileResults(path);
    // vitest ignores a filter that matches nothing, as long as another one does
    const isWhole = wanted.every((file) => files.some((result) => result.file === file && result.failed === 0));
    if (interrupted) return { outcome: 'interrupted', files };
    return { outcome: status === 0 && isWhole ? 'passed' : 'failed', files };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
