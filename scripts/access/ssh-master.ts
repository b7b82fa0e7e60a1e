/**
 * The one SSH connection to a machine that all processes of a project share: a command, its hooks and the lock's keeper.
 * The first logs in, and publishes its control socket by a link. ssh ends by itself when the last has let go.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, mkdtempSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Machine } from '../../cluster/hosts.js';
import { collectErrors } from '../lib/child-errors.js';
import { codeOf, messageOf, orUndefined } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { isCrowded, loginSetupFor, type LoginSetup } from './ssh-command.js';

/** This process's hold on a connection. It never keeps the process alive, and ends with it. */
export interface Master {
  /** Private, and removed with the connection. */
  readonly directory: string;
  readonly ended: Promise<unknown>;
  release(): void;
}

/** sshd drops some of many simultaneous logins (MaxStartups), and a bastion has those of everybody. */
const crowdedAttempts = 4;
/** Milliseconds. */
const [pollInterval, helloDeadline] = [50, 5_000];

/** The machine's `cat` returns this line, which shows that the login is complete. */
const greeting = 'pgraft-cluster tunnel';
/** The shell outlives this process, also a killed one, to remove the directory. */
const cleaningUp = `trap : TERM; directory=$1 link=$2; shift 2; ssh "$@"
  [ "$(readlink "$link")" != "$directory" ] || rm -f "$link"; rm -rf "$directory"`;

/** @throws Error with what ssh has printed */
export async function holdMaster(machine: Pick<Machine, 'id' | 'ssh'>): Promise<Master> {
  const setup = loginSetupFor(machine);
  const link = linkOf(machine, setup);
  for (let attempt = 1; ; attempt += 1) {
    const shared = await joinAt(link, setup);
    if (shared !== undefined) return shared;
    const directory = mkdtempSync(join(socketsParent(), 'pgraft-'));
    // if that fails again, the name is somebody else's, and the connection is not shared
    if (!publish(directory, link) && attempt === 1) {
      rmSync(directory, { recursive: true });
      continue;
    }
    try {
      return await logIn(directory, link, setup);
    } catch (error) {
      if (attempt >= crowdedAttempts || !isCrowded(messageOf(error))) throw error;
      await sleep(attempt * (100 + Math.random() * 300), undefined, { ref: false });
    }
  }
}

/** The next holdMaster() of any process logs in again. Those that hold the present connection keep it. */
export function unpublishMaster(machine: Pick<Machine, 'id' | 'ssh'>): void {
  const link = linkOf(machine, loginSetupFor(machine));
  if (targetOf(link) !== undefined) rmSync(link, { force: true });
}

function linkOf({ ssh }: Pick<Machine, 'ssh'>, { configuration }: LoginSetup): string {
  // another project or configuration may lead the same target to another machine
  const key = JSON.stringify([process.getuid?.(), projectDirectory, ssh, configuration]);
  return join(socketsParent(), `pgraft.${createHash('sha256').update(key).digest('hex').slice(0, 16)}`);
}

export function controlSocketOf(directory: string): string {
  return join(directory, 'ssh');
}

/** A socket's path has at most 103 bytes on macOS, and ssh gives ":" and "%" in it a meaning. */
function socketsParent(): string {
  return /^[\w./-]{1,60}$/.test(tmpdir()) ? tmpdir() : '/tmp';
}

function publish(directory: string, link: string): boolean {
  try {
    symlinkSync(directory, link);
    return true;
  } catch {
    return false;
  }
}

/** Undefined unless it is this user's: everybody may write to the temporary directory, and secrets pass the connection. */
function ownStatus(path: string) {
  const status = lstatSync(path, { throwIfNoEntry: false });
  return status?.uid === process.getuid?.() ? status : undefined;
}

function targetOf(link: string): string | undefined {
  return orUndefined(() => ownStatus(link) && readlinkSync(link));
}

/** Waits for a login that is under way. Removes the link of a connection that has ended. */
async function joinAt(link: string, { deadline }: LoginSetup): Promise<Master | undefined> {
  const directory = targetOf(link);
  if (directory === undefined) return undefined;
  for (let status = ownStatus(directory); status?.isDirectory() === true; status = ownStatus(directory)) {
    const joined = await attach(directory).catch(codeOf);
    if (typeof joined !== 'string') return joined;
    if (joined !== 'ENOENT' || Math.abs(Date.now() - status.mtimeMs) > deadline) break;
    await sleep(pollInterval, undefined, { ref: false });
  }
  if (targetOf(link) === directory) rmSync(link, { force: true });
  return undefined;
}

/** ssh stays for as long as its control socket has a client, and greets each. A session would count towards MaxSessions. */
async function attach(directory: string): Promise<Master> {
  const socket = connect(controlSocketOf(directory)).unref();
  const ended = new Promise((resolve) => socket.once('close', resolve));
  await new Promise((resolve, reject) => {
    socket.on('error', reject).once('close', reject).once('data', resolve);
    socket.setTimeout(helloDeadline, () => socket.destroy());
  });
  socket.setTimeout(0);
  return { directory, ended, release: () => socket.destroy() };
}

async function logIn(directory: string, link: string, setup: LoginSetup): Promise<Master> {
  const own = ['-o', 'ControlMaster=yes', '-o', 'ControlPersist=no', '-S', controlSocketOf(directory)];
  // cat ends when this process closes the pipe. Detached: after Ctrl-C a command still needs the machine to finish its step
  const child = spawn('sh', ['-c', cleaningUp, 'sh', directory, link, ...own, ...setup.arguments, 'cat'], {
    detached: true,
  });
  child.unref();
  for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).on('error', () => undefined).unref();
  const ended = new Promise((resolve) => child.once('exit', resolve));
  try {
    await loggedIn(child, setup);
  } catch (error) {
    terminate(child);
    throw error;
  }
  return { directory, ended, release: () => child.stdin.end() };
}

async function loggedIn(child: ChildProcessWithoutNullStreams, { deadline }: LoginSetup): Promise<void> {
  const errors = collectErrors(child);
  let output = '';
  return new Promise((resolve, reject) => {
    const late = () => {
      reject(new Error(`the login took longer than ${deadline / 1000} s`));
    };
    const timer = setTimeout(late, deadline).unref();
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      if (!output.includes(greeting)) return;
      clearTimeout(timer);
      resolve();
    });
    child.once('error', reject).once('close', () => {
      clearTimeout(timer);
      reject(new Error(errors() || output.trim() || 'the session ended at once'));
    });
    child.stdin.write(`${greeting}\n`);
  });
}

function terminate(child: ChildProcessWithoutNullStreams): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, 'SIGTERM');
  } catch {
    // it has just ended by itself
  }
}
