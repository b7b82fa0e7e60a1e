/** `drill --faults` on three test hosts with poolers, from a computer that reaches nothing but their sshd. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { DrillResult } from '../../scripts/operations/drill/result.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { commandDeadline, containersOn, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

let rig: Rig;
let operator: Operator;

async function dropPackets(host: TestHost, table: string, match: string): Promise<void> {
  const chain = `chain ports { type filter hook prerouting priority dstnat - 1; ${match} drop; }`;
  await host.run(['nft', '--file', '-'], `table inet ${table} {\n${chain}\n}\n`);
}

async function shutOutOperator(host: TestHost): Promise<void> {
  await dropPackets(host, 'operator', `ip saddr ${operatorAddress} tcp dport != 22`);
}

beforeAll(async () => {
  rig = await openRig(3);
  await rig.host(1).load(ensureImage());
  operator = await Operator.open(rig, { hosts: hostsSetting(rig.hosts), pooler: true });
  await operator.deploy();
  await Promise.all(rig.hosts.map(shutOutOperator));
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it('fails before any fault, and names the pooler that a firewall keeps from a standby', async () => {
  const [host, standby] = [rig.host(2), rig.host(3)];
  const pooler = `${operator.prefix}-rw-${host.id}`;
  const source = await host.docker(
    'inspect',
    '--format',
    '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    pooler,
  );
  await dropPackets(host, 'mistake', `ip saddr ${source} ip daddr ${standby.address}`);
  const before = await containersOn(rig.hosts);
  const { status, output } = await operator.npm('drill', '--faults', '--yes');
  await host.run(['nft', 'delete', 'table', 'inet', 'mistake']);
  expect(output).toContain(`${pooler}: it does not reach ${operator.prefix}-replica2 at ${standby.address}`);
  expect(output.match(/does not reach/g)).toHaveLength(1);
  expect([status, output]).toEqual([1, expect.stringContaining('Drill failed.')]);
  expect(await containersOn(rig.hosts)).toEqual(before);
});

it('passes once that is repaired, and keeps the lock while it reboots one machine after the other', async () => {
  const booted: number[] = [];
  const locks: string[] = [];
  const reboots = rig.hosts.map(async (host) => {
    await host.rebootWhenAsked(commandDeadline);
    await shutOutOperator(host);
    booted.push(host.id);
    const others = rig.hosts.filter((other) => other !== host);
    for (const other of others)
      locks.push(await other.docker('ps', '--filter', 'label=pgraft.lock', '--format', '{{.Names}}'));
  });
  const [json] = await Promise.all([operator.must('drill', '--faults', '--reboot', '--yes', '--json'), ...reboots]);
  const { outcome, steps } = JSON.parse(json) as DrillResult;
  expect(outcome).toBe('passed');
  expect(locks).toEqual(Array.from({ length: 6 }, () => `${operator.prefix}-lock`));
  const taken = steps.filter((step) => step.outcome === 'passed');
  expect(taken.map(({ waits }) => waits.length)).toEqual([11, 11, 11, 11, 8, 8, 8]);
  const machinesIn = ({ waits }: (typeof taken)[number]) => waits.map(({ machine }) => machine);
  expect(taken.slice(4).map((step) => [1, 2, 3].find((id) => !machinesIn(step).includes(id)))).toEqual(booted);
});
