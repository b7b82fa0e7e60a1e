/** Machines of `hosts` that lack the disk for Docker's data. Without it, a server looks as if it had lost its data. */
import { machineName, type Machine } from '../../cluster/hosts.js';
import { readMounts, type Mounts } from '../access/data-disk.js';
import { UnreachableError } from '../access/docker-errors.js';
import type { Engine } from '../access/engine.js';
import type { Engines } from '../access/engines.js';
import { loginCommand } from '../access/ssh-command.js';
import type { MissingDisk, Unchecked } from '../access/view-details.js';
import { findNode, type ClusterView } from '../access/view.js';

/** Asks all machines at once. */
export async function readMissingDisks(
  engines: readonly Engine[],
): Promise<{ missingDisks: MissingDisk[]; unasked: Unchecked[] }> {
  const unasked: Unchecked[] = [];
  const read = engines.map(async (engine) => {
    const id = engine.machine?.id;
    if (id === undefined) return [];
    try {
      return missingDiskIn(id, await readMounts(engine)) ?? [];
    } catch (error) {
      if (!(error instanceof UnreachableError)) throw error;
      unasked.push({ detail: 'missingDisks', id, problem: error.message });
      return [];
    }
  });
  return { missingDisks: (await Promise.all(read)).flat(), unasked };
}

/** Finds out whether a missing disk is why the Docker of a machine does not answer. */
export async function withDisksOfSilent(
  view: ClusterView,
  { engines }: Pick<Engines, 'engines'>,
): Promise<ClusterView> {
  const silent = (view.machines ?? []).filter(({ problem }) => problem !== undefined);
  if (silent.length === 0) return view;
  const { missingDisks } = await readMissingDisks(
    engines.filter(({ machine }) => silent.some(({ id }) => id === machine?.id)),
  );
  return missingDisks.length === 0 ? view : { ...view, missingDisks };
}

/** Pure. */
export function missingDiskIn(id: number, mounts: Mounts | undefined): MissingDisk | undefined {
  if (mounts?.missing === undefined) return undefined;
  return { id, mountPoint: mounts.missing, isRequired: mounts.required?.includes(mounts.missing) === true };
}

/** The disk that server `id` lacks, unless that server runs all the same. Pure. */
export function missingDiskOf(view: ClusterView, id: number): MissingDisk | undefined {
  const disk = view.missingDisks?.find((one) => one.id === id);
  return disk && findNode(view, id)?.postgres.accepting !== true ? disk : undefined;
}

/** Pure. */
export function diskProblems(view: ClusterView): string[] {
  const disks = (view.missingDisks ?? []).filter(({ id }) => missingDiskOf(view, id) !== undefined);
  return diskSentences(view.machines ?? [], disks);
}

/** A server that works from the root disk harms nobody today. Pure. */
export function diskRemarks(view: ClusterView): string[] {
  const disks = (view.missingDisks ?? []).filter(({ id }) => missingDiskOf(view, id) === undefined);
  return diskSentences(view.machines ?? [], disks);
}

/** The cause and the fix for each of `disks`. Pure. */
export function diskSentences(machines: readonly Machine[], disks: readonly MissingDisk[]): string[] {
  return machines.flatMap((machine) =>
    disks.filter(({ id }) => id === machine.id).map((disk) => diskSentence(machine, disk)),
  );
}

/** Pure. */
export function diskSentence(machine: Machine, { mountPoint, isRequired }: MissingDisk): string {
  const effect = isRequired
    ? `so Docker does not start there. The server's data may be whole on that disk; attach it, and see "${loginCommand(machine)} systemctl status ${mountPoint}"`
    : // A server with older data has forgotten its votes and the writes that it has confirmed.
      'so Docker writes to the underlying file system instead. If the server has worked without that mount, do not mount it, because any data on it is older; ' +
      'delete its line in /etc/fstab or its mount unit. Otherwise stop Docker there, mount the disk, and start Docker again';
  return (
    `${machineName(machine)} has no disk mounted at ${mountPoint}, ${effect}. ` +
    "If the disk with the data cannot come back, set state: 'lost' for that machine in hosts (docs/guide/data-disk.md#if-the-disk-is-missing)"
  );
}
