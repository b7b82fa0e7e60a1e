/**
 * Checks that the Docker host has enough memory and disk for the servers that do not exist yet, and the cores for
 * their CPU limit.
 *
 * Only a deploy that cannot work is refused. A memory limit is a cap, not a reservation, so the limits may add up to
 * more than the host has.
 */
import { statfs } from 'node:fs/promises';
import { freemem, hostname, totalmem } from 'node:os';
import * as z from 'zod';
import type { HookCluster } from '../../cluster/hook-input.js';
import type { ClusterTopology } from '../../cluster/topology.js';
import { onEachMachine } from './each-machine.js';
import { listObjects, type NamedObject } from './guards.js';
import type { Engine } from '../access/engine.js';
import type { Engines } from '../access/engines.js';
import { roomOn } from '../access/machine-facts.js';

/** In MiB, like the next two. An idle primary uses 97 MiB. */
export const memoryOfServer = 100;
/** A new data directory (66 MiB) plus some WAL: a server stops when its disk is full. */
export const diskOfServer = 256;
/** Building the image takes 1.6 GiB. */
export const diskOfImage = 2048;

/** The resources of the Docker host, in MiB. */
export interface Capacity {
  readonly memory: number;
  /** It is a machine of `hosts`, which has one server and may get the image as a copy. @default false */
  readonly isOfHosts?: boolean;
  /** Whether its kernel can limit the memory of a container. @default true */
  readonly limitsMemory?: boolean;
  /** Undefined when the engine is on a machine that cannot be looked at. */
  readonly freeMemory: number | undefined;
  /** @default - the engine does not tell */
  readonly cores?: number | undefined;
  /** Whether its kernel can limit the CPU time of a container. @default true */
  readonly limitsCpus?: boolean;
  /** Where Docker keeps images and volumes. */
  readonly directory: string;
  /** Free space there; undefined likewise. */
  readonly freeDisk: number | undefined;
}

/** The objects that are still to be created. */
export interface Need {
  readonly containers: number;
  readonly volumes: number;
  readonly image: boolean;
  /** Memory limit of each server in MiB. */
  readonly memoryLimit: number | undefined;
  /** Servers that exist are to get that limit in place of another. @default false */
  readonly changesLimit?: boolean;
  /** CPU limit of each server. @default - none */
  readonly cpuLimit?: number;
}

const info = z.object({
  MemTotal: z.number(),
  MemoryLimit: z.boolean().default(true),
  NCPU: z.number().optional(),
  CpuCfsQuota: z.boolean().default(true),
  DockerRootDir: z.string(),
  Name: z.string(),
});

/**
 * One message for each resource that is too short to create the missing servers.
 *
 * @throws UserError when the Docker engine does not answer
 */
export async function findShortages(
  topology: ClusterTopology,
  { image, memory, attributes }: Pick<HookCluster['server'], 'image' | 'memory' | 'attributes'>,
  docker: Engines,
): Promise<string[]> {
  if (docker.machines !== undefined)
    return onEachMachine(topology, docker, async (part, one) =>
      findShortages(part, { image, memory, attributes }, one),
    );
  const [engine] = docker.engines;
  const [objects, isBuilt, described] = await Promise.all([listObjects(docker), engine.hasImage(image), engine.info()]);
  const missing = missingOf(objects, topology);
  const capacity = await readCapacity(engine, described, missing.containers + missing.volumes > 0 || !isBuilt);
  const isTooHigh = memory > capacity.memory || (memory > 0 && capacity.limitsMemory === false);
  return shortages(capacity, {
    ...missing,
    image: !isBuilt,
    memoryLimit: memory === 0 ? undefined : memory,
    ...(attributes?.['cpus'] !== undefined && { cpuLimit: Number(attributes['cpus']) }),
    changesLimit: isTooHigh && (await limitsOf(objects, topology, engine)).some((limit) => limit !== memory),
  });
}

/** The memory limits of the servers that exist, in MiB. */
async function limitsOf(
  objects: readonly NamedObject[],
  { nodes }: ClusterTopology,
  engine: Engine,
): Promise<number[]> {
  const ids = objects
    .filter(({ kind, name }) => kind === 'container' && nodes.some(({ container }) => container === name))
    .map(({ id }) => id);
  if (ids.length === 0) return [];
  const rows = await engine.rows(['container', 'inspect', '--format', '{{.HostConfig.Memory}}', ...ids]);
  return rows.map(([bytes]) => mebibytes(Number(bytes)));
}

/** Count the containers and volumes that do not exist yet. */
export function missingOf(
  objects: readonly NamedObject[],
  { prefix, nodes }: ClusterTopology,
): Pick<Need, 'containers' | 'volumes'> {
  const exists = (kind: NamedObject['kind'], name: string) =>
    objects.some((object) => object.kind === kind && object.name === name && object.cluster === prefix);
  return {
    containers: nodes.filter(({ container }) => !exists('container', container)).length,
    volumes: nodes.filter(({ volume }) => !exists('volume', volume)).length,
  };
}

