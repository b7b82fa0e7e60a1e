/** Servers whose volumes are directories. Their shell commands run in a real `sh`. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { containerName, volumeName } from '../../../cluster/topology.js';
import { UnreachableError } from '../../../scripts/access/docker-errors.js';
import { openDocker, type Docker } from '../../../scripts/access/docker.js';
import { openEngines } from '../../../scripts/access/engines.js';
import { Engine } from '../../../scripts/access/engine.js';
import type { Transport } from '../../../scripts/access/transport.js';
import { volumeDirectory } from '../../../scripts/access/image/paths.js';
import type { Ended } from '../../../scripts/lib/shell.js';
import { container } from './fakes.js';

/**
 * - `hung`: no command runs in its container, but one does in a temporary container.
 * - `silent`: a command in its container does not end until it is killed.
 * - `broken`: neither does.
 * - `dying`: its engine stops answering after the listing.
 * - `cut`: a command gets half of its input.
 */
export type Condition = 'running' | 'stopped' | 'hung' | 'silent' | 'broken' | 'dying' | 'cut';

export class FakeVolumes {
  readonly #directory = mkdtempSync(join(tmpdir(), 'pgraft-volumes-'));
  readonly conditions = new Map<number, Condition>();
  /** Each as `exec 1` or `run 1`. */
  readonly calls: string[] = [];
  /** The tags of the engine. @default - every one that is asked for */
  images: readonly string[] | undefined;
  /** Answers `pgraft-node`. */
  node: (id: number, command: readonly string[], input: string) => Partial<Ended> = () => ({ exitCode: 127 });

  constructor(readonly prefix: string) {}

  /** Gives each server a new volume. */
  add(ids: readonly number[], { configured = true } = {}): this {
    for (const id of ids) {
      rmSync(this.path(id), { recursive: true, force: true });
      mkdirSync(this.path(id, configured ? 'cluster' : ''), { recursive: true });
      if (configured) writeFileSync(this.path(id, 'cluster/raft.key'), 'key\n');
      this.conditions.set(id, 'running');
    }
    return this;
  }

  path(id: number, inside = ''): string {
    return join(this.#directory, String(id), inside);
  }

  close(): void {
    rmSync(this.#directory, { recursive: true });
  }

  get docker(): Docker {
    const refuse = () => {
      throw new Error('the fake engine only runs commands');
    };
    const run: Transport['run'] = async (args, { input = '', end = new AbortController().signal }) => {
      const ended = { exitCode: 0, signal: null, stdout: '', stderr: '', duration: 1, ...this.#answer(args, input) };
      if (ended.signal !== null) await once(end, 'abort');
      return ended;
    };
    const engine = new Engine('Docker', { run, spawn: refuse, connect: refuse });
    const objects = async () => {
      const containers = [...this.conditions].map(([id, condition]) =>
        container(id, {
          container: containerName(this.prefix, id),
          status: condition === 'stopped' ? 'exited' : 'running',
        }),
      );
      return Promise.resolve({ containers, volumes: [], networks: [] });
    };
    return { ...openDocker(openEngines(engine)), objects };
  }

  #answer(args: readonly string[], input: string): Partial<Ended> {
    const [verb = ''] = args;
    if (verb === 'image' && args[1] === 'ls') return { stdout: (this.images ?? []).join('\n') };
    if (verb === 'image')
      return this.images?.includes(args.at(-1) ?? '') === false
        ? { exitCode: 1, stderr: 'Error: No such image: it' }
        : { stdout: 'id' };
    const isOf = (id: number) =>
      args.some((arg) => arg === containerName(this.prefix, id) || arg.startsWith(`${volumeName(this.prefix, id)}:`));
    const [id, condition] = [...this.conditions].find(([one]) => isOf(one)) ?? [];
    if (id === undefined) return { exitCode: 1, stderr: 'Error response from daemon: No such container: it' };
    this.calls.push(`${verb} ${id}`);
    if (condition === 'dying') throw new UnreachableError(`machine ${id} does not answer`);
    if (condition === 'silent' && verb === 'exec') return { exitCode: null, signal: 'SIGKILL' };
    if (condition === 'broken' || (condition === 'hung' && verb === 'exec'))
      return { exitCode: 126, stderr: 'OCI runtime failed' };
    if (condition === 'stopped' && verb === 'exec')
      return { exitCode: 1, stderr: 'Error response from daemon: container it is not running' };
    if (args.includes('pgraft-node')) return this.node(id, args.slice(args.indexOf('pgraft-node') + 1), input);
    const words = args.slice(args.indexOf('-c')).map((word) => word.replace(volumeDirectory, this.path(id)));
    const given = condition === 'cut' ? input.slice(0, input.length / 2) : input;
    const { status, stdout, stderr } = spawnSync('sh', words, { encoding: 'utf8', input: given });
    return { exitCode: status, stdout, stderr };
  }
}
