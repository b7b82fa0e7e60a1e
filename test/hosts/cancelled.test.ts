/** Killed jobs of a cluster on test hosts, as in test/cluster/cancelled. A kill also ends the job's SSH connections. */
import { afterAll, beforeAll, it } from 'vitest';
import type { Ground } from '../support/cancelled/ground.js';
import { caseTimeout, Life } from '../support/cancelled/life.js';
import { cancelText, drawCancel, type Cancel } from '../support/cancelled/moments.js';
import { Pipeline } from '../support/cancelled/pipeline.js';
import { ensureCompanionImage, ensureImage } from '../support/image.js';
import { encrypted } from '../support/primary-connection.js';
import { seed } from '../support/seed.js';
import { hostsSetting } from './operator.js';
import { openRig, type Rig } from './rig.js';

const added = 1;

let rig: Rig;
let pipeline: Pipeline;
let life: Life;

async function hostsGround(): Promise<Ground> {
  const noEngine = `DOCKER_HOST=unix://${rig.directory}/no-engine.sock`;
  return {
    engines: rig.hosts.map(({ engine }) => engine),
    servers: await Promise.all(rig.hosts.map(async (host) => encrypted(await rig.forward(host, 5432)))),
    props: (servers) => ({
      hosts: hostsSetting(rig.hosts.slice(0, servers)),
      pooler: true,
      backup: false,
      firewall: 'own',
      // its life ends with a destroy
      protectData: false,
    }),
    enter: (command) => rig.asOperator([noEngine, ...command]),
    reach: async (port) => rig.network.forward({ host: '127.0.0.1', port }),
  };
}

beforeAll(async () => {
  rig = await openRig(3 + added);
  // in place of a build there, which needs the internet
  await rig.host(1).load(ensureImage(), ensureCompanionImage('pooler'));
  pipeline = await Pipeline.open(hostsGround);
  life = new Life(pipeline, { added, lowers: false });
});
afterAll(async () => {
  try {
    await life.end();
    await pipeline.close();
  } finally {
    await rig.close();
  }
});

for (const operation of ['first deploy', 'roll', 'growth'] as const) {
  const cancel: Cancel = { ...drawCancel(seed, 1, operation, added), signal: 'SIGKILL' };
  it(`${operation} is resumed after ${cancelText(cancel)}`, { timeout: caseTimeout }, async () =>
    life.take(operation, cancel, `seed ${seed}, test hosts`),
  );
}