/** @param needsRoom something is to be created; otherwise a machine of `hosts` is not asked what it has free */
async function readCapacity(engine: Engine, described: unknown, needsRoom: boolean): Promise<Capacity> {
  const machine = info.parse(described);
  const local = engine.machine === undefined && machine.Name === hostname() && machine.MemTotal === totalmem();
  return {
    memory: mebibytes(machine.MemTotal),
    limitsMemory: machine.MemoryLimit,
    freeMemory: local ? mebibytes(freemem()) : undefined,
    cores: machine.NCPU,
    limitsCpus: machine.CpuCfsQuota,
    directory: machine.DockerRootDir,
    freeDisk: local ? await freeSpace(machine.DockerRootDir) : undefined,
    ...(engine.machine && { isOfHosts: true, ...(needsRoom && (await roomOn(engine, machine.DockerRootDir))) }),
  };
}

/** MiB available to unprivileged users; undefined when the directory is inaccessible. */
export async function freeSpace(directory: string): Promise<number | undefined> {
  const room = await statfs(directory).catch(() => undefined);
  return room && mebibytes(room.bavail * room.bsize);
}

/** One message for each shortage. */
export function shortages(capacity: Capacity, need: Need): string[] {
  return [...shortagesOfMemory(capacity, need), ...shortagesOfCpus(capacity, need), ...shortagesOfDisk(capacity, need)];
}

function shortagesOfMemory(
  { memory, limitsMemory = true, freeMemory, isOfHosts }: Capacity,
  { containers, memoryLimit, changesLimit = false }: Need,
): string[] {
  if (containers === 0 && !changesLimit) return [];
  const found: string[] = [];
  if (memoryLimit !== undefined && !limitsMemory) {
    found.push(
      `memory = ${memoryLimit} MiB for each server limits nothing, as "docker info" warns: the kernel of Docker's machine has no memory ` +
        'cgroup; enable that, or choose no PGRAFT_MEMORY',
    );
  }
  if (memoryLimit !== undefined && memoryLimit > memory) {
    found.push(
      `memory = ${memoryLimit} MiB for each server is more than the ${memory} MiB that Docker's whole machine has, so it limits ` +
        `nothing; choose a smaller PGRAFT_MEMORY, or none`,
    );
  }
  const needed = containers * memoryOfServer;
  const available = freeMemory ?? memory;
  if (needed > available) {
    const has = freeMemory === undefined ? `has ${memory} MiB of memory` : `has ${freeMemory} MiB of memory free`;
    found.push(
      `Docker's machine ${has}, and ${countOf(containers)} need${containers === 1 ? 's' : ''} ${needed} MiB when idle (${memoryOfServer} MiB ` +
        `each); end what else uses memory, ${isOfHosts ? 'or give it more' : 'give Docker more, or choose fewer servers with PGRAFT_NODES'}`,
    );
  }
  return found;
}

/** Docker would refuse the new container only after the old one is gone. */
function shortagesOfCpus({ cores, limitsCpus = true }: Capacity, { cpuLimit }: Need): string[] {
  if (cpuLimit === undefined) return [];
  const limit = `cpus = ${cpuLimit} for each server`;
  if (!limitsCpus) {
    return [`${limit} cannot be enforced: Docker has no CPU cgroup with quotas; enable that, or remove the setting`];
  }
  if (cores === undefined || cpuLimit <= cores) return [];
  return [
    `${limit} is more than the ${cores} that Docker's machine has, so no server would start; choose at most ${cores}, or none`,
  ];
}

function shortagesOfDisk({ directory, freeDisk, isOfHosts }: Capacity, { volumes, image }: Need): string[] {
  const needed = volumes * diskOfServer + (image ? diskOfImage : 0);
  if (freeDisk === undefined || freeDisk >= needed) return [];
  const parts = [
    ...(image ? [`${diskOfImage} MiB ${isOfHosts ? 'for' : 'to build'} the image`] : []),
    ...(volumes > 0 ? [`${diskOfServer} MiB for the data of each of ${countOf(volumes)}`] : []),
  ];
  return [
    `${directory}, where Docker keeps images and volumes, has ${freeDisk} MiB free, and ${needed} MiB are needed: ` +
      `${parts.join(', ')}; make room there (see "docker system df")${volumes > 1 ? ', or choose fewer servers with PGRAFT_NODES' : ''}`,
  ];
}

function countOf(servers: number): string {
  return servers === 1 ? '1 new server' : `${servers} new servers`;
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / 1024 ** 2);
}
