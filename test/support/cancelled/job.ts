/** One job of a CI runner, which can be cancelled. No process of it outlives it. It needs Linux. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { ancestors, describeProcess } from '../../../scripts/lib/processes.mjs';
import type { Command } from '../../hosts/rig/namespaces.js';
import { run, type Ended, type RunOptions } from '../shell.js';
import { hasCome, type Cancel } from './moments.js';

export interface Job extends Ended {
  /** When the signal was sent, by performance.now(); undefined if its moment never came. */
  readonly cancelled: number | undefined;
}

const deadline = 10 * 60_000;
/** As a runner does it: a process that has left the tree still has this variable. */
const tracking = 'JOB_TRACKING_ID';

export async function runJob(
  [program, ...args]: Command,
  options: Required<Pick<RunOptions, 'cwd' | 'env'>>,
  cancel?: Cancel,
): Promise<Job> {
  const temporary = mkdtempSync(join(tmpdir(), 'job-'));
  const id = basename(temporary);
  let [pid, output] = [0, ''];
  let cancelled: number | undefined;
  let watch: NodeJS.Timeout | undefined;
  const printed = (text: string) => {
    if (cancel === undefined || cancelled !== undefined) return;
    output += text;
    if (!/Creat|Destr/.test(output.slice(-text.length - 20)) || !hasCome(cancel.moment, output)) return;
    cancelled = performance.now();
    if (cancel.signal === 'SIGKILL') killAll(id);
    else {
      send(pid, 'SIGTERM');
      // an orphan would keep the output open, and finish the work
      watch = setInterval(() => {
        if (describeProcess(pid) === undefined) killAll(id);
      }, 100);
    }
  };
  try {
    const env = { ...options.env, TMPDIR: temporary, [tracking]: id };
    const ended = await run(program, args, { ...options, env, deadline, printed, started: (own) => (pid = own) });
    return { ...ended, cancelled };
  } finally {
    clearInterval(watch);
    killAll(id);
    rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** All are stopped first, so that none reacts to the end of another, or starts one more. */
function killAll(id: string): void {
  const stopped = new Set<number>();
  for (let before = -1; stopped.size > before;) {
    before = stopped.size;
    const others = readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 1 && !stopped.has(pid));
    // a child may have been given other variables
    const isBelow = (pid: number) => ancestors(describeProcess, pid).some(({ parent }) => stopped.has(parent));
    for (const belongs of [(pid: number) => isTracked(pid, id), (pid: number) => stopped.size > 0 && isBelow(pid)])
      for (const pid of others) {
        if (stopped.has(pid) || !belongs(pid)) continue;
        send(pid, 'SIGSTOP');
        stopped.add(pid);
      }
  }
  for (const pid of stopped) send(pid, 'SIGKILL');
}

function isTracked(pid: number, id: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0').includes(`${tracking}=${id}`);
  } catch {
    return false; // it has ended, or is another user's
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // it has ended meanwhile
  }
}
