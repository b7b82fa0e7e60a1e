/** Debian's docker-registry. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { mustRun } from './shell.js';

/** The package is only unpacked. Installed, it would start a registry on all addresses of this machine. */
export async function ensureRegistryProgram(): Promise<string> {
  const cache = join(homedir(), '.cache', 'pgraft-tests');
  const program = join(cache, 'docker-registry');
  mkdirSync(cache, { recursive: true });
  const unpack = async () => {
    if (existsSync(program)) return;
    const cwd = mkdtempSync(`${program}-`);
    await mustRun('sh', ['-ec', 'apt-get update -q; apt-get download docker-registry; dpkg-deb --extract ./*.deb .'], {
      cwd,
    });
    renameSync(join(cwd, 'usr', 'bin', 'docker-registry'), program);
    rmSync(cwd, { recursive: true });
  };
  await withLock(`${program}.lock`, unpack, () => undefined);
  return program;
}
