/** Machines of `hosts` without SSH or Docker. */
import { hookCluster } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hostsOf, machineName, type HostState, type Machine } from '../../../cluster/hosts.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { UnreachableError } from '../../../scripts/access/docker-errors.js';
import { openDocker, type Docker } from '../../../scripts/access/docker.js';
import { enginesFor } from '../../../scripts/access/engines.js';
import type { Transport } from '../../../scripts/access/transport.js';
import type { Ended } from '../../../scripts/lib/shell.js';

/** No checkout has a cluster of this name, so no record or state is found. */
export const prefix = 'pgunit';

/** Machines 1, 2, … in these states. */
export function machinesIn(...states: readonly HostState[]): Machine[] {
  return states.map((state, index) => {
    const address = `192.0.2.${index + 1}`;
    return { id: index + 1, ssh: `root@${address}`, address, state };
  });
}

export const threeMachines = machinesIn('active', 'active', 'active');

export function clusterOn(machines: readonly Machine[], context: Readonly<Record<string, unknown>> = {}): HookCluster {
  return hookCluster(parseSettings({ context: { prefix, hosts: hostsOf(machines), ...context } }), 'image:1');
}

/** @param command the arguments of docker, or `sh` and a script, joined by spaces @returns undefined if the machine is dead */
export type Answer = (machine: Machine, command: string) => string | Partial<Ended> | undefined;

/** It starts no process and opens no connection. */
export function dockerOver(machines: readonly Machine[], answer: Answer): Docker {
  const refuse = () => {
    throw new Error('a fake machine only runs commands');
  };
  const transportTo = (machine: Machine): Transport => {
    const ask = async (command: string) => {
      const given = await Promise.resolve(answer(machine, command));
      if (given === undefined) throw new UnreachableError(`${machineName(machine)} does not answer`);
      const ended = typeof given === 'string' ? { stdout: given } : given;
      return { exitCode: 0, signal: null, stdout: '', stderr: '', duration: 1, ...ended };
    };
    return {
      run: async (args) => ask(args.join(' ')),
      shell: async (script) => ({ ok: true, problem: '', stdout: (await ask(`sh ${script}`)).stdout }),
      spawn: refuse,
      connect: refuse,
    };
  };
  return openDocker(enginesFor(prefix, machines, transportTo));
}

/** A line of /proc/net/tcp for a listener. */
export function listenerLine(address: string, port: number): string {
  const hex = Buffer.from(address.split('.').map(Number).reverse()).toString('hex');
  return `   0: ${`${hex}:${port.toString(16).padStart(4, '0')}`.toUpperCase()} 00000000:0000 0A 00000000:00000000\n`;
}
