/** Vitest's global setup of the core's tests: compiles images/server/pgraft/core once, for all test programs. */
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { compile, source } from './compiler.js';

declare module 'vitest' {
  interface ProvidedContext {
    core: { readonly directory: string; readonly objects: readonly string[] };
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const directory = await mkdtemp(join(tmpdir(), 'pgraft-core-'));
  const remove = async () => rm(directory, { recursive: true, force: true });
  const names = (await readdir(join(source, 'core'))).filter((name) => name.endsWith('.c'));
  const objectOf = (name: string) => join(directory, `${basename(name, '.c')}.o`);
  const waiting = [...names];
  const worker = async () => {
    for (let name = waiting.shift(); name !== undefined; name = waiting.shift())
      await compile(['-c', join(source, 'core', name), '-o', objectOf(name)], name);
  };
  try {
    await Promise.all(Array.from({ length: availableParallelism() }, worker));
  } catch (error) {
    waiting.length = 0;
    await remove();
    throw error;
  }
  project.provide('core', { directory, objects: names.map(objectOf) });
  return remove;
}
