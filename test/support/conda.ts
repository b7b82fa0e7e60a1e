/** Programs from conda-forge, installed once for all runs. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { mustRun } from './shell.js';

/** @param spec such as `postgresql=15` @returns the directory that has its `bin` */
export async function condaEnvironment(spec: string): Promise<string> {
  const cache = join(homedir(), '.cache', 'pgraft-tests');
  const prefix = join(cache, spec.replace('=', '-'));
  const complete = join(prefix, 'complete');
  const install = async () => {
    if (existsSync(complete)) return;
    rmSync(prefix, { recursive: true, force: true });
    const channel = ['--override-channels', '--channel', 'conda-forge'];
    await mustRun('micromamba', ['create', '--yes', '--prefix', prefix, ...channel, spec]);
    writeFileSync(complete, '');
  };
  mkdirSync(cache, { recursive: true });
  await withLock(`${prefix}.lock`, install, () => undefined);
  return prefix;
}
