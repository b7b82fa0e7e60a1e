/** Why a machine that answers cannot run a server. Pure. */
import { machineName, type Machine } from '../../../cluster/hosts.js';
import { containerName, volumeName } from '../../../cluster/topology.js';
import type { Mounts } from '../../access/data-disk.js';
import type { Engine } from '../../access/engine.js';
import type { Login } from '../../access/machine-facts.js';
import { loginCommand } from '../../access/ssh-command.js';
import type { NamedObject } from '../../preflight/guards.js';

export interface Examined {
  readonly machine: Machine;
  readonly engine: Engine;
  /** Of the engine at the forwarded socket. */
  readonly id: string;
  /** What that engine runs as, in words. */
  readonly system: string;
  /** Its containers can use the machine's own network. */
  readonly isNative: boolean;
  readonly architecture: string;
  readonly login: Login;
  /** Empty if they are not known. */
  readonly addresses: readonly string[];
  /** What it finds for its DNS name. @default - it has none, or cannot tell */
  readonly resolved?: readonly string[] | undefined;
  /** All on its engine, also those of others. */
  readonly objects: readonly NamedObject[];
  /** @default - it has no systemd */
  readonly mounts?: Mounts | undefined;
}

/** Whether it has neither the container nor the volume of its server. */
export function isNew(prefix: string, { machine: { id }, objects }: Pick<Examined, 'machine' | 'objects'>): boolean {
  return !objects.some(({ name }) => [containerName(prefix, id), volumeName(prefix, id)].includes(name));
}

export function faultsOf({ machine, id, system, isNative, login, addresses }: Examined): string[] {
  const name = machineName(machine);
  if (!isNative) {
    return [
      `${name} runs ${system}, whose containers cannot use the machine's own network; install Docker Engine for Linux, run by root`,
    ];
  }
  const faults: string[] = [];
  const command = `"${loginCommand(machine)} docker info"`;
  if (login.engine === undefined) {
    faults.push(`${command} fails, and Terraform reaches ${name} that way; put docker into the PATH of that login`);
  } else if (login.engine !== id) {
    faults.push(
      `${command} shows another engine than the machine's own; unset DOCKER_HOST and the docker context of that login`,
    );
  }
  // all of 127.0.0.0/8 is local, and the kernel lists one address of it
  if (addresses.length > 0 && !addresses.includes(machine.address) && !machine.address.startsWith('127.')) {
    const own = addresses.filter((address) => !address.startsWith('127.')).join(', ');
    faults.push(
      `${name} does not have the address ${machine.address}, which its server is to listen on; ` +
        `give it as address the one of ${own} that the other machines reach`,
    );
  }
  return faults;
}

/** What is wrong between machines. */
export function faultsAmong(all: readonly Examined[]): string[] {
  return all.flatMap((one, index) => {
    const name = machineName(one.machine);
    // clones of a virtual machine share the engine's id, and containers the boot
    const twin = all.slice(0, index).find(({ id, login }) => id === one.id && login.boot === one.login.boot);
    if (twin !== undefined)
      return [`${name} is the same as ${machineName(twin.machine)}; each server needs a machine of its own`];
    const [first = one] = all;
    if (first.architecture === one.architecture) return [];
    return [
      `${name} is ${one.architecture}, and ${machineName(first.machine)} is ${first.architecture}; ` +
        'the servers share one image and one format of their data, so choose machines of one architecture',
    ];
  });
}

/** What does not keep a server from running today, and keeps clients from it later. @param machines in all states */
export function remarksOn({ machine, login, resolved }: Examined, machines: readonly Machine[]): string[] {
  const name = `${machine.name ?? ''}, the name of ${machineName(machine)},`;
  const fix = `point it to ${machine.address}, or clients cannot write while that server is the primary`;
  // any other address may be this machine's behind a NAT
  const other = machines.find(({ address }) => address !== machine.address && resolved?.includes(address));
  return [
    ...(login.isDockerDisabled ? [disabledDocker(machine)] : []),
    ...(resolved?.length === 0 ? [`${name} is not found there; ${fix}`] : []),
    ...(other === undefined ? [] : [`${name} leads to machine ${other.id}; ${fix}`]),
  ];
}

export function disabledDocker(machine: Machine): string {
  return `Docker does not start when ${machineName(machine)} boots, so its server would stay down; run there as root: systemctl enable docker`;
}
