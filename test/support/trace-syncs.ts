import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { relative } from 'node:path';
import { vi } from 'vitest';

/** The syncs and renames of `work` in their order, with paths from `root`, and PID for this process's id. */
export function traceSyncs(root: string, work: () => void): string[] {
  const calls: string[] = [];
  const shown = (path: fs.PathLike) => relative(root, String(path)).replace(String(process.pid), 'PID') || '.';
  const { fsyncSync, renameSync } = fs;
  const spies = [
    vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
      calls.push(`sync ${shown(fs.readlinkSync(`/proc/self/fd/${descriptor}`))}`);
      fsyncSync(descriptor);
    }),
    vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      calls.push(`rename to ${shown(to)}`);
      renameSync(from, to);
    }),
  ];
  syncBuiltinESMExports();
  try {
    work();
    return calls;
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
}
