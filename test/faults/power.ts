/**
 * Power cuts of the disks of disks.ts. A kill keeps the kernel's page cache, and the end of a container syncs it. So the file system is
 * shut down first, which flushes neither data nor journal. On any other folder that would stop this machine's own disk.
 */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { eventually } from '../support/eventually.js';
import { docker } from '../support/shell.js';
import { command, deviceOf, makeDisk, ownDisk, removeDisks, type Disk } from './disks.js';

/** The open root directory of a volume's file system. While it is open, the end of a container unmounts and syncs nothing. */
export interface OpenDisk {
  readonly volume: string;
  readonly descriptor: number;
}

/** What a power cut needs of this machine. An id is a device's `<major>:<minor>`. */
export interface Machine {
  ownDisk(volume: string): Disk | undefined;
  idOfDevice(device: string): string;
  /** Of the device that holds an open file. */
  idBelow(descriptor: number): string;
  /** Undefined unless it is a loop device. */
  backingFile(id: string): string | undefined;
  shutDown(descriptors: readonly number[]): void;
}

const loopMajor = 7;
const deadline = 30_000;

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, on the descriptors in its arguments. Node has no ioctl. */
const shutDownProgram = `
  for my $descriptor (@ARGV) {
    open(my $root, '<&=', $descriptor) or die "descriptor $descriptor: $!";
    my $flags = pack('L', 2);
    ioctl($root, 0x8004587D, $flags) or die "shutdown: $!";
  }`;

const linux: Machine = {
  ownDisk,
  idOfDevice: (device) => idOf(statSync(device).rdev),
  idBelow: (descriptor) => idOf(fstatSync(descriptor).dev),
  backingFile: (id) => {
    const path = `/sys/dev/block/${id}/loop/backing_file`;
    return existsSync(path) ? readFileSync(path, 'utf8').trimEnd() : undefined;
  },
  shutDown: (descriptors) => {
    const inherited = descriptors.map((_, index) => String(3 + index));
    execFileSync('perl', ['-e', shutDownProgram, ...inherited], {
      stdio: ['ignore', 'pipe', 'pipe', ...descriptors],
      timeout: deadline,
    });
  },
};

/** Of a dev_t of Linux. */
function idOf(device: number): string {
  return `${(device >>> 8) & 0xfff}:${(device & 0xff) | ((device >>> 12) & 0xfff00)}`;
}

/**
 * All at the same moment. The descriptors that are checked are the ones that are shut down, so no mount can change in between.
 *
 * @throws Error, before any is touched, unless each is on the loop device that this process has made for its volume
 */
export function cutPower(disks: readonly OpenDisk[], machine = linux): void {
  for (const disk of disks) {
    const doubt = whyNotOwn(disk, machine);
    if (doubt !== undefined) throw new Error(`the power of ${disk.volume} is not cut: ${doubt}`);
  }
  machine.shutDown(disks.map(({ descriptor }) => descriptor));
}

function whyNotOwn({ volume, descriptor }: OpenDisk, machine: Machine): string | undefined {
  const own = machine.ownDisk(volume);
  if (own === undefined) return 'this process has made no disk for it';
  const id = machine.idBelow(descriptor);
  if (!id.startsWith(`${loopMajor}:`)) return `it is on device ${id}, which is no loop device`;
  if (id !== machine.idOfDevice(own.device)) return `it is on device ${id}, not on ${own.device}`;
  const file = machine.backingFile(id);
  return file === own.file ? undefined : `${own.device} is backed by ${file ?? 'no file'}, not by ${own.file}`;
}

/** By a mount of its own, which is detached at once: closing the descriptor ends it, and so does the end of this process. */
export function openDisk(volume: string): OpenDisk {
  const mountPoint = mkdtempSync(join(tmpdir(), `${volume}-`));
  try {
    command('mount', '--types', 'ext4', '--options', 'errors=remount-ro', deviceOf(volume), mountPoint);
    try {
      return { volume, descriptor: openSync(mountPoint, constants.O_RDONLY | constants.O_DIRECTORY) };
    } finally {
      command('umount', '--lazy', mountPoint);
    }
  } finally {
    rmdirSync(mountPoint);
  }
}

/** A path for this process to a file of the volume. */
export function pathOn({ descriptor }: OpenDisk, file: string): string {
  return `/proc/self/fd/${descriptor}/${file}`;
}

/** Until its last mount has ended, a new mount gets the same file system, which is still shut down. */
export function isMounted(volume: string): boolean {
  return existsSync(`/sys/fs/ext4/${basename(deviceOf(volume))}`);
}

/** The control, on a disk of its own: what a synced file and an unsynced one hold after a power cut, both written as "text". */
export async function filesAfterPowerCut(): Promise<{ synced: string; unsynced: string }> {
  const volume = `pgf-${process.pid}-control`;
  const withDisk = <T>(work: (disk: OpenDisk) => T) => {
    const disk = openDisk(volume);
    try {
      return work(disk);
    } finally {
      closeSync(disk.descriptor);
    }
  };
  try {
    makeDisk(volume, 16);
    withDisk((disk) => {
      writeFileSync(pathOn(disk, 'synced'), 'text', { flush: true });
      writeFileSync(pathOn(disk, 'unsynced'), '');
      fsyncSync(disk.descriptor);
      writeFileSync(pathOn(disk, 'unsynced'), 'text', { flag: 'a' });
      cutPower([disk]);
    });
    await eventually(`${volume} to be unmounted`, () => !isMounted(volume), Boolean, deadline);
    return withDisk((disk) => ({
      synced: readFileSync(pathOn(disk, 'synced'), 'utf8'),
      unsynced: readFileSync(pathOn(disk, 'unsynced'), 'utf8'),
    }));
  } finally {
    await docker('volume', 'rm', '--force', volume);
    removeDisks((name) => name === volume);
  }
}
