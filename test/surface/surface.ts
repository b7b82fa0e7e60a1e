/** The public surface of a source tree, and the files that record it. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { serverSurface } from './server-surface.js';
import { typescriptSurface } from './typescript-surface.js';

export const repository = join(import.meta.dirname, '..', '..');
export const surfaceFile = join(import.meta.dirname, 'current.txt');
export const releasedDirectory = join(import.meta.dirname, 'released');

/** @param root of this checkout or of a release, with node_modules */
export function surfaceOf(root: string): string[] {
  const { bin, scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Record<
    'bin' | 'scripts',
    object
  >;
  const lines = [
    ...Object.keys(bin).map((name) => `bin ${name}`),
    ...Object.keys(scripts).map((name) => `script ${name}`),
    ...typescriptSurface(root),
    ...serverSurface(root),
  ];
  return [...new Set(lines)].sort(new Intl.Collator('en', { numeric: true }).compare);
}

export function readSurface(file: string): string[] {
  return readFileSync(file, 'utf8').trimEnd().split('\n');
}

export function releases(): { name: string; surface: string[] }[] {
  return readdirSync(releasedDirectory).map((file) => ({
    name: basename(file, '.txt'),
    surface: readSurface(join(releasedDirectory, file)),
  }));
}
