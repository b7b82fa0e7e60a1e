/**
 * `allowFrom` and the guide's load balancer on three machines with poolers. The clients are the operator, a fourth
 * machine, and a server's machine.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { eventually, wide } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { psql } from './application.js';
import { beginLongQuery, startBalancer, type LongQuery } from './balancer.js';
import { installFirewall } from './firewall.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { addressOf, operatorAddress } from './rig/network.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const machines = [1, 2, 3];
/** Every address that a pooler can have is in the list of ops. */
const roles = { shop: {}, ops: { allowFrom: [...machines, 4].map(addressOf).concat('172.16.0.0/12') } };
const ports = { server: 5432, session: 6777, pool: 6432, reads: 6433 };
const everyWay = Object.keys(ports).flatMap((way) => machines.map((id) => `${way} ${id}`));
const direct = everyWay.filter((way) => way.startsWith('server'));

let rig: Rig;
let operator: Operator;
const logins = new Map<string, string>();

/** The ways by which each role gets in. Any failure but a refusal by a rule is named too. */
async function waysFrom(from: Parameters<typeof psql>[0]): Promise<Record<string, string[]>> {
  const ofRole = async (role: string) => {
    const admitted: string[] = [];
    for (const [way, port] of Object.entries(ports)) {
      for (const id of machines) {
        const url = `postgresql://${logins.get(role)}@${addressOf(id)}:${port}/postgres?connect_timeout=20`;
        const { status, output } = await psql(from, url, 'select 1');
        if (status === 0) admitted.push(`${way} ${id}`);
        else if (!/pg_hba.conf rejects|login rejected|outside the cluster's allowFrom/.test(output))
          admitted.push(output);
      }
    }
    return [role, admitted] as const;
  };
  return Object.fromEntries(await Promise.all(Object.keys(roles).map(ofRole)));
}

beforeAll(async () => {
  rig = await openRig(4);
  await rig.host(1).load(ensureImage());
  const hosts = hostsSetting(rig.hosts.slice(0, 3));
  for (const id of machines) await installFirewall(rig.host(id));
  operator = await Operator.open(rig, {
    hosts,
    firewall: [operatorAddress, addressOf(4)],
    pooler: true,
    bindAddress: 'machine',
    allowFrom: [operatorAddress],
    roles,
  });
  await operator.deploy();
  for (const role of Object.keys(roles))
    logins.set(
      role,
      /\/\/([^@]+)@/.exec(await operator.must('url', '--role', role, '--database', 'postgres'))?.[1] ?? '',
    );
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it("serves the default's clients on every machine, and gives them no role that lists the poolers' addresses", async () => {
  expect(await waysFrom((command) => rig.asOperator(command))).toEqual({ shop: everyWay, ops: [] });
});

it('admits a machine outside the default only at the servers, as the role that lists it', async () => {
  expect(await waysFrom((command) => rig.host(4).inNetwork(command))).toEqual({ shop: [], ops: direct });
});

it("takes a client on a server's machine for a pooler", async () => {
  expect(await waysFrom((command) => rig.host(2).inNetwork(command))).toEqual({ shop: direct, ops: [] });
  const { status, output } = await operator.npm('url', '--role', 'ops', '--database', 'postgres', '--container');
  expect([status, output]).toEqual([1, expect.stringContaining('leave out --container')]);
});

it('is healthy, though the status comes from an address that the poolers refuse', async () => {
  expect(await operator.must('status')).toContain('Cluster is healthy');
});

describe("behind the guide's HAProxy", () => {
  const forms = { session: ['--session'], pool: ['--pooler'], reads: ['--pooler', '--read-only'] };
  const urls = { session: '', pool: '', reads: '' };
  const ways = ['session', 'pool', 'reads'] as const;
  const ask = async (url: string, text: string) => psql((command) => rig.asOperator(command), url, text);
  const begin = async (url: string, length: number) =>
    Promise.all(Array.from({ length }, async () => beginLongQuery(rig, url)));
  const statesOf = (queries: readonly LongQuery[]) => queries.map(({ state }) => state());

  async function expectCancelled(queries: readonly LongQuery[]): Promise<void> {
    for (const { cancel } of queries) cancel();
    const areCancelled = (states: string[]) => states.every((state) => state === 'cancelled');
    await eventually('the queries to be cancelled', () => statesOf(queries), areCancelled, wide);
  }

  beforeAll(async () => {
    await startBalancer(rig);
    for (const way of ways) {
      const url = await operator.must('url', '--role', 'shop', '--database', 'postgres', ...forms[way]);
      expect(url).toContain('sslmode=verify-full');
      urls[way] = url.replace(/@[^:]+/, '@127.0.0.1');
    }
  });

  it('leads writes to the primary, and reads to a standby', async () => {
    const answers = await Promise.all(ways.map(async (way) => ask(urls[way], 'select pg_is_in_recovery()')));
    expect(answers.map(({ output }) => output.trim())).toEqual(['f', 'f', 't']);
  });

  // HAProxy chooses the machine with the fewest connections, so a lone client's request arrives at another one.
  it.each(ways)('cancels a lone query, and many at once, but no other: %s', async (way) => {
    await expectCancelled(await begin(urls[way], 1));
    const [others, many] = [await begin(urls[way], 3), await begin(urls[way], 15)];
    await expectCancelled(many);
    expect(statesOf(others)).toEqual(['running', 'running', 'running']);
    await expectCancelled(others);
  });

  it('serves new clients at once when a machine dies, and disconnects only the clients of that machine', async () => {
    const primary = (await ask(urls.session, 'select inet_server_addr()')).stdout.trim();
    const queries = await begin(urls.pool, 3);
    await rig.host(primary === addressOf(3) ? 2 : 3).cut();
    const logins = await Promise.all(machines.map(async () => ask(urls.session, 'select 1')));
    expect(logins.map(({ output }) => output.trim())).toEqual(['1', '1', '1']);
    const states = () => statesOf(queries).sort();
    await eventually('a client to be disconnected', states, (all) => all.includes('disconnected'), wide);
    expect(states()).toEqual(['disconnected', 'running', 'running']);
    await expectCancelled(queries.filter(({ state }) => state() === 'running'));
  });
});
