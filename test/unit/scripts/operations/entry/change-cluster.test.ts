import { rmSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import { clusterDirectory } from '../../../../../scripts/lib/paths.js';
import { changeCluster } from '../../../../../scripts/operations/entry/change-cluster.js';

/** No real cluster has this name. */
const prefix = 'unit-test-change-cluster';
const release = vi.hoisted(() => vi.fn<() => void>());

vi.mock('../../../../../scripts/access/open.js', () => ({
  withLive: async (_settings: unknown, work: (live: object) => Promise<unknown>) => work({}),
}));
vi.mock('../../../../../scripts/access/docker.js', () => ({
  openDocker: () => ({ engines: [] }),
  answeringObjects: () => Promise.resolve({ containers: [], volumes: [], networks: [] }),
}));
vi.mock('../../../../../scripts/operations/machines/hold-lock.js', () => ({
  holdCluster: () => Promise.resolve({ lost: new Promise(() => undefined), release }),
}));

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(clusterDirectory(prefix), { recursive: true, force: true });
});

it('catches Ctrl-C until the lock is released, so that the outcome is reported', async () => {
  vi.stubEnv('PGRAFT_PREFIX', prefix);
  let isCaught = false;
  const outcome = await changeCluster('start', 'npm start', (_live, { cancellation }) => {
    release.mockImplementation(() => {
      process.emit('SIGINT', 'SIGINT');
      isCaught = cancellation.end.aborted;
    });
    return Promise.resolve('done');
  });
  expect({ outcome, isCaught }).toEqual({ outcome: 'done', isCaught: true });
});
