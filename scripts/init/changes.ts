/** What `init` does to a file. All changes are planned before the first is made, so a refusal leaves nothing behind. */
import { closeSync, lstatSync, openSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDirectory, replaceFile, syncPath } from '../../base/durable.mjs';
import { readTextFile } from '../../base/text-file.mjs';
import { codeOf } from '../lib/errors.js';

export type Change = { readonly path: string } & (
  | { readonly action: 'create'; readonly text: string; readonly isSecret?: boolean }
  /** `text` is the whole file, with all that it had before. */
  | { readonly action: 'extend'; readonly text: string; readonly added: readonly string[] }
  | { readonly action: 'keep' }
  | { readonly action: 'refuse'; readonly cause: string }
);

/**
 * Plans a file that must not be overwritten.
 *
 * @param path relative to `directory`
 * @param serves whether the text of an existing file does the same job
 */
export function newFile(
  directory: string,
  path: string,
  text: string,
  serves = (found: string) => found === text,
): Change {
  const place = join(directory, path);
  try {
    lstatSync(place);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return { path, action: 'create', text };
    if (codeOf(error) !== 'ENOTDIR') throw error;
    return {
      path,
      action: 'refuse',
      cause: 'cannot be written, because a file has the name of its folder; move that away',
    };
  }
  const found = textOfFile(place);
  if (found !== undefined && serves(found)) return { path, action: 'keep' };
  return { path, action: 'refuse', cause: 'exists with other content; move it away, or run init in another directory' };
}

/** Undefined for anything but a file, or a link to one. */
export function textOfFile(place: string): string | undefined {
  return statSync(place, { throwIfNoEntry: false })?.isFile() === true ? readTextFile(place) : undefined;
}

export function makeChange(directory: string, change: Change): void {
  const place = join(directory, change.path);
  if (change.action === 'create') create(place, change.text, change.isSecret === true ? 0o600 : 0o666);
  if (change.action === 'extend') replaceFile(realpathSync(place), change.text, statSync(place).mode & 0o777);
}

/** It fails if the file has appeared since the plan. */
function create(place: string, text: string, mode: number): void {
  makeDirectory(dirname(place));
  const descriptor = openSync(place, 'wx', mode);
  try {
    writeFileSync(descriptor, text);
  } catch (error) {
    // the next run would refuse half a file
    rmSync(place);
    // fileProblem() explains only an error that has a path
    throw Object.assign(error as Error, { path: place });
  } finally {
    closeSync(descriptor);
  }
  for (const written of [place, dirname(place)]) syncPath(written);
}
