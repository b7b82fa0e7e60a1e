/** What a test samples or draws at random follows from one number, which the run prints. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { contentHash } from '../../cluster/content-hash.js';

const limit = 2 ** 31;

/** @throws Error when `text` is no seed */
export function parseSeed(text: string): number {
  if (!/^\d{1,10}$/.test(text) || Number(text) >= limit) {
    throw new Error(`PGRAFT_TEST_SEED is ${JSON.stringify(text)}; make it a whole number from 0 to ${limit - 1}`);
  }
  return Number(text);
}

/** Each commit samples something else, and a second run of it the same. A source archive has only its files to go by. */
export function seedOfSources(root: string): number {
  const git = spawnSync('git', ['--git-dir', join(root, '.git'), 'rev-parse', 'HEAD^{tree}'], { encoding: 'utf8' });
  const hash = git.status === 0 ? git.stdout : contentHash(join(root, 'images', 'server'));
  return Number.parseInt(hash.slice(0, 8), 16) % limit;
}

const chosen = process.env['PGRAFT_TEST_SEED'];

export const seed = chosen ? parseSeed(chosen) : seedOfSources(join(import.meta.dirname, '..', '..'));
