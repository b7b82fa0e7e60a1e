/** Repeats a run's first error at the end, after its servers' logs. Later errors often only follow from it, and bury it. */
import { statSync, writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import type { SerializedError, UserConsoleLog } from 'vitest';
import type { Reporter, TestCase, TestModule, TestSuite } from 'vitest/node';

/** Lines at each end of an error, which may hold a command's whole output. */
const linesOfError = 25;
const framesOfError = 5;
const linesOfLog = 25;
const mostLogs = 12;
const longestLine = 400;

interface Failure {
  readonly where: string;
  readonly error: SerializedError;
  readonly logs: () => string;
}

export class FirstFailure implements Reporter {
  #first: Failure | undefined;
  /** Standard error by task: tests print their servers' logs there when they fail. */
  readonly #printed = new Map<string, string>();

  onTestRunStart(): void {
    this.#first = undefined;
    this.#printed.clear();
  }

  onUserConsoleLog({ type, taskId, content }: UserConsoleLog): void {
    if (type !== 'stderr' || taskId === undefined) return;
    this.#printed.set(taskId, (this.#printed.get(taskId) ?? '') + content);
  }

  onTestCaseResult(test: TestCase): void {
    this.#note(test, test.result().errors);
  }

  onTestSuiteResult(suite: TestSuite): void {
    this.#note(suite, suite.errors());
  }

  onTestModuleEnd(module: TestModule): void {
    this.#note(module, module.errors());
  }

  onTestRunEnd(_: readonly TestModule[], [unhandled]: readonly SerializedError[]): void {
    const failure = this.#first ?? (unhandled && { where: 'outside the tests', error: unhandled, logs: () => '' });
    if (failure === undefined) return;
    const report = reportOf(`first error: ${failure.where}`, failure.error, failure.logs());
    console.log(report);
    // for the summary of the scripts in .ci/, one of whose checks may be several runs
    const file = process.env['PGRAFT_TEST_FAILURE'];
    if (file && !statSync(file, { throwIfNoEntry: false })?.size) writeFileSync(file, `${report}\n`);
  }

  #note(task: TestCase | TestSuite | TestModule, [error]: readonly SerializedError[] = []): void {
    if (error === undefined) return;
    const module = task.type === 'module' ? task : task.module;
    const where = task.type === 'module' ? task.relativeModuleId : `${module.relativeModuleId} > ${task.fullName}`;
    // Vitest prints errors only at the end, which a run that is cancelled or timed out never reaches
    console.log(reportOf(`error in ${where}`, error));
    // read at the end, when both have arrived
    const logs = () => {
      const printed = this.#printed.get(task.id) ?? '';
      return /^--- /m.test(printed) ? printed : `${printed}${module.meta().removedLogs ?? ''}`;
    };
    this.#first ??= { where, error, logs };
  }
}

function reportOf(heading: string, error: SerializedError, logs = ''): string {
  const { name = 'Error', message, diff, stacks = [] } = error;
  const frames = stacks.slice(0, framesOfError).map(({ file, line }) => `    at ${file}:${line}`);
  const said = [`${name}: ${message}`, ...(typeof diff === 'string' ? [diff] : [])].flatMap(bothEnds);
  // the error comes last, because some CI services keep only the end of a run's output
  const lines = [...tailsOf(logs), heading, ...said, ...frames];
  return lines.map((line) => (line.length > longestLine ? `${line.slice(0, longestLine)}…` : line)).join('\n');
}

function bothEnds(text: string): string[] {
  const lines = linesOf(text);
  const between = lines.length - 2 * linesOfError;
  return between <= 0 ? lines : lines.toSpliced(linesOfError, between, `… ${between} more lines`);
}

/** The heading and the end of each log, so that a talkative server hides no other. */
function tailsOf(printed: string): string[] {
  if (printed.trim() === '') return [];
  const logs = printed.split(/^(?=--- |=== )/m).map(linesOf);
  const tails = logs.slice(0, mostLogs).flatMap(([heading = '', ...lines]) => [heading, ...lines.slice(-linesOfLog)]);
  return logs.length > mostLogs ? [...tails, `… ${logs.length - mostLogs} more logs`] : tails;
}

function linesOf(text: string): string[] {
  return stripVTControlCharacters(text).trimEnd().split('\n');
}
