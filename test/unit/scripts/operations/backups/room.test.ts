import { expect, it } from 'vitest';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { expectRoom } from '../../../../../scripts/operations/backups/database/room.js';

const gigabyte = 2 ** 30;
/** 12 GiB a server, and one to spare. */
const sizes = { database: 10 * gigabyte, wal: 2 * gigabyte, temporary: 30 * gigabyte };

/** @param free gigabytes on the disk of each server; undefined for one that is stopped */
async function check(free: readonly (number | undefined)[], { machines }: { machines: number }): Promise<void> {
  const engines = Array.from({ length: machines }, (_, index) => ({ name: `machine ${index}` }));
  const servers = free.map((_, index) => `s${index}`);
  const exec = (container: string) => {
    const blocks = free[servers.indexOf(container)];
    return Promise.resolve({
      ok: blocks !== undefined,
      stdout: `f5 ${blocks ?? ''} ${gigabyte}\n`,
      problem: 'stopped',
    });
  };
  const engineOf = (container: string) => engines[servers.indexOf(container) % machines];
  return expectRoom({ engines, engineOf, exec } as unknown as Docker, servers, sizes);
}

it('servers on one disk need room for all their copies and the temporary server', async () => {
  await check([67, 67, 67], { machines: 1 });
  await expect(check([66, 66, 66], { machines: 1 })).rejects.toThrow(
    'the disk of s0, s1, s2 has 66.0 GiB free and needs 67.0 GiB',
  );
});

it('each machine needs room for its own copy, and only the first for the temporary server', async () => {
  await check([43, 13, 13], { machines: 3 });
  await expect(check([42, 13, 12], { machines: 3 })).rejects.toThrow(/s0 has 42.*; the disk of s2 has 12/);
});

it('a server that cannot be asked is not taken to have room', async () => {
  await expect(check([99, undefined, 99], { machines: 3 })).rejects.toThrow('the free space of s1 is not known');
});
