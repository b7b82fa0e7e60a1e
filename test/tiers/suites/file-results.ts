/** Notes each test file as it ends. Vitest's own JSON leaves out the time of hooks, in which clusters are deployed. */
import { appendFileSync, readFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import { secondsOf } from '../slowest-files.js';
import { fileResult, type FileResult } from './results.js';

/** Names the file to which the reporter appends. */
export const fileResultsVariable = 'PGRAFT_TEST_FILE_RESULTS';

export class FileResults implements Reporter {
  constructor(private readonly path: string) {}

  onTestModuleEnd(module: TestModule): void {
    const tests = [...module.children.allTests()];
    const passed = tests.filter((test) => test.result().state === 'passed').length;
    const result: FileResult = {
      file: module.relativeModuleId.replace(/^test\//, ''),
      seconds: Number(secondsOf(module).toFixed(1)),
      passed,
      // a skipped test has failed, and a file can fail without a test
      failed: Math.max(tests.length - passed, module.ok() ? 0 : 1),
    };
    appendFileSync(this.path, `${JSON.stringify(result)}\n`);
  }
}

export function readFileResults(path: string): FileResult[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => fileResult.parse(JSON.parse(line)));
}
