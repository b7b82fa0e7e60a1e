/** Forwards a machine's Docker socket and its ports to Unix sockets, over the connection of ssh-master.ts. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { machineName, type Machine } from '../../cluster/hosts.js';
import { collectErrors } from '../lib/child-errors.js';
import { within } from '../lib/clock.js';
import { messageOf } from '../lib/errors.js';
import { $, outcomeOf, type Outcome } from '../lib/shell.js';
import { UnreachableError } from './docker-errors.js';
import { sshProblem } from './ssh-command.js';
import { controlSocketOf, holdMaster, unpublishMaster, type Master as Held } from './ssh-master.js';

/** Where the engine listens on the machine. */
export const dockerSocket = '/var/run/docker.sock';

/** Milliseconds. */
const forwardDeadline = 10_000;
/** For this many milliseconds after a failure callers get it at once, so that a dead machine slows no polling. */
const remembered = 10_000;
const retryPause = 1_000;

interface Master extends Held {
  /** The local socket of each forwarded target. */
  readonly forwards: Map<string, Promise<string>>;
}

export class Tunnel {
  #master: Master | undefined;
  #opening: Promise<Master> | undefined;
  #failure: { readonly error: UnreachableError; readonly at: number } | undefined;

  constructor(private readonly machine: Pick<Machine, 'id' | 'ssh'>) {}

  /** The local socket that leads to the engine; undefined while the tunnel is not open. */
  get engineSocket(): string | undefined {
    return this.#master && engineSocketOf(this.#master);
  }

  /** Opens the tunnel unless it is open. @returns the engine's local socket @throws UnreachableError */
  async open(): Promise<string> {
    return engineSocketOf(await this.#opened());
  }

  /** A local socket that leads to `host:port` as the machine sees it. @throws UnreachableError */
  async forward(target: string): Promise<string> {
    return this.#forward(await this.#opened(), target);
  }

  /** Runs a script of the POSIX shell on the machine, whatever the user's login shell is. @throws UnreachableError */
  async shell(script: string, deadline: number, onLine?: (line: string) => void): Promise<Outcome> {
    const args = [...clientOptions(await this.#opened()), '-T', '--', 'machine', 'sh'];
    const running = $({ timeout: deadline, input: Buffer.from(script) })`ssh ${args}`;
    running.stdin.on('error', () => undefined);
    if (onLine !== undefined) createInterface({ input: running.stdout }).on('line', onLine);
    return outcomeOf(await running, 'ssh', deadline);
  }

  /** The next call opens it again. */
  close(): void {
    this.#master?.release();
    this.#master = undefined;
  }

  /** The next call logs in again, which gives the SSH user the groups that it has joined since. */
  logOut(): void {
    unpublishMaster(this.machine);
    this.close();
  }

  async #opened(): Promise<Master> {
    if (this.#master !== undefined) return this.#master;
    const failure = this.#failure;
    const age = performance.now() - (failure?.at ?? -Infinity);
    if (failure !== undefined && age < remembered) {
      if (age >= retryPause) this.#begin().catch(() => undefined);
      throw failure.error;
    }
    // nothing of an attempt keeps the process alive, so a caller that waits has to
    const waiting = setInterval(() => undefined, remembered);
    try {
      return await this.#begin();
    } finally {
      clearInterval(waiting);
    }
  }

  async #begin(): Promise<Master> {
    return (this.#opening ??= this.#connect()
      .then(
        (master) => {
          this.#failure = undefined;
          void master.ended.then(() => {
            if (this.#master === master) this.#master = undefined;
          });
          return (this.#master = master);
        },
        (cause: unknown) => {
          const error = new UnreachableError(sshProblem(this.machine, messageOf(cause)));
          this.#failure = { error, at: performance.now() };
          throw error;
        },
      )
      .finally(() => (this.#opening = undefined)));
  }

  async #connect(): Promise<Master> {
    const master = { ...(await holdMaster(this.machine)), forwards: new Map<string, Promise<string>>() };
    try {
      await requestForward(master, engineSocketOf(master), dockerSocket);
    } catch (error) {
      master.release();
      throw error;
    }
    return master;
  }

  async #forward(master: Master, target: string): Promise<string> {
    const known = master.forwards.get(target);
    if (known !== undefined) return known;
    // every process asks for the same socket, and ssh confirms one that it has
    const path = join(master.directory, createHash('sha256').update(target).digest('hex').slice(0, 12));
    const requested = requestForward(master, path, target).then(
      () => path,
      (error: unknown) => {
        master.forwards.delete(target);
        throw new UnreachableError(`${machineName(this.machine)} does not forward ${target}: ${messageOf(error)}`);
      },
    );
    master.forwards.set(target, requested);
    return requested;
  }
}

const tunnels = new Map<string, Tunnel>();

/** This process's tunnel to `machine`. Nothing is started before it is used. */
export function tunnelTo({ id, ssh }: Machine): Tunnel {
  const key = `${id} ${ssh}`;
  const tunnel = tunnels.get(key) ?? new Tunnel({ id, ssh });
  tunnels.set(key, tunnel);
  return tunnel;
}

function engineSocketOf({ directory }: Master): string {
  return join(directory, 'docker');
}

/** For an ssh that only talks to the master. Without the master it would make a connection of its own. */
function clientOptions({ directory }: Master): string[] {
  return ['-F', '/dev/null', '-S', controlSocketOf(directory), '-o', 'ProxyCommand=false'];
}

/** The master only begins to listen: whether the target accepts shows at each connection. */
async function requestForward(master: Master, path: string, target: string): Promise<void> {
  const args = [...clientOptions(master), '-O', 'forward', '-L', `${path}:${target}`, '--', 'machine'];
  const child = spawn('ssh', args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true });
  const errors = collectErrors(child);
  const ended = new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
  try {
    if ((await within(forwardDeadline, 'ssh', ended)) !== 0) throw new Error(errors());
  } finally {
    child.kill();
  }
}
