/** Compiles pgraft-data once per version of its sources, so that the entry point can be tested without a container. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const source = fileURLToPath(new URL('../../../images/server/pgraft', import.meta.url));
const cache = fileURLToPath(new URL('../../../node_modules/.cache/pgraft-data', import.meta.url));

/** layout.c needs PostgreSQL's headers, and is part of no program. */
const files = [
  ...[
    'history_file',
    'cluster_spec',
    'codec',
    'events',
    'position',
    'preference',
    'promotions',
    'rejoin_file',
    'text_writer',
  ].map((name) => `core/${name}.c`),
  'net/files.c',
  ...readdirSync(join(source, 'tools'))
    .filter((name) => name.endsWith('.c') && name !== 'layout.c')
    .map((name) => `tools/${name}`),
];

const flags = ['-std=gnu11', '-O1', '-Wall', '-Wextra', '-Werror', '-I.', '-DPG_MAJOR=17'];

function hashOfSources(): string {
  const hash = createHash('sha256').update(flags.join(' '));
  for (const room of ['core', 'tools']) {
    for (const name of readdirSync(join(source, room)).sort()) hash.update(readFileSync(join(source, room, name)));
  }
  return hash
    .update(readFileSync(join(source, 'net/files.c')))
    .digest('hex')
    .slice(0, 12);
}

function compile(): string {
  const program = join(cache, hashOfSources());
  if (existsSync(program)) return program;
  mkdirSync(cache, { recursive: true });
  const aside = `${program}.${process.pid}`;
  const { error, status, stderr } = spawnSync('gcc', [...flags, ...files, '-o', aside], {
    cwd: source,
    encoding: 'utf8',
    timeout: 600_000,
  });
  if (error !== undefined) throw new Error(`cannot compile pgraft-data: ${error.message}; is the package gcc there?`);
  if (status !== 0) throw new Error(`gcc fails on pgraft-data:\n${stderr}`);
  renameSync(aside, program);
  return program;
}

/** Its path. */
export const dataProgram = compile();
