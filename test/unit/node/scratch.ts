/** Where the entry point's tests keep their files: in memory if possible, because it syncs each file that it writes. */
import { readFileSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

const memory = '/dev/shm';
/** A clone wants up to 512 MB free, and a container has 64 MB here by default. */
const leastFree = 1024 ** 3;

/** The fake programs are run from it. */
function isUsable(): boolean {
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const [, , , flags = 'ro'] = mounts.map((line) => line.split(' ')).findLast(([, path]) => path === memory) ?? [];
  if (flags.split(',').some((flag) => flag === 'ro' || flag === 'noexec')) return false;
  const { bavail, bsize } = statfsSync(memory);
  return bavail * bsize >= leastFree;
}

export const scratch = process.platform === 'linux' && isUsable() ? memory : tmpdir();
