/** The record of the suites' runs: one JSON file for each, so that a pass does not hide the failure before it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { writePrivateFile } from '../../../scripts/lib/paths.js';

export const fileResult = z.object({
  /** Relative to test/. */
  file: z.string(),
  seconds: z.number(),
  passed: z.number(),
  failed: z.number(),
});

const result = z.object({
  suite: z.string(),
  commit: z.string(),
  /** Counts the runs of all suites from 1, since a clock may be set back. */
  run: z.number(),
  started: z.string(),
  /** A run is `interrupted` from its start to its end. A `void` one saw the working tree change. */
  outcome: z.enum(['passed', 'failed', 'interrupted', 'void']),
  seconds: z.number(),
  files: z.array(fileResult),
});

export type FileResult = z.infer<typeof fileResult>;
export type Result = z.infer<typeof result>;

export class Results {
  constructor(private readonly directory: string) {}

  /** The oldest first. @throws UserError when a file is damaged */
  all(): Result[] {
    const names = existsSync(this.directory) ? readdirSync(this.directory) : [];
    return names
      .filter((name) => name.endsWith('.json'))
      .map((name) => read(join(this.directory, name)))
      .sort((one, other) => one.run - other.run);
  }

  /** Replaces what was saved of the same run. */
  save(saved: Result): void {
    writePrivateFile(join(this.directory, `${saved.run}-${saved.suite}.json`), `${JSON.stringify(saved, null, 2)}\n`);
  }
}

/** A suite that has passed is not run again, so a pass is the last run of its commit. */
export function lastOn(suite: string, commit: string, results: readonly Result[]): Result | undefined {
  return results.findLast((result) => result.suite === suite && result.commit === commit);
}

function read(path: string): Result {
  try {
    return result.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch (error) {
    throw new UserError(`${path} is no result of a suite (${messageOf(error)}); remove it`);
  }
}
