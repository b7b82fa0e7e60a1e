/** Overload is no failure: it costs no election, the status stays true, and a switchover works or changes nothing. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { openScripts, type Scripts } from '../scripts-on.js';
import { unhurried, whole } from '../verify.js';
import { busySessions, connectionStorm, exhaustMemory, prepareTables, slowSyncs, withSlowableSyncs } from './loads.js';

/** The small depth leaves the machine's other processors alone. */
const { duration, sessions, connections, confined } = byDepth({
  small: { duration: 10_000, sessions: 40, connections: 100, confined: ['--cpuset-cpus', '0'] },
  full: { duration: 600_000, sessions: 200, connections: 250, confined: [] },
});
const recovery = 120_000;
const timeout = duration + 600_000;

const directory = mkdtempSync(join(tmpdir(), 'pgraft-overload-'));
let cluster: FaultCluster;
let scripts: Scripts;

beforeAll(async () => {
  const settings = `shared_buffers = '32MB'\nmax_connections = '${connections}'\nmax_wal_size = '128MB'`;
  cluster = await FaultCluster.form(3, {
    settings,
    dockerOptions: [...confined, ...(await withSlowableSyncs(directory))],
  });
  scripts = openScripts(cluster);
  await whole(cluster, recovery, unhurried);
  await prepareTables(await cluster.primary());
});
saveLogsOfFailed('overload', () => cluster);
afterEach(async () => {
  await whole(cluster, recovery, unhurried);
}, timeout);
afterAll(() => {
  scripts.close();
  cluster.remove();
  rmSync(directory, { recursive: true });
});

/** By the server's own account, which needs no connection. */
async function leadership(server: FaultServer): Promise<{ term: number; primary: number }> {
  const request = String.raw`exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET /overview HTTP/1.0\r\n\r\n' >&3; tail -1 <&3`;
  const { term, primary } = JSON.parse(await server.exec('bash', '-c', request)) as { term: number; primary: number };
  return { term, primary };
}

interface Status {
  readonly healthy: boolean;
  readonly problems: readonly string[];
  readonly term: number;
}

async function status(): Promise<Status> {
  const { stdout, stderr, status: exit } = await scripts.npm('status', '--json');
  expect(stdout, stderr).toMatch(/^\{/);
  const seen = JSON.parse(stdout) as Status;
  expect(exit).toBe(seen.healthy ? 0 : 1);
  return seen;
}

/** All three run and stream. The only problems may be those that say what could not be checked. */
async function expectTrueStatus({ term, primary }: { term: number; primary: number }): Promise<Status> {
  const seen = await status();
  const untrue = seen.problems.filter((problem) => !problem.includes('could not check'));
  const truth = { term, primary, leader: primary, quorum: { up: 3, met: true }, down: [], failover: { safe: true } };
  expect.soft({ ...seen, untrue }).toMatchObject({ ...truth, untrue: [] });
  return seen;
}

/** @returns whether it has changed the primary */
async function expectSwitchover(): Promise<boolean> {
  const { status: exit, output } = await scripts.npm('switchover');
  console.info(output);
  if (exit !== 0) expect.soft(output).toMatch(/nothing was changed|goes on as the primary/);
  return exit === 0;
}

it.for<[string, (primary: FaultServer) => Fault]>([
  ['busy sessions', (primary) => busySessions(primary, sessions)],
  ['syncs that take 500 ms', (primary) => slowSyncs(cluster, primary)],
  ['a storm of connections', (primary) => connectionStorm(primary, connections * 1.2)],
])('%s cost no election, and the commands work', { timeout }, async ([what, overload]) => {
  const primary = await cluster.primary();
  const [standby = primary] = cluster.others(primary);
  const before = await leadership(standby);
  const switched = await during(overload(primary), async () => {
    const until = performance.now() + duration;
    const verdicts: boolean[] = [];
    while (performance.now() < until) verdicts.push((await expectTrueStatus(before)).healthy);
    console.info(`${what}: ${verdicts.length} times the status, ${verdicts.filter(Boolean).length} of them complete`);
    expect.soft(await leadership(standby), 'no election').toEqual(before);
    return expectSwitchover();
  });
  await whole(cluster, recovery, unhurried);
  const after = await leadership(standby);
  if (switched) expect(after.primary).not.toBe(before.primary);
  else expect(after.primary).toBe(before.primary);
});

it('a query that is killed for memory costs elections only by its crash', { timeout }, async () => {
  const until = performance.now() + duration;
  while (performance.now() < until) {
    const primary = await cluster.primary();
    const before = await leadership(primary);
    await exhaustMemory(primary);
    const meanwhile = await status();
    if (meanwhile.healthy) expect.soft(meanwhile.term).toBeGreaterThan(before.term);
    await whole(cluster, recovery, unhurried);
    const after = await leadership(primary);
    await expectTrueStatus(after);
    expect.soft(await leadership(primary), 'no election').toEqual(after);
  }
  await exhaustMemory(await cluster.primary());
  await expectSwitchover();
});
