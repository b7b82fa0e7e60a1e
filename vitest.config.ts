import { availableParallelism } from 'node:os';
import { configDefaults, defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const seconds = 1000;
const minutes = 60 * seconds;
const cores = availableParallelism();
/** Each takes minutes up to half an hour, and so runs only when asked for: `npm run test:faults -- interruption`, or one file of it: `-- interruption/docker`. */
const campaigns = ['interruption', 'kills', 'disk', 'damage', 'large', 'backups'].filter(
  (name) => !process.argv.some((arg) => arg.split('/')[0] === name),
);
/** Repeats what it does, all times only when asked for: `npm run test:faults -- membership`. */
const repeated = 'membership';
/** Makes many connections, all of them only when asked for: `npm run test:faults -- strangers`. */
const connections = process.argv.includes('strangers') ? '100000' : '3000';

/** Dies before one step after the other, before each only when its file is asked for: `npm run test:unit -- unit/node/loss`, rejoin or last-resort. */
const crashStride = process.argv.some((arg) => /unit\/node\/(loss|rejoin|last-resort)/.test(arg)) ? '1' : '25';
/** Failover's decisions on random schedules, ten thousand only when asked for: `npm run test:extension -- schedules`. */
const schedules = process.argv.includes('schedules') ? '10000' : '2000';

/** A wait that was too short for a machine with much to do is given a second chance, which the report shows: a cluster that is stuck stays so, and a wrong result has none. */
const ofSlowMachine = { count: 1, condition: /^waited |was not done after|unable to freeze|timed out/ };

/**
 * A project each, in the order in which they begin; with the files that take long for their size, the longest first. These are begun
 * before the rest of their level, so that none is left for the end, alone: in a fresh clone nobody knows how long each takes.
 */
const levels = {
  unit: 'node/rejoin node/loss scripts/command-line node/last-resort node/checks',
  provider: 'go',
  stack: 'plan',
  // the first needs only the compilers, the second has the image built, and the third none
  extension:
    'schedules node/rejoin core server/three-servers server/rules/rules net/membership server/held-up server/guards ' +
    'node/newer-headers node/try-settings server/alone node/packages',
  cluster:
    'upgrade-aged upgrade-damaged changes page examples backups secrets plan terminals upgrade application-day two-clusters settings interruption broken-bootstrap ' +
    'start',
  faults:
    'running-cluster verification/load verification/damage losses operations bulk-kills spoilt-files unreplayed-wal linked-wal',
};
const names = Object.keys(levels);
const longest = Object.entries(levels).flatMap(([level, files]) =>
  files.split(' ').map((file) => `/test/${level}/${file}.test.ts`),
);

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const level = ({ project }: TestSpecification) => names.indexOf(project.name);
    const length = ({ moduleId }: TestSpecification) => {
      const index = longest.findIndex((path) => moduleId.endsWith(path));
      return index === -1 ? longest.length : index;
    };
    const sorted = await super.sort(files);
    return sorted.sort((one, other) => level(one) - level(other) || length(one) - length(other));
  }
}

/** The levels of one order share its workers. What is cheap, and fails early, is done before servers are started. */
export default defineConfig({
  test: {
    env: {
      PGRAFT_TEST_TIMES: process.env['PGRAFT_TEST_TIMES'] ?? (process.argv.includes(repeated) ? '20' : '3'),
      PGRAFT_TEST_CRASH_STRIDE: process.env['PGRAFT_TEST_CRASH_STRIDE'] ?? crashStride,
      PGRAFT_TEST_SCHEDULES: process.env['PGRAFT_TEST_SCHEDULES'] ?? schedules,
      PGRAFT_TEST_CONNECTIONS: process.env['PGRAFT_TEST_CONNECTIONS'] ?? connections,
    },
    sequence: { sequencer: LongestFirst },
    projects: [
      // much of their time is the start of shells, and as much would be loading the same modules for each file
      level('unit', { order: 0, timeout: 60 * seconds, workers: cores + 1, isolate: false }),
      level('provider', { order: 1, timeout: 3 * minutes, workers: cores }),
      level('stack', { order: 1, timeout: 60 * seconds, workers: cores, isolate: false }),
      // servers wait for each other as often as they work
      level('extension', { order: 2, timeout: 3 * minutes, workers: cores + 1 }),
      level('cluster', { order: 3, timeout: 5 * minutes, workers: cores }),
      level('faults', { order: 3, timeout: 5 * minutes, workers: cores }),
    ],
  },
});

interface Level {
  readonly order: number;
  readonly timeout: number;
  readonly workers: number;
  /** Whether each file has a process of its own. @default true */
  readonly isolate?: boolean;
}

function level(name: string, { order, timeout, workers, isolate = true }: Level) {
  return {
    test: {
      name,
      include: [`test/${name}/**/*.test.ts`],
      exclude: [...configDefaults.exclude, ...campaigns.map((name) => `test/faults/${name}/**`)],
      testTimeout: timeout,
      hookTimeout: timeout,
      maxWorkers: workers,
      isolate,
      retry: ofSlowMachine,
      setupFiles: name === 'extension' ? ['test/support/find-none.ts'] : [],
      sequence: { groupOrder: order },
    },
  };
}
