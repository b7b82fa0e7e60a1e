/** Namespaces of Linux, held by a process that the kernel kills when the test's process ends. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mustRun, type RunOptions } from '../../support/shell.js';

/** A program and its arguments. */
export type Command = readonly [string, ...string[]];

const files = { net: 'net', mount: 'mnt', pid: 'pid_for_children', uts: 'uts', ipc: 'ipc' } as const;

export type Kind = keyof typeof files;

export class Namespaces {
  private constructor(
    private readonly holder: ChildProcessWithoutNullStreams,
    /** With the signal that has ended process 1. */
    readonly ended: Promise<NodeJS.Signals | null>,
  ) {}

  /**
   * @param kinds besides those of the network and of the processes
   * @param init process 1; it prints a line when it is ready
   * @throws Error with its standard error if it ends before that
   */
  static async open(kinds: readonly Kind[], init: Command): Promise<Namespaces> {
    const options = ['--net', '--pid', ...kinds.map((kind) => `--${kind}`), '--fork', '--kill-child'];
    // detached, so that a test can still heal and clean up after Ctrl-C
    const holder = spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', ...options, ...init], { detached: true });
    const ended = once(holder, 'close').then(() => holder.signalCode);
    let errors = '';
    holder.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    // until then /proc may still show the namespaces of this machine
    const isReady = await Promise.race([once(holder.stdout, 'data').then(() => true), ended.then(() => false)]);
    if (!isReady) throw new Error(`unshare ${init.join(' ')} failed: ${errors}`);
    return new Namespaces(holder, ended);
  }

  /** Of a process in its network. @throws Error when it has ended, since the number may be another's then */
  get pid(): number {
    const { pid } = this.holder;
    if (pid === undefined || this.#hasEnded) throw new Error('the namespaces have ended');
    return pid;
  }

  /** @param kinds to enter besides the network */
  enter(command: readonly string[], kinds: readonly Kind[] = []): Command {
    const options = ['net' as const, ...kinds].map((kind) => `--${kind}=/proc/${this.pid}/ns/${files[kind]}`);
    return ['nsenter', ...options, '--', ...command];
  }

  /** Standard output of a command that must work. */
  async run(command: readonly string[], kinds: readonly Kind[] = [], options: RunOptions = {}): Promise<string> {
    const [program, ...args] = this.enter(command, kinds);
    return (await mustRun(program, args, options)).stdout.trim();
  }

  /** Commands of `ip`, in one process. */
  async ip(...lines: string[]): Promise<void> {
    await this.run(['ip', '-batch', '-'], [], { input: `${lines.join('\n')}\n` });
  }

  /** Kills all its processes before it returns, and resolves when they are gone. */
  async kill(): Promise<void> {
    if (!this.#hasEnded) {
      const init = readFileSync(`/proc/${this.pid}/task/${this.pid}/children`, 'utf8').trim();
      if (init !== '') process.kill(Number(init), 'SIGKILL');
    }
    await this.ended;
  }

  get #hasEnded(): boolean {
    return (this.holder.exitCode ?? this.holder.signalCode) !== null;
  }
}
