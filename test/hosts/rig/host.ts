/** A test host: namespaces with an address, an sshd and a Docker engine of its own. */
import { closeSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../scripts/lib/errors.js';
import { makeLoopDisk, removeDisks } from '../../faults/disks.js';
import { cutPower, isMounted, openDisk } from '../../faults/power.js';
import { closely, eventually } from '../../support/eventually.js';
import { docker, mustRun, run } from '../../support/shell.js';
import { removeCgroups, thaw } from './cgroups.js';
import { equipHost } from './keys.js';
import { Namespaces, type Command } from './namespaces.js';
import { addressOf, type Network } from './network.js';

export interface HostOptions {
  /**
   * A loop disk for its volumes, which lose what is not synced when the power goes; or for all files of its engine.
   *
   * @default - it uses this machine's disk, whose page cache outlasts a power cut
   */
  readonly disk?: { readonly megabytes: number; readonly holds: keyof typeof mountPoints } | undefined;
}

const mountPoints = { volumes: '/var/lib/docker/volumes', engine: '/var/lib/docker' };
const deadline = 120_000;
/** Milliseconds for which a machine still answers after `reboot`. */
const shutdownTime = 3_000;

export class TestHost {
  readonly address: string;
  readonly ssh: string;
  /** Its host name, and the name of its disk and of its cgroups. */
  readonly name: string;
  /** It has `authorized_keys`, `sshd.log` and `dockerd.log`. */
  readonly directory: string;
  /** For DOCKER_HOST. It works also while the host is cut off. */
  readonly socket: string;
  /** Device and mount point. */
  #disk: readonly string[] = [];
  #running: Namespaces | undefined;

  constructor(
    readonly id: number,
    private readonly rig: { readonly name: string; readonly directory: string; readonly network: Network },
  ) {
    this.address = addressOf(id);
    this.ssh = `root@${this.address}`;
    this.name = `${rig.name}-host${id}`;
    this.directory = join(rig.directory, `host${id}`);
    this.socket = `unix://${join(this.directory, 'docker.sock')}`;
  }

  /** Options of docker that choose its engine. */
  get engine(): string[] {
    return ['--host', this.socket];
  }

  get isOn(): boolean {
    return this.#running !== undefined;
  }

  /** For the rig, once. */
  async install({ disk }: HostOptions): Promise<void> {
    mkdirSync(this.directory);
    await equipHost(this.rig.directory, this.directory, this.address);
    if (disk !== undefined) this.#disk = [makeLoopDisk(this.name, disk.megabytes), mountPoints[disk.holds]];
    await this.powerOn();
  }

  async docker(...args: string[]): Promise<string> {
    return docker(...this.engine, ...args);
  }

  /** Copies images of this machine's engine, unless it has them. */
  async load(...images: string[]): Promise<void> {
    if ((await run('docker', [...this.engine, 'image', 'inspect', ...images])).status === 0) return;
    const copy = 'docker save "$@" | docker --host "$0" load';
    await mustRun('bash', ['-o', 'pipefail', '-c', copy, this.socket, ...images]);
  }

  /** Standard output of a command of its root. @param input its standard input */
  async run(command: readonly string[], input = ''): Promise<string> {
    return this.#namespaces.run(command, ['mount', 'pid'], { input });
  }

  /** The command with the host's network, and with this machine's files. */
  inNetwork(command: readonly string[]): Command {
    return this.#namespaces.enter(command);
  }

  /** Its link goes down. */
  async cut(): Promise<void> {
    await this.rig.network.setLink(this.id, 'down');
  }

  async heal(): Promise<void> {
    await this.rig.network.setLink(this.id, 'up');
  }

  /** Each direction of its link, for good. Between two such hosts a packet takes twice as long. */
  async delay(milliseconds: number): Promise<void> {
    await this.rig.network.delay(this.id, milliseconds);
  }

  async powerOff(): Promise<void> {
    await TestHost.powerOff([this]);
  }

  /** All at one moment. Their links go first, since the peers of a dead machine get no resets. */
  static async powerOff(hosts: readonly TestHost[]): Promise<void> {
    const running = hosts.filter(({ isOn }) => isOn);
    const disks = running.filter((host) => host.#disk.length > 0).map(({ name }) => openDisk(name));
    try {
      await Promise.all(running.map(async (host) => host.cut()));
      if (disks.length > 0) cutPower(disks);
    } finally {
      for (const { descriptor } of disks) closeSync(descriptor);
    }
    await Promise.all(running.map(async (host) => host.#halt()));
  }

  /** Resolves when its engine and its sshd answer. Its firewall is empty again. */
  async powerOn(): Promise<void> {
    if (this.isOn) return;
    const boot = join(import.meta.dirname, 'boot.sh');
    this.#running = await Namespaces.open(['mount', 'uts'], ['bash', boot, this.directory, this.name, ...this.#disk]);
    await this.rig.network.plug(this.id, this.#running);
    const listeners = async () => {
      await this.docker('version');
      return this.#namespaces.run(['ss', '--listening', '--tcp', '--numeric']);
    };
    await eventually(`host ${this.id} to boot`, listeners, (text) => text.includes(':22 '), deadline).catch(
      (error: unknown) => {
        const tail = (log: string) => readFileSync(join(this.directory, log), 'utf8').slice(-1_500);
        throw new Error([messageOf(error), tail('sshd.log'), tail('dockerd.log')].join('\n'));
      },
    );
  }

  /** Resolves when something has run `reboot` there, and it has booted again. */
  async rebootWhenAsked(patience: number): Promise<void> {
    const request = join(this.directory, 'reboot');
    await eventually(`a reboot of host ${this.id}`, () => existsSync(request), Boolean, patience);
    rmSync(request);
    await sleep(shutdownTime);
    await this.powerOff();
    await this.powerOn();
  }

  /** How often its sshd has admitted somebody. */
  logins(): number {
    return readFileSync(join(this.directory, 'sshd.log'), 'utf8').match(/Accepted publickey/g)?.length ?? 0;
  }

  /** For the rig, once. */
  async remove(): Promise<void> {
    await this.#halt();
    removeDisks((name) => name === this.name);
  }

  get #namespaces(): Namespaces {
    if (this.#running === undefined) throw new Error(`host ${this.id} is off`);
    return this.#running;
  }

  async #halt(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    const killed = running.kill();
    thaw(this.name);
    await killed;
    await this.rig.network.unplug(this.id);
    const isClean = () => {
      removeCgroups((name) => name === this.name);
      return this.#disk.length === 0 || !isMounted(this.name);
    };
    await eventually(`host ${this.id} to release its cgroups and its disk`, isClean, Boolean, deadline, closely);
  }
}
