/**
 * Checks the machines of `hosts`, all at once, and makes nothing. Busy ports, names, memory and disk are checked as
 * without `hosts`, by checkHost().
 */
import * as z from 'zod';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isActive, type Machine } from '../../../cluster/hosts.js';
import { readMounts } from '../../access/data-disk.js';
import { UnreachableError } from '../../access/docker-errors.js';
import type { Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { openEngines } from '../../access/engines.js';
import { addressesOf, readLogin, resolveOn } from '../../access/machine-facts.js';
import { reachFrom } from '../../access/ssh-reach.js';
import { listObjects } from '../../preflight/guards.js';
import { lostAdvice } from '../../status/machine-advice.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { diskFindings, whyDisksMissing } from './disk-checks.js';
import { findLeftovers } from './leftovers.js';
import { faultsAmong, faultsOf, isNew, remarksOn, type Examined } from './machine-faults.js';
import { findBlockedPorts } from './reachability.js';

const info = z.object({
  ID: z.string(),
  OSType: z.string(),
  OperatingSystem: z.string(),
  Architecture: z.string(),
  DockerRootDir: z.string().optional(),
  SecurityOptions: z.array(z.string()).nullish(),
});

export type MachineFindings = Findings & { readonly remarks?: readonly string[] };

/** Without `hosts` it finds nothing. A machine that does not answer is a refusal, not an error. */
export async function checkMachines(cluster: HookCluster, docker: Docker, reach = reachFrom): Promise<MachineFindings> {
  const { prefix, machines } = cluster;
  if (machines === undefined) return merged();
  const answers = await Promise.all(
    docker.engines.flatMap((engine) => (engine.machine === undefined ? [] : [examine(engine, engine.machine)])),
  );
  const silent = answers.filter((answer) => 'problem' in answer);
  const examined = answers.filter((answer) => 'objects' in answer);
  const active = examined.filter(({ machine }) => isActive(machine));
  // a wrong address would only be named again, as a blocked port
  const sound = active.filter((one) => faultsOf(one).length === 0);
  const ends = sound.map((one) => ({ ...one, isNew: isNew(prefix, one) }));
  const [leftovers, ports] = await Promise.all([
    findLeftovers(prefix, active),
    findBlockedPorts(cluster, ends, reach, { admitsLater: true }),
  ]);
  const exists = examined.some((one) => !isNew(prefix, one));
  const waiting = await whyDisksMissing(
    docker,
    silent.map(({ machine }) => machine.id),
  );
  const ids = silent.map(({ machine }) => machine.id).filter((id) => !waiting.has(id));
  const disks = examined.map((one) => diskFindings(prefix, one));
  const refusals = [
    ...silent.map(({ machine, problem }) => waiting.get(machine.id) ?? problem),
    ...disks.flatMap(({ refusal }) => refusal ?? []),
    ...(exists && ids.length > 0 ? [lostAdvice(machines, ids)] : []),
    ...active.flatMap(faultsOf),
    ...faultsAmong(active),
    ...leftovers,
  ];
  const remarks = [
    ...active.flatMap((one) => remarksOn(one, machines)),
    ...disks.flatMap(({ remark }) => remark ?? []),
  ];
  return { ...merged({ refusals }, ports), ...(remarks.length > 0 && { remarks }) };
}

async function examine(engine: Engine, machine: Machine): Promise<Examined | { machine: Machine; problem: string }> {
  try {
    const { ID, OSType, OperatingSystem, Architecture, SecurityOptions, DockerRootDir } = info.parse(
      await engine.info(),
    );
    const [login, addresses, resolved, objects, mounts] = await Promise.all([
      readLogin(engine),
      addressesOf(engine),
      machine.name === undefined ? undefined : resolveOn(engine, machine.name),
      listObjects(openEngines(engine)),
      readMounts(engine, DockerRootDir),
    ]);
    const isRootless = SecurityOptions?.includes('name=rootless') === true;
    const isNative = OSType === 'linux' && !OperatingSystem.includes('Docker Desktop') && !isRootless;
    const system = isRootless ? 'rootless Docker' : OperatingSystem;
    return {
      engine,
      machine,
      id: ID,
      system,
      isNative,
      architecture: Architecture,
      login,
      addresses,
      resolved,
      objects,
      mounts,
    };
  } catch (error) {
    if (error instanceof UnreachableError) return { machine, problem: error.message };
    throw error;
  }
}
