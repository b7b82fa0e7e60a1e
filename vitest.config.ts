import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { configDefaults, defineConfig, type Plugin } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { byDepth } from './test/support/depth.js';
import { seed } from './test/support/seed.js';
import { FileTimes } from './test/tiers/file-times.js';
import { FirstFailure } from './test/tiers/first-failure.js';
import { SlowestFiles } from './test/tiers/slowest-files.js';
import { Tally } from './test/tiers/tally.js';
import { inside, matching } from './test/tiers/files.js';

const seconds = 1000;
const minutes = 60 * seconds;
const cores = availableParallelism();
/** Much of their time is the start of shells. */
const forFunctions = Math.min(cores + 1, 8);
/** With more groups than cores, leaders lose their leases. More than five would only queue up at the one Docker engine. */
const forServers = Math.min(cores, 5);
/** Leaves a block of ports for a test's second cluster (test/support/cluster-project.ts). */
const forClusters = Math.min(cores, 3);

/** These hold the product to a time, or need both cores: each has the machine to itself. */
const alone = matching([
  ...inside('cluster', 'changes drill heartbeat lifecycle shown-output sites walk'),
  ...inside('hosts', 'company dead-machines drill move operate rig systemd zones'),
  ...byDepth({ small: [], full: ['hosts/lifecycle'] }),
  ...inside('faults', 'new-voter operations running-cluster slow-replay stalls'),
  ...inside('faults', 'backups consumers damage disk interruption kills large'),
]).map((file) => `test/${file}`);

/** Unit tests share a worker's modules, so a mocked one would reach the next file, or come too late for this one. */
const mocking = matching(['unit'])
  .map((file) => `test/${file}`)
  .filter((file) => /\bvi\.(mock|doMock)\(/.test(readFileSync(join(import.meta.dirname, file), 'utf8')));

/** Begun in this order before the other files of their group, so that none is left for the end: a fresh clone has no timings. */
const longest = matching([
  ...inside('unit', 'node/sweeps scripts/sweeps'),
  ...inside('unit', 'scripts/operations/cutover scripts/operations/sites scripts/operations/upgrade'),
  'unit/pooler/pgraft-pooler',
  ...inside('unit', 'node/checksums node/reinit node/rejoin node/clone node/last-resort'),
  // the first needs only the compilers, and the second has the image built meanwhile
  ...inside('extension', 'schedules node/rejoin server/three-servers server/rules server/held-up node/refusal'),
  ...inside('extension', 'server/switchover server/guards restore/damage'),
  'cluster/journey',
  'hosts/from-ci',
  ...inside('cluster', 'upgrade-whole upgrade-construct first-steps marker'),
  ...inside('cluster', 'shared-cluster examples pooler upgrade-damaged upgrade upgrade-declared page'),
  ...inside('faults', 'verification losses'),
  'cluster/start',
  ...inside('hosts', 'operate move lifecycle'),
  ...inside('cluster', 'pooler-logins review identity'),
  ...inside('faults', 'archive-faults failover linked-wal aged answers bulk-kills unreplayed-wal new-primary'),
  'provider',
  'cluster/tarball',
  'hosts/tunnel',
]);

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => {
      const index = longest.findIndex((file) => moduleId.endsWith(`/test/${file}`));
      return index === -1 ? longest.length : index;
    };
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

/** Makes each test program of the core a test file, so that a filter selects it before it is compiled. */
const testPrograms: Plugin = {
  name: 'test-programs',
  load(id) {
    if (!id.endsWith('_test.c')) return undefined;
    const runner = JSON.stringify(join(import.meta.dirname, 'test/extension/core/program.ts'));
    return `import { testProgram } from ${runner};\nawait testProgram(${JSON.stringify(id)});`;
  },
};

const seedProperties = 'test/support/seed-properties.ts';
const reportLogs = 'test/support/report-logs.ts';

/**
 * The projects of one order share its workers. What is cheap, and fails early, is done before servers are started.
 * Single servers and whole clusters use some of the same ports, so they never run side by side.
 */
const functions = { sequence: { groupOrder: 1 }, maxWorkers: forFunctions, isolate: false, ...within(3 * minutes) };
const servers = { sequence: { groupOrder: 2 }, maxWorkers: forServers, ...within(5 * minutes) };
const clusters = {
  sequence: { groupOrder: 3 },
  maxWorkers: forClusters,
  setupFiles: reportLogs,
  ...within(10 * minutes),
};
const oneCluster = {
  ...clusters,
  sequence: { groupOrder: 4 },
  maxWorkers: 1,
  globalSetup: 'test/support/image-ahead.ts',
};

export default defineConfig({
  test: {
    // a commit during the run changes nothing
    env: { PGRAFT_TEST_SEED: String(seed) },
    reporters: ['default', new FileTimes(), new SlowestFiles(), new FirstFailure(), new Tally()],
    sequence: { sequencer: LongestFirst },
    projects: [
      { test: { ...level('unit'), ...functions, setupFiles: seedProperties, globalSetup: 'test/unit/node/jq.ts' } },
      { test: { name: 'unit-isolated', include: mocking, ...functions, setupFiles: seedProperties, isolate: true } },
      { test: { ...level('stack'), ...functions } },
      {
        plugins: [testPrograms],
        test: {
          name: 'core',
          include: ['test/extension/core/*_test.c'],
          globalSetup: 'test/extension/core/objects.ts',
          ...functions,
        },
      },
      { test: { ...level('provider'), ...clusters } },
      { test: { ...level('extension'), ...servers, setupFiles: [reportLogs, 'test/support/find-none.ts'] } },
      ...['cluster', 'faults', 'hosts'].flatMap((name) => [
        { test: { ...level(name), ...clusters } },
        { test: { name: `${name}-alone`, include: alone.filter(isOf(name)), ...oneCluster } },
      ]),
    ],
  },
});

function level(name: string) {
  return { name, include: [`test/${name}/**/*.test.ts`], exclude: [...configDefaults.exclude, ...alone, ...mocking] };
}

function isOf(name: string): (file: string) => boolean {
  return (file) => file.startsWith(`test/${name}/`);
}

function within(timeout: number) {
  return { testTimeout: timeout, hookTimeout: timeout };
}
