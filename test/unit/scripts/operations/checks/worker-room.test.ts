import { expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { checkWorkerRoom } from '../../../../../scripts/operations/checks/worker-room.js';
import { dockerAnswering } from '../../fakes.js';
import { declare, deployed, facts } from '../server-facts.js';

const cron = { preloadLibraries: ['pg_cron'] };
const limited = (limit: number, more: object = {}) =>
  declare({ postgresSettings: { max_worker_processes: limit }, ...more });
const askingFor = (least: number) => [expect.stringContaining(`set it to at least ${least} `) as string];

/** @param running what each server was deployed with. Their libraries register one worker. */
async function check(cluster: HookCluster, running: readonly HookCluster[]) {
  const docker = dockerAnswering(() => 'started\n53400 LOG:  too many background workers\n00000 LOG:  starting\n');
  const containers = running.map((one, index) => deployed(one, index + 1));
  return checkWorkerRoom(cluster, { containers, volumes: [], facts: facts(), isBuilt: true }, docker);
}

it.each([
  [{}, 4],
  [{ logicalReplication: true }, 5],
  [cron, 5],
])('with %j the least limit is %i', async (more, least) => {
  expect(await check(limited(least - 1, more), [declare()])).toEqual({ refusals: askingFor(least) });
  expect(await check(limited(least, more), [declare()])).toEqual({});
});

it('a shortage that every server has is a warning', async () => {
  const short = limited(4, cron);
  expect(await check(short, [short, short])).toEqual({ warnings: askingFor(5) });
});

it.each([
  ['of a new cluster', []],
  ['that a roll has brought to one server', [limited(2), declare()]],
  ['that grows', [limited(3)]],
])('a shortage %s is refused', async (_, running) => {
  expect(await check(limited(2), running)).toEqual({ refusals: askingFor(4) });
});
