/** A fault of the machine: it has no processor time to spare. It ends by itself even if nobody heals it. */
import { spawn, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import type { Fault } from '../fault.js';

/** Busy loops for `milliseconds`, which end with this process, too. @param loops @default two a core */
export function saturate(milliseconds: number, loops = 2 * availableParallelism()): Fault {
  const running: ChildProcess[] = [];
  const program = `
    const end = performance.now() + ${milliseconds};
    while (performance.now() < end && process.ppid === ${process.pid});`;
  return {
    what: `saturate all cores with ${loops} busy loops`,
    inject: async () => {
      for (let loop = 0; loop < loops; loop += 1) {
        running.push(spawn(process.execPath, ['--eval', program], { stdio: 'ignore' }));
      }
      return Promise.resolve();
    },
    heal: async () => {
      for (const loop of running) loop.kill('SIGKILL');
      return Promise.resolve();
    },
  };
}
