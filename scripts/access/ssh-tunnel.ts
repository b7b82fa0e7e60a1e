/**
 * One SSH connection to a machine, which forwards its Docker socket and its ports to Unix sockets in a private directory.
 * It uses the user's own configuration and host keys. It never keeps this process alive, and ends with it.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { machineName, type Machine } from '../../cluster/hosts.js';
import { within } from '../lib/clock.js';
import { messageOf } from '../lib/errors.js';
import { $, outcomeOf, type Outcome } from '../lib/shell.js';
import { UnreachableError } from './docker-errors.js';
import { destinationOf, isCrowded, loginOptions, sshProblem } from './ssh-command.js';

/** Where the engine listens on the machine. */
export const dockerSocket = '/var/run/docker.sock';

/** Milliseconds. ssh itself gives up a connection after 5 s, but not a login or a proxy that hangs. */
const deadlines = { login: 20_000, forward: 10_000 };
/** For this many milliseconds after a failure callers get it at once, so that a dead machine slows no polling. */
const remembered = 10_000;
const retryPause = 1_000;
/** sshd drops some of many simultaneous logins (MaxStartups), and Terraform starts many hooks at once. */
const crowdedAttempts = 4;

/** The machine's `cat` returns this line, which shows that the login is complete. */
const greeting = 'pgraft-cluster tunnel';
/** The shell outlives this process, also a killed one, to remove the directory. */
const cleaningUp = 'trap : TERM; directory=$1; shift; ssh "$@"; rm -rf "$directory"';

interface Master {
  readonly directory: string;
  readonly child: ChildProcessWithoutNullStreams;
  /** The local socket of each forwarded target. */
  readonly forwards: Map<string, Promise<string>>;
  /** Counts the local sockets, which need short names. */
  sockets: number;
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
  async shell(script: string, deadline: number): Promise<Outcome> {
    const args = [...clientOptions(await this.#opened()), '-T', '--', 'machine', 'sh'];
    const running = $({ timeout: deadline, input: Buffer.from(script) })`ssh ${args}`;
    running.stdin.on('error', () => undefined);
    return outcomeOf(await running, 'ssh', deadline);
  }

  /** The next call opens it again. */
  close(): void {
    if (this.#master !== undefined) terminate(this.#master);
    this.#master = undefined;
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
    const waiting = setInterval(() => undefined, deadlines.login);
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
    for (let attempt = 1; ; attempt += 1) {
      const master = this.#start();
      try {
        await loggedIn(master);
        await requestForward(master, engineSocketOf(master), dockerSocket);
        return master;
      } catch (error) {
        terminate(master);
        if (attempt === crowdedAttempts || !isCrowded(messageOf(error))) throw error;
        await sleep(attempt * (100 + Math.random() * 300), undefined, { ref: false });
      }
    }
  }

  #start(): Master {
    const directory = mkdtempSync(join(socketsParent(), 'pgraft-'));
    const args = [
      ...loginOptions,
      ...['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', '-S', controlSocketOf(directory)],
      ...destinationOf(this.machine),
      // it ends, and ssh with it, when this process closes the pipe
      'cat',
    ];
    // detached: after Ctrl-C a command still needs the machine to finish its step
    const child = spawn('sh', ['-c', cleaningUp, 'sh', directory, ...args], { detached: true });
    child.unref();
    for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).on('error', () => undefined).unref();
    const master = { directory, child, forwards: new Map<string, Promise<string>>(), sockets: 0 };
    child.once('exit', () => {
      if (this.#master === master) this.#master = undefined;
    });
    return master;
  }

  async #forward(master: Master, target: string): Promise<string> {
    const known = master.forwards.get(target);
    if (known !== undefined) return known;
    const path = join(master.directory, `p${(master.sockets += 1)}`);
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

/** A socket's path has at most 103 bytes on macOS, and ssh gives ":" and "%" in it a meaning. */
function socketsParent(): string {
  return /^[\w./-]{1,60}$/.test(tmpdir()) ? tmpdir() : '/tmp';
}

function engineSocketOf({ directory }: Master): string {
  return join(directory, 'docker');
}

function controlSocketOf(directory: string): string {
  return join(directory, 'ssh');
}

/** For an ssh that only talks to the master. Without the master it would make a connection of its own. */
function clientOptions({ directory }: Master): string[] {
  return ['-F', '/dev/null', '-S', controlSocketOf(directory), '-o', 'ProxyCommand=false'];
}

/** @throws Error with what ssh has printed */
async function loggedIn({ child }: Master): Promise<void> {
  let [output, errors] = ['', ''];
  return new Promise((resolve, reject) => {
    const late = () => {
      reject(new Error(`the login took longer than ${deadlines.login / 1000} s`));
    };
    const timer = setTimeout(late, deadlines.login).unref();
    // it reports each refused forward for as long as it runs
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors = (errors + text).slice(-4096)));
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (!output.includes(greeting)) return;
      clearTimeout(timer);
      resolve();
    });
    child.once('error', reject).once('close', () => {
      clearTimeout(timer);
      reject(new Error(errors.trim() || output.trim() || 'the session ended at once'));
    });
    child.stdin.write(`${greeting}\n`);
  });
}

/** The master only begins to listen: whether the target accepts shows at each connection. */
async function requestForward(master: Master, path: string, target: string): Promise<void> {
  const args = [...clientOptions(master), '-O', 'forward', '-L', `${path}:${target}`, '--', 'machine'];
  const child = spawn('ssh', args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true });
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  const ended = new Promise((resolve, reject) => child.once('error', reject).once('close', resolve));
  try {
    if ((await within(deadlines.forward, 'ssh', ended)) !== 0) throw new Error(errors);
  } finally {
    child.kill();
  }
}

function terminate({ child }: Master): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, 'SIGTERM');
  } catch {
    // it has just ended by itself
  }
}
