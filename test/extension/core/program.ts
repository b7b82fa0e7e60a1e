import { basename, join } from 'node:path';
import { inject } from 'vitest';
import { registerTests } from '../sentences.js';
import { compile, run } from './compiler.js';

const runDeadline = 60_000;

/** Link a test program with the core and run it. Each of its sentences is one test. */
export async function testProgram(file: string): Promise<void> {
  const { directory, objects } = inject('core');
  const program = join(directory, basename(file, '.c'));
  await compile([file, ...objects, '-o', program], basename(file));
  registerTests(basename(program), await run(program, [], runDeadline));
}
