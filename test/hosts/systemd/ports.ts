/** What the machines' ports answer to connections from the operator's computer. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import type { Rig } from '../rig.js';
import { addressOf, bridge, operatorAddress } from '../rig/network.js';
import type { Machine } from './machine.js';

/** A second address of the operator's computer, outside the clients' network. */
export const outsider = addressOf(200);

export const clusterPorts = [5432, 6432, 6433, 6777, 7001, 8008, 9187];

/** Those of a copy that has no poolers. */
export const copyPorts = [5532, 7101, 8108];

const raftPorts = [7001, 7101];

/** It shows that the source reaches the machine at all. */
const sshPort = 22;

interface Target {
  readonly host: string;
  readonly port: number;
  readonly localAddress?: string | undefined;
}

/** `failed` is a refusal, or the lack of a route. A firewall that drops the packets is `silent`. */
type Answer = Target & { readonly answer: 'open' | 'failed' | 'silent' };

/** Tries the targets four times a second, until its input ends. A busy process may see its timer before the answer. */
const prober = `
  const round = () => JSON.parse(process.argv[1]).forEach((target) => {
    const socket = require('node:net').connect({ ...target, timeout: 3000 });
    const tell = (answer) => (socket.destroy(), console.log(JSON.stringify({ ...target, answer })));
    socket.on('connect', () => tell('open')).on('error', () => tell('failed'));
    socket.on('timeout', () => setImmediate(() => socket.destroyed || tell('silent')));
  });
  const timer = setInterval(round, 250);
  process.stdin.on('end', () => clearInterval(timer)).resume();
  round();`;

export function targetsOn(machines: readonly Machine[], ports: readonly number[], localAddress: string): Target[] {
  return machines.flatMap(({ address }) => ports.map((port) => ({ host: address, port, localAddress })));
}

/** Each different answer of the targets while `work` runs. Without work, each target is tried once. */
export async function answersOf(
  rig: Rig,
  targets: readonly Target[],
  work?: () => Promise<unknown>,
): Promise<Answer[]> {
  const command = [process.execPath, '--input-type=commonjs', '-e', prober, JSON.stringify(targets)];
  const [program, ...args] = rig.network.operator.enter(command);
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = Promise.all([text(child.stdout), once(child, 'close')]);
  try {
    await work?.();
  } finally {
    child.stdin.end();
  }
  const [lines] = await ended;
  expect(child.exitCode, 'the status of the prober').toBe(0);
  return [...new Set(lines.trim().split('\n'))].map((line) => JSON.parse(line) as Answer);
}

/**
 * Of these ports, and of all others on which a machine listens, only SSH answers the outsider, by IPv4 or IPv6. All but
 * Raft's are open to the clients' network.
 */
export async function expectFirewalls(rig: Rig, machines: readonly Machine[], ports = clusterPorts): Promise<void> {
  const checks = machines.map(async (machine) => {
    const hasAll = (found: number[]) => [sshPort, ...ports].every((port) => found.includes(port));
    const what = `machine ${machine.id} to listen on ${ports.join(', ')}`;
    const listening = await eventually(what, async () => listeningOn(machine), hasAll, wide);
    const ipv6 = /fe80:[\w:]+/.exec(await machine.run('ip -6 -brief address show eth0'))?.[0] ?? 'no address';
    const answering = async (host: string, localAddress?: string) => {
      const targets = listening.map((port) => ({ host, port, localAddress }));
      const answers = (await answersOf(rig, targets)).filter(({ answer }) => answer !== 'silent');
      return Object.fromEntries(answers.map(({ port, answer }) => [port, answer]));
    };
    const [client, byIpv4, byIpv6] = await Promise.all([
      answering(machine.address, operatorAddress),
      answering(machine.address, outsider),
      answering(`${ipv6}%${bridge}`),
    ]);
    expect({ client, byIpv4, byIpv6 }, `the ports of machine ${machine.id}`).toEqual({
      client: Object.fromEntries(listening.filter((port) => !raftPorts.includes(port)).map((port) => [port, 'open'])),
      byIpv4: { [sshPort]: 'open' },
      byIpv6: { [sshPort]: 'open' },
    });
  });
  await Promise.all(checks);
}

async function listeningOn(machine: Machine): Promise<number[]> {
  const sockets = await machine.run("ss -Hltn '! src 127.0.0.0/8 and ! src [::1]'");
  return [...new Set(sockets.match(/(?<=:)\d+(?= )/g))].map(Number);
}
