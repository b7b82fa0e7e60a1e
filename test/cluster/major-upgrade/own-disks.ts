/** Loop disks below the servers' volumes, so that they can lose power. Terraform has made the volumes, so the disks are mounted over them. */
import { closeSync, constants, openSync } from 'node:fs';
import { command, deviceOf, makeLoopDisk, removeDisks } from '../../faults/disks.js';
import { cutPower, isMounted } from '../../faults/power.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import { servers, type RolledCluster } from './rolled-cluster.js';

export class OwnDisks {
  readonly #disks: readonly { readonly volume: string; readonly place: string }[];

  /** The servers must be stopped. The disks are empty. */
  constructor(private readonly cluster: RolledCluster) {
    this.#disks = servers.map((name) => ({ volume: cluster.volumeOf(name), place: cluster.pathOn(name) }));
    for (const { volume, place } of this.#disks) command('mount', makeLoopDisk(volume, 2048), place);
  }

  /** Leaves the servers stopped. @param meanwhile runs once nothing reaches a disk any more */
  async cutPower(meanwhile: () => void): Promise<void> {
    const open = this.#disks.map(({ volume, place }) => ({ volume, descriptor: openSync(place, constants.O_RDONLY) }));
    try {
      cutPower(open);
    } finally {
      for (const { descriptor } of open) closeSync(descriptor);
    }
    meanwhile();
    await this.#unmount();
    for (const { volume, place } of this.#disks) command('mount', deviceOf(volume), place);
  }

  async remove(): Promise<void> {
    await this.#unmount();
    removeDisks((name) => this.#disks.some(({ volume }) => volume === name));
  }

  async #unmount(): Promise<void> {
    await docker('stop', '--time', '0', ...this.cluster.containers);
    for (const { volume, place } of this.#disks) {
      command('umount', '--lazy', place);
      await eventually(`${volume} to be unmounted`, () => !isMounted(volume), Boolean, 60_000);
    }
  }
}
