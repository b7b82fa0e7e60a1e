import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { clusterTopology } from '../../../../cluster/topology.js';
import {
  diskOfImage,
  diskOfServer,
  freeSpace,
  memoryOfServer,
  missingOf,
  shortages,
  type Need,
  type Capacity,
} from '../../../../scripts/preflight/capacity.js';

const room: Capacity = { memory: 8000, freeMemory: 6000, directory: '/var/lib/docker', freeDisk: 50_000 };
const three: Need = { containers: 3, volumes: 3, image: false, memoryLimit: undefined };

describe('capacity for the servers', () => {
  it('suffices when memory and disk suffice to the last MiB', () => {
    const tight = { ...room, freeMemory: 3 * memoryOfServer, freeDisk: 3 * diskOfServer };
    expect(shortages(room, three)).toEqual([]);
    expect(shortages(tight, three)).toEqual([]);
    expect(shortages({ ...tight, freeDisk: tight.freeDisk + diskOfImage }, { ...three, image: true })).toEqual([]);
  });

  it('is short with too little free memory, with figures and fix', () => {
    expect(shortages({ ...room, freeMemory: 299 }, three)).toEqual([
      "Docker's machine has 299 MiB of memory free, and 3 new servers need 300 MiB when idle (100 MiB each); " +
        'end what else uses memory, give Docker more, or choose fewer servers with PGRAFT_NODES',
    ]);
  });

  it('uses total memory when free memory is unknown', () => {
    const far = { ...room, freeMemory: undefined, freeDisk: undefined };
    expect(shortages({ ...far, memory: 300 }, three)).toEqual([]);
    expect(shortages({ ...far, memory: 299 }, three)[0]).toContain('has 299 MiB of memory, and 3 new servers');
  });

  it('is short when one memory limit exceeds total memory; their sum may', () => {
    expect(shortages(room, { ...three, memoryLimit: 8000 })).toEqual([]);
    expect(shortages(room, { ...three, memoryLimit: 8001 })).toEqual([
      "memory = 8001 MiB for each server is more than the 8000 MiB that Docker's whole machine has, so it limits nothing; " +
        'choose a smaller PGRAFT_MEMORY, or none',
    ]);
  });

  it('is short when the kernel cannot enforce the memory limit', () => {
    const without = { ...room, limitsMemory: false };
    expect(shortages(without, three)).toEqual([]);
    expect(shortages(without, { ...three, memoryLimit: 512 })).toEqual([
      'memory = 512 MiB for each server limits nothing, as "docker info" warns: the kernel of Docker\'s machine has no memory cgroup; ' +
        'enable that, or choose no PGRAFT_MEMORY',
    ]);
  });

  it('is short when the CPU limit exceeds the cores, or the kernel cannot enforce it', () => {
    const running = { ...three, containers: 0, volumes: 0 };
    expect(shortages({ ...room, cores: 2 }, { ...running, cpuLimit: 2 })).toEqual([]);
    expect(shortages({ ...room, cores: 2 }, { ...running, cpuLimit: 2.5 })).toEqual([
      "cpus = 2.5 for each server is more than the 2 that Docker's machine has, so no server would start; choose at most 2, or none",
    ]);
    expect(shortages({ ...room, limitsCpus: false }, running)).toEqual([]);
    expect(shortages({ ...room, limitsCpus: false }, { ...running, cpuLimit: 1 })).toEqual([
      expect.stringContaining('cpus = 1 for each server cannot be enforced'),
    ]);
  });

  it('is short with too little disk, with figures and fix', () => {
    expect(shortages({ ...room, freeDisk: 767 }, three)).toEqual([
      '/var/lib/docker, where Docker keeps images and volumes, has 767 MiB free, and 768 MiB are needed: 256 MiB for the data of ' +
        'each of 3 new servers; make room there (see "docker system df"), or choose fewer servers with PGRAFT_NODES',
    ]);
    const [withImage] = shortages({ ...room, freeDisk: 2815 }, { ...three, image: true });
    expect(withImage).toContain('has 2815 MiB free, and 2816 MiB are needed: 2048 MiB to build the image, 256 MiB');
  });

  it('is short when existing servers are to get a limit above total memory', () => {
    const need = { containers: 0, volumes: 0, image: false, changesLimit: true };
    expect(shortages(room, { ...need, memoryLimit: 8000 })).toEqual([]);
    expect(shortages(room, { ...need, memoryLimit: 8001 })).toEqual([expect.stringContaining('memory = 8001 MiB')]);
  });

  it('suffices for existing servers, even on a full machine', () => {
    const full = { ...room, freeMemory: 0, freeDisk: 0 };
    expect(shortages(full, { containers: 0, volumes: 0, image: false, memoryLimit: 9000 })).toEqual([]);
  });
});

describe('missingOf', () => {
  it('counts what is declared and does not carry our label', () => {
    const topology = clusterTopology({
      nodes: 3,
      prefix: 'pgraft',
      postgresPort: 5432,
      raftPort: 7001,
      bindAddress: '127.0.0.1',
    });
    const object = (kind: 'container' | 'volume', name: string, cluster = 'pgraft') => ({
      kind,
      name,
      id: name,
      cluster,
    });
    const objects = [
      object('container', 'pgraft-primary'),
      object('container', 'pgraft-replica1', 'another'),
      object('container', 'pgraft-replica8'),
      object('volume', 'pgraft-primary-data'),
      object('volume', 'pgraft-replica1-data'),
    ];
    expect(missingOf([], topology)).toEqual({ containers: 3, volumes: 3 });
    expect(missingOf(objects, topology)).toEqual({ containers: 2, volumes: 1 });
  });
});

describe('freeSpace', () => {
  it('is that of a directory of this machine, and unknown where there is none', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'pgraft-space-'));
    try {
      expect(await freeSpace(directory)).toBeGreaterThan(0);
      expect(await freeSpace(join(directory, 'nowhere'))).toBeUndefined();
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});
