/**
 * How .github/workflows/checks.yml divides `.ci/run` among jobs that run side by side. The journey is one file and takes
 * longest, so more jobs would end no sooner, and each would build the images again.
 */
import { gateFiles } from '../tiers.js';
import { staticChecks, type StaticCheck } from './table.js';

export const jobs = ['code', 'extension', 'journey', 'faults', 'clusters'] as const;

export type Job = (typeof jobs)[number];

export interface Work {
  readonly checks: readonly StaticCheck[];
  /** Relative to test/. */
  readonly tests: readonly string[];
}

/** The first row that has the start of a file's path counts. The job `clusters` takes all other files, so none is forgotten. */
const starts: readonly (readonly [Job, readonly string[]])[] = [
  // these start no server
  ['code', ['unit/', 'stack/', 'extension/core/', 'cluster/tarball.test.ts']],
  ['extension', ['extension/']],
  ['journey', ['cluster/journey/']],
  ['faults', ['faults/']],
];

export function wholeGate(): Work {
  return { checks: staticChecks, tests: gateFiles() };
}

/** Leaves out the tests of suites that a change has chosen, because one of them may take longer than a job may. */
export function withinGate<Chosen extends Work>(chosen: Chosen): Chosen {
  const gate = new Set(wholeGate().tests);
  return { ...chosen, tests: chosen.tests.filter((file) => gate.has(file)) };
}

export function shareOf(job: Job, { checks, tests }: Work): Work {
  return { checks: job === 'code' ? checks : [], tests: tests.filter((file) => jobOf(file) === job) };
}

/** The jobs that have a share in this work. */
export function jobsFor(work: Work): Job[] {
  return jobs.filter((job) => {
    const { checks, tests } = shareOf(job, work);
    return checks.length + tests.length > 0;
  });
}

function jobOf(file: string): Job {
  return starts.find(([, paths]) => paths.some((path) => file.startsWith(path)))?.[0] ?? 'clusters';
}
