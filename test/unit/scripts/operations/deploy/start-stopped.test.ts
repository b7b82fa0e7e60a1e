import { expect, it } from 'vitest';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { startStopped } from '../../../../../scripts/operations/deploy/start-stopped.js';
import { container, dockerAnswering } from '../../fakes.js';

it('starts the stopped servers, but none that may be left from an earlier time', async () => {
  const started: string[] = [];
  const start = async (names: readonly string[]) => Promise.resolve(void started.push(...names));
  const containers = [container(1), container(2, { status: 'exited' }), container(3, { status: 'exited' })];
  const [docker, report] = [{ ...dockerAnswering(() => ''), start }, lineReport(() => undefined)];
  await startStopped({ containers, volumes: [], networks: [] }, docker, report, [{ name: 'pgraft-replica2' }]);
  expect(started).toEqual(['pgraft-replica1']);
});

it('starts what runs without its network, unless that network is gone', async () => {
  const started: string[] = [];
  const start = async (names: readonly string[]) => Promise.resolve(void started.push(...names));
  const containers = [container(1), container(2, { offNetwork: true }), container(3, { lostNetwork: true })];
  const [docker, report] = [{ ...dockerAnswering(() => ''), start }, lineReport(() => undefined)];
  await startStopped({ containers, volumes: [], networks: [] }, docker, report);
  expect(started).toEqual(['pgraft-replica1']);
});
