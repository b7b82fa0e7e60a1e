/** Where the benchmarks put their pictures. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Tools } from './kit.js';

/** @param name the name that the picture has in docs/ @returns its path */
export function writePicture({ pictures = '.pgraft' }: Tools, name: string, svg: string): string {
  const path = join(pictures, name);
  mkdirSync(pictures, { recursive: true });
  writeFileSync(path, svg);
  return path;
}
