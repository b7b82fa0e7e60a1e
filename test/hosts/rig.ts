/** Test hosts on this machine, and an operator who reaches them by SSH. It needs Linux and root. */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Endpoint } from '../../cluster/endpoints.js';
import { removeDisks } from '../faults/disks.js';
import { isAbandoned } from '../support/docker-objects.js';
import { run, type Ended, type RunOptions } from '../support/shell.js';
import { removeCgroups } from './rig/cgroups.js';
import { TestHost, type HostOptions } from './rig/host.js';
import { equipOperator } from './rig/keys.js';
import type { Command } from './rig/namespaces.js';
import { Network } from './rig/network.js';

export type { TestHost };

/** A line for each program that is needed, with its package in Debian. CI installs by the same list. */
const programs = join(import.meta.dirname, 'rig', 'programs.txt');

let opened = 0;

export class Rig {
  readonly #hosts: TestHost[] = [];

  constructor(
    readonly name: string,
    /** It goes with the rig. */
    readonly directory: string,
    readonly network: Network,
    /** The operator's PATH, whose `ssh` knows the hosts. */
    readonly path: string,
  ) {}

  /** By rising id, from 1. */
  get hosts(): readonly TestHost[] {
    return [...this.#hosts];
  }

  host(id: number): TestHost {
    const host = this.#hosts[id - 1];
    if (host === undefined) throw new Error(`the rig has no host ${id}`);
    return host;
  }

  /** An empty one, with the next id. */
  async addHost(options: HostOptions = {}): Promise<TestHost> {
    const host = new TestHost(this.#hosts.length + 1, this);
    this.#hosts.push(host);
    await host.install(options);
    return host;
  }

  /** The command in the operator's network, with the rig's SSH configuration. */
  asOperator(command: readonly string[]): Command {
    return this.network.operator.enter(['env', `PATH=${this.path}`, ...command]);
  }

  /** The command in the operator's network, where it finds the names of setNames(). */
  asApplication(command: readonly string[]): Command {
    const withNames = ['sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"', join(this.directory, 'hosts')];
    return this.network.operator.enter(['unshare', '--mount', ...withNames, ...command]);
  }

  /** The DNS of the hosts and of applications. */
  setNames(names: Readonly<Record<string, TestHost>>): void {
    const lines = Object.entries(names).map(([name, { address }]) => `${address} ${name}\n`);
    // in place, because it is mounted
    writeFileSync(join(this.directory, 'hosts'), ['127.0.0.1 localhost\n', ...lines].join(''));
  }

  /** Adds to the operator's SSH configuration. */
  configureSsh(...lines: string[]): void {
    appendFileSync(join(this.directory, 'ssh_config'), `${lines.join('\n')}\n`);
  }

  /** Runs as the operator. `env` is added to this process's environment. */
  async run(command: readonly string[], options: RunOptions = {}): Promise<Ended> {
    const [program, ...args] = this.asOperator(command);
    return run(program, args, { ...options, env: { ...process.env, ...options.env } });
  }

  /** Where this process reaches a port of a host. */
  async forward({ address }: Pick<TestHost, 'address'>, port: number): Promise<Endpoint> {
    return this.network.forward({ host: address, port });
  }

  async close(): Promise<void> {
    try {
      await allEnded(this.#hosts.map(async (host) => host.remove()));
    } finally {
      await this.network.close();
      rmSync(this.directory, { recursive: true, force: true });
    }
  }
}

/** `count` empty hosts. What the rigs of killed runs have left is removed first. @throws Error naming what this machine lacks */
export async function openRig(count: number, options: HostOptions = {}): Promise<Rig> {
  await expectEquipped();
  removeAbandonedRigs();
  const name = `pgf-${process.pid}-rig${++opened}`;
  const directory = join(tmpdir(), name);
  mkdirSync(directory, { mode: 0o700 });
  const path = [await equipOperator(directory), process.env['PATH']].join(delimiter);
  const rig = new Rig(name, directory, await Network.open(directory), path);
  rig.setNames({});
  try {
    await allEnded(Array.from({ length: count }, async () => rig.addHost(options)));
  } catch (error) {
    await rig.close();
    throw error;
  }
  return rig;
}

async function expectEquipped(): Promise<void> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) {
    throw new Error('test hosts need namespaces and loop devices; run this as root on Linux');
  }
  const missing: string[] = [];
  for (const line of readFileSync(programs, 'utf8').trim().split('\n')) {
    const [program = '', name = ''] = line.split(' ');
    if ((await run('sh', ['-c', `command -v ${program}`])).status !== 0) missing.push(name);
  }
  if (missing.length > 0) throw new Error(`test hosts need more programs: apt-get install ${missing.join(' ')}`);
}

/** Their processes, links and mounts have ended with the run. */
function removeAbandonedRigs(): void {
  const isLeft = (name: string) => /^pgf-\d+-rig\d+/.test(name) && isAbandoned(name);
  removeDisks(isLeft);
  removeCgroups(isLeft);
  for (const name of readdirSync(tmpdir()).filter(isLeft))
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
}

/** Unlike Promise.all, it leaves nothing under way when it throws. */
async function allEnded(work: readonly Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(work)) if (outcome.status === 'rejected') throw outcome.reason;
}
