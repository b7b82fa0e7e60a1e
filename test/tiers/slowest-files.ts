/** The files that took longest in a run: a fresh clone has no timings, so this is where a slow run shows its cause. */
import type { Reporter } from 'vitest/node';

const shown = 10;

/** What this reporter reads of a test module. */
export interface TimedFile {
  readonly relativeModuleId: string;
  diagnostic(): { readonly collectDuration: number; readonly duration: number };
}

export class SlowestFiles implements Reporter {
  onTestRunEnd(modules: readonly TimedFile[]): void {
    const slowest = modules
      .map((module) => ({ file: module.relativeModuleId, seconds: secondsOf(module) }))
      .sort((one, other) => other.seconds - one.seconds)
      .slice(0, shown);
    const lines = slowest.map(({ file, seconds }) => `${seconds.toFixed(1).padStart(8)} s  ${file}`);
    if (lines.length > 0) console.log(['slowest files:', ...lines].join('\n'));
  }
}

/** With its hooks, and with the time to load the file, in which a test program of the core is compiled. */
export function secondsOf(module: TimedFile): number {
  const { collectDuration, duration } = module.diagnostic();
  return (collectDuration + duration) / 1_000;
}
