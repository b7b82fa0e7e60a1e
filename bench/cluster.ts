/** The cluster that benchmarks measure: this project, used as a user does, under a prefix and on ports of its own. */
import { rmSync } from 'node:fs';
import type { ProcessPromise } from 'zx/core';
import { imageTag } from '../cluster/image-tag.js';
import { projectEnvironment } from '../cluster/settings/load.js';
import { clusterLabel } from '../cluster/topology.js';
import { messageOf } from '../scripts/lib/errors.js';
import { clusterDirectory, projectDirectory } from '../scripts/lib/paths.js';
import { outcomeOf, type Shell } from '../scripts/lib/shell.js';

const prefix = 'pgbench-cl';
const ports = { PGRAFT_POSTGRES_PORT: '18300', PGRAFT_RAFT_PORT: '18340' };
/** Milliseconds for one command; the first may build the image. */
const limit = 30 * 60_000;

export class BenchCluster {
  readonly #running = new Set<ProcessPromise>();
  #interrupted = false;

  constructor(private readonly $: Shell) {}

  /** What `npm start` runs after setup.mjs: deploy, then the status. */
  async start(nodes: number, settings: Readonly<Record<string, string>>): Promise<void> {
    await this.#run(['start'], { PGRAFT_NODES: String(nodes), ...settings });
  }

  /** Standard output of `npm run <command>`. */
  async npm(...command: string[]): Promise<string> {
    return this.#run(command);
  }

  /** Tag of the image of this checkout, built when it is missing. */
  async image(): Promise<string> {
    const tag = imageTag(projectDirectory);
    const found = await this.$({ timeout: limit, input: '' })`docker image inspect ${tag}`;
    if (found.exitCode !== 0) await this.#command(['docker', 'build', '--tag', tag, 'images/server']);
    return tag;
  }

  /** Standard output of a docker command. @throws Error when it fails */
  async docker(...args: string[]): Promise<string> {
    return this.#command(['docker', ...args]);
  }

  /** Names of the containers. */
  async containers(): Promise<string[]> {
    return this.#list(['ps', '--all', '--format', '{{.Names}}']);
  }

  /** Stop what runs; whatever is begun afterwards is refused, until `release`. */
  interrupt(): void {
    this.#interrupted = true;
    for (const { pid } of this.#running) if (pid !== undefined) process.kill(-pid, 'SIGINT');
  }

  /** Remove everything, also after an interruption: for the very end. */
  async release(): Promise<void> {
    this.#interrupted = false;
    await this.remove();
  }

  /** Remove everything of the cluster, whatever state it is in. @throws Error when that took more than `npm run destroy` */
  async remove(): Promise<void> {
    let problem = 'it said that it had removed everything';
    if (await this.#exists()) {
      await this.#run(['destroy', '--yes'], { PGRAFT_NODES: '9' }).catch((error: unknown) => {
        problem = messageOf(error);
      });
    }
    const failed = await this.#exists();
    if (failed) await this.#removeObjects();
    rmSync(clusterDirectory(prefix), { recursive: true, force: true });
    if (failed) throw new Error(`npm run destroy left objects of ${prefix} behind (now removed): ${problem}`);
  }

  async #run(command: readonly string[], settings: Readonly<Record<string, string>> = {}): Promise<string> {
    return this.#command(['node', 'scripts/run.mjs', ...command], { PGRAFT_PREFIX: prefix, ...ports, ...settings });
  }

  async #command(command: readonly string[], own: Readonly<Record<string, string>> = {}): Promise<string> {
    if (this.#interrupted) throw new Error('interrupted');
    // the person's own PGRAFT_ settings are not what is measured; .env, which says how this machine works, is
    const inherited = Object.entries(projectEnvironment(projectDirectory)).filter(([name]) => isOurs(name));
    const env = { ...Object.fromEntries(inherited), CI: 'true', ...own };
    // in a process group of its own, so that the terminal's Ctrl-C reaches it through `interrupt` only, and once
    const options = { cwd: projectDirectory, env, timeout: limit, input: '', detached: true };
    const running = this.$(options)`${[...command]}`;
    this.#running.add(running);
    try {
      const output = await running;
      const outcome = outcomeOf(output, command.join(' '), limit);
      if (outcome.ok) return outcome.stdout;
      throw new Error(`${command.join(' ')}: ${outcome.problem}\n${output.stdout.slice(-4_000)}`);
    } finally {
      this.#running.delete(running);
    }
  }

  async #list(command: readonly string[]): Promise<string[]> {
    const filter = ['--filter', `label=${clusterLabel}=${prefix}`];
    const output = await this.docker(...command, ...filter);
    return output
      .split('\n')
      .filter((line) => line !== '')
      .sort();
  }

  async #exists(): Promise<boolean> {
    const lists = [
      ['ps', '--all', '--quiet'],
      ['volume', 'ls', '--quiet'],
      ['network', 'ls', '--quiet'],
    ];
    for (const list of lists) if ((await this.#list(list)).length > 0) return true;
    return false;
  }

  async #removeObjects(): Promise<void> {
    const containers = await this.#list(['ps', '--all', '--quiet']);
    if (containers.length > 0) await this.docker('rm', '--force', '--volumes', ...containers);
    const volumes = await this.#list(['volume', 'ls', '--quiet']);
    if (volumes.length > 0) await this.docker('volume', 'rm', '--force', ...volumes);
    const networks = await this.#list(['network', 'ls', '--quiet']);
    if (networks.length > 0) await this.docker('network', 'rm', ...networks);
  }
}

function isOurs(name: string): boolean {
  return !name.startsWith('PGRAFT_') || name === 'PGRAFT_DOCKER_PROVIDER';
}
