/** The long part of the differential test. It has a cluster of its own, because it needs a small pool, and TLS as a choice. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { byDepth } from '../support/depth.js';
import { compareWithDirect } from '../support/differential/differential.js';
import { wide } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { lot } from '../support/lots.js';
import { seed } from '../support/seed.js';

const rounds = byDepth({ small: 5, full: 100 });

let project: ClusterProject;

beforeAll(async () => {
  project = await ClusterProject.open({ nodes: 1, tls: true, pooler: { connections: 3 } });
  await project.mustStart();
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

async function login(address: string, hasTls: boolean) {
  const { status, stdout, output } = await project.npm('url', address);
  expect(status, output).toBe(0);
  const url = new URL(stdout.trim());
  expect(url.searchParams.get('sslmode')).toBe('verify-full');
  if (!hasTls) url.search = '';
  return { connectionString: url.href };
}

it.each([
  { kind: 'with TLS', hasTls: true, hasState: true },
  { kind: 'without TLS', hasTls: false, hasState: true },
  // these all have equal settings, so they share the most statements
  { kind: 'without session state', hasTls: false, hasState: false },
])(
  'a small pool answers its clients $kind as direct connections do',
  async ({ kind, hasTls, hasState }) => {
    const [pool, direct] = [await login('--pooler', hasTls), await login('--session', hasTls)];
    for (let round = 0; round < rounds; round++) {
      const trial = { pool, direct, hasState, seed: lot(`${seed} ${kind} ${round}`) >>> 1, sessions: 24 };
      expect((await compareWithDirect(trial)).differences.join('\n\n')).toBe('');
    }
  },
  rounds * wide,
);
