import { expect, it, vi } from 'vitest';
import { trySignals, type Signals } from '../../../../../scripts/access/signals.js';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { startStopped } from '../../../../../scripts/operations/deploy/start-stopped.js';
import { clusterOn, dockerOver, threeMachines } from '../../fake-machines.js';
import { container, dockerAnswering } from '../../fakes.js';

vi.mock(import('../../../../../scripts/access/signals.js'), async (original) => ({
  ...(await original()),
  trySignals: vi.fn(),
}));

it.each<[Signals, number[]]>([
  [{ kind: 'denied', scope: 'container' }, [3]],
  [{ kind: 'denied', scope: 'exec' }, [2, 3]],
  [{ kind: 'unknown', problem: 'no space' }, [2, 3]],
])('with hosts and %j on machine 2, starts the servers %j', async (signals, ids) => {
  vi.mocked(trySignals).mockImplementation(async ({ machine }) =>
    Promise.resolve(machine?.id === 2 ? signals : { kind: 'allowed' }),
  );
  const containers = clusterOn(threeMachines).nodes.map(({ id, container: name }) =>
    container(id, { container: name, image: 'image:1', status: id === 1 ? 'running' : 'exited' }),
  );
  const [start, lines] = [vi.fn(), [] as string[]];
  const [docker, report] = [{ ...dockerOver(threeMachines, () => ''), start }, lineReport((line) => lines.push(line))];
  const names = containers.filter(({ node }) => ids.includes(node)).map((one) => one.container);
  expect(await startStopped({ containers, volumes: [], networks: [] }, docker, report)).toEqual(names);
  expect(start.mock.calls).toEqual([[names]]);
  expect(/stays stopped: on machine 2.* may not signal/.test(lines.join())).toBe(!ids.includes(2));
});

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
