/**
 * A test machine that boots Debian with systemd. All its files are on a loop disk, and each boot gets new namespaces, so
 * that neither a firewall's rule nor an unsynced write outlasts it.
 */
import { closeSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { attachFile, growDisk, removeDisks } from '../../faults/disks.js';
import { cutPower, isMounted, openDisk } from '../../faults/power.js';
import { closely, eventually } from '../../support/eventually.js';
import { Installation } from '../../support/installation.js';
import { mustRun } from '../../support/shell.js';
import type { Rig } from '../rig.js';
import { removeCgroups } from '../rig/cgroups.js';
import { equipHost } from '../rig/keys.js';
import { Namespaces } from '../rig/namespaces.js';
import { addressOf } from '../rig/network.js';
import { proxySetting } from './debian-proxy.js';

const deadline = 180_000;
const rootMegabytes = 12_000;
const system = new Installation('systemd-machine', join(import.meta.dirname, 'system'));

export class Machine {
  readonly address: string;
  /** The login is not root, and may use sudo. */
  readonly ssh: string;
  /** Its host name, and the name of its root disk and of its cgroup. */
  readonly #name: string;
  readonly #directory: string;
  #rootDisk = '';
  #secondDisk: { readonly device: string; isConnected: boolean } | undefined;
  #running: Namespaces | undefined;
  /** It resolves when the machine is off, which a reboot does not make it. */
  #power: Promise<void> | undefined;
  #mayReboot = true;

  constructor(
    readonly id: number,
    private readonly rig: Rig,
  ) {
    this.address = addressOf(id);
    this.ssh = `deploy@${this.address}`;
    this.#name = `${rig.name}-machine${id}`;
    this.#directory = join(rig.directory, `machine${id}`);
  }

  /** Gives it a fresh system, and switches it on. */
  async install(): Promise<void> {
    await system.ensure(['bash make.sh']);
    mkdirSync(join(this.#directory, 'root'), { recursive: true });
    await equipHost(this.rig.directory, this.#directory, this.address);
    this.#rootDisk = attachFile(this.#name, rootMegabytes);
    await mustRun('mkfs.ext4', ['-q', '-d', join(system.directory, 'root'), this.#rootDisk]);
    const personalize = `
      mount "$1" root
      install -m 600 host_key root/etc/ssh/host_key
      install -D -m 644 authorized_keys root/home/deploy/.ssh/authorized_keys
      echo "$2" >root/etc/hostname
      echo "127.0.0.1 localhost $2" >root/etc/hosts
      echo "$3" >root/etc/apt/apt.conf.d/proxy
      umount root`;
    const values = [this.#rootDisk, this.#name, proxySetting];
    await mustRun('unshare', ['--mount', 'sh', '-ec', personalize, 'sh', ...values], { cwd: this.#directory });
    await this.powerOn();
  }

  /** Standard output of a script of its root, which needs no SSH. @param input its standard input */
  async run(script: string, input = ''): Promise<string> {
    if (this.#running === undefined) throw new Error(`machine ${this.id} is off`);
    const shell = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'HOME=/root', 'bash', '-euo', 'pipefail', '-c', script];
    return this.#running.run(shell, ['mount', 'pid', 'uts'], { input, deadline: 2 * deadline });
  }

  /** Resolves when it has booted. */
  async powerOn(): Promise<void> {
    this.#mayReboot = true;
    const first = await this.#boot();
    this.#power = this.#keepOn(first);
    await this.#booted();
  }

  /** `systemctl reboot` on each at the same moment. Resolves when all have booted again. */
  static async reboot(machines: readonly Machine[]): Promise<void> {
    const rebooted = machines.map(async (machine) => {
      const before = machine.#running;
      // by a unit of its own, since the shutdown would end this command before it has answered
      await machine.run('systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot');
      const isNew = () => machine.#running !== undefined && machine.#running !== before;
      await eventually(`machine ${machine.id} to begin a new boot`, isNew, Boolean, deadline);
      await machine.#booted();
    });
    await Promise.all(rebooted);
  }

  /** All at one moment, and with all their disks. Their links go first, since the peers of a dead machine get no resets. */
  static async cutPower(machines: readonly Machine[]): Promise<void> {
    const disks = machines.flatMap((machine) => machine.#disks.filter(isMounted)).map(openDisk);
    try {
      await Promise.all(machines.map(async ({ id, rig }) => rig.network.setLink(id, 'down')));
      cutPower(disks);
    } finally {
      for (const { descriptor } of disks) closeSync(descriptor);
    }
    await Promise.all(machines.map(async (machine) => machine.#halt()));
  }

  /** An empty disk, as /dev/sdb. */
  async addDisk(megabytes: number): Promise<void> {
    this.#secondDisk = { device: attachFile(this.#secondDiskName, megabytes), isConnected: false };
    await this.connectDisk();
  }

  /** At once, and for the next boots. */
  async connectDisk(): Promise<void> {
    const disk = this.#requiredSecondDisk;
    disk.isConnected = true;
    const numbers = readFileSync(join('/sys/block', basename(disk.device), 'dev'), 'utf8');
    // The machine has no udev, which would make the node and the link.
    await this.run(`mknod -m 660 /dev/sdb b ${numbers.trim().replace(':', ' ')}
      uuid=$(blkid --probe --output value --match-tag UUID /dev/sdb) || exit 0
      mkdir -p /dev/disk/by-uuid
      ln -s ../../sdb "/dev/disk/by-uuid/$uuid"`);
  }

  /** The next boots are without the second disk. */
  loseDisk(): void {
    this.#requiredSecondDisk.isConnected = false;
  }

  /** As a cloud does it: the second disk is larger at once, and its file system is not. */
  growDisk(megabytes: number): void {
    growDisk(this.#secondDiskName, megabytes);
  }

  async remove(): Promise<void> {
    await this.#halt();
    removeDisks((name) => this.#disks.includes(name));
  }

  get #secondDiskName(): string {
    return `${this.#name}-second`;
  }

  get #requiredSecondDisk() {
    if (this.#secondDisk === undefined) throw new Error(`machine ${this.id} has no second disk`);
    return this.#secondDisk;
  }

  get #disks(): string[] {
    return [this.#name, ...(this.#secondDisk === undefined ? [] : [this.#secondDiskName])];
  }

  async #boot(): Promise<Namespaces> {
    const firmware = [join(import.meta.dirname, 'boot.sh'), this.#name, join(this.#directory, 'root'), this.#rootDisk];
    const running = await Namespaces.open(['mount', 'uts', 'ipc'], ['bash', ...firmware]);
    this.#running = running;
    if (this.#secondDisk?.isConnected) await this.connectDisk();
    // systemd starts once the machine has its address
    await this.rig.network.plug(this.id, running);
    return running;
  }

  async #booted(): Promise<void> {
    const state = async () => this.run('systemctl is-system-running 2>&1 || true');
    await eventually(`machine ${this.id} to boot`, state, (text) => /^(running|degraded)$/.test(text), deadline);
  }

  /** In a namespace, the kernel answers a reboot by ending process 1 with SIGHUP. */
  async #keepOn(running: Namespaces): Promise<void> {
    if (!this.#mayReboot) await running.kill();
    const signal = await running.ended;
    this.#running = undefined;
    await this.rig.network.unplug(this.id);
    const isClean = () => {
      removeCgroups((name) => name === this.#name);
      return !this.#disks.some(isMounted);
    };
    await eventually(`machine ${this.id} to release its cgroup and its disks`, isClean, Boolean, deadline, closely);
    if (signal === 'SIGHUP') await this.#keepOn(await this.#boot());
  }

  async #halt(): Promise<void> {
    this.#mayReboot = false;
    await this.#running?.kill();
    await this.#power;
  }
}
