/** Adds to the two files that a project may have before `init`, and keeps all that they have. */
import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { decodeText, notUtf8 } from '../../base/text-file.mjs';
import { messageOf, UserError } from '../lib/errors.js';
import { programDirectory } from '../lib/paths.js';
import { keyFile } from './age-key.js';
import { textOfFile, type Change } from './changes.js';

/** The states are there for the secrets of the user's other resources. */
const ignored = ['node_modules/', 'cdktf.out/', '.pgraft/', '.env', '*.tfstate', '*.tfstate.*', keyFile];

const versions = z.record(z.string(), z.string()).optional();
const manifest = z.object({
  dependencies: versions,
  devDependencies: versions,
  optionalDependencies: versions,
  peerDependencies: versions,
});

export interface PackageFile {
  readonly text: string;
  readonly content: Readonly<Record<string, unknown>>;
  /** The packages of all its lists. */
  readonly versions: Readonly<Record<string, string>>;
}

export function gitignoreChange(directory: string): Change {
  const path = '.gitignore';
  const found = lstatSync(join(directory, path), { throwIfNoEntry: false });
  if (found === undefined) return { path, action: 'create', text: `${ignored.join('\n')}\n` };
  if (!found.isFile())
    return { path, action: 'refuse', cause: 'is a link or a folder, which Git does not read; make it a file' };
  const { text, plain } = readExactly(directory, path);
  const lines = plain.split(/ *\n/);
  // a line with "!" may undo any line before it
  const inForce = lines.slice(lines.findLastIndex((line) => line.startsWith('!')) + 1);
  const added = ignored.filter((line) => !inForce.includes(line));
  if (added.length === 0) return { path, action: 'keep' };
  const ending = [...(lines.at(-1) === '' ? [] : ['']), ...added, ''].join(lineEndOf(text));
  return { path, action: 'extend', text: text + ending, added };
}

/** @throws UserError if the directory has none that npm can read */
export function readPackageFile(directory: string): PackageFile {
  if (textOfFile(join(directory, 'package.json')) === undefined)
    throw new UserError(
      'this directory has no package.json; run init in the directory in which you have installed pgraft-cluster',
    );
  const { text, plain } = readExactly(directory, 'package.json');
  let content: unknown;
  try {
    content = JSON.parse(plain);
  } catch (error) {
    throw new UserError(`package.json is not JSON (${messageOf(error)}); correct it`);
  }
  const { data, error } = manifest.safeParse(content);
  if (data === undefined) throw new UserError(`package.json: ${messageOf(z.prettifyError(error))}; correct it`);
  const all = Object.fromEntries(Object.values(data).flatMap((list) => Object.entries(list)));
  return { text, content: content as PackageFile['content'], versions: all };
}

/** Lists the packages that the app uses. npm has installed them with ours, but pnpm hides a package that is not listed. */
export function packageChange({ text, content, versions: listed }: PackageFile, needed: readonly string[]): Change {
  const path = 'package.json';
  const added = needed.filter((name) => !(name in listed));
  if (added.length === 0) return { path, action: 'keep' };
  const own = manifest.parse(JSON.parse(readFileSync(join(programDirectory, path), 'utf8')));
  const ours = { ...own.dependencies, ...own.peerDependencies };
  const dependencies = {
    ...(content['dependencies'] as object | undefined),
    ...Object.fromEntries(added.map((name) => [name, ours[name]])),
  };
  const indentation = /^[ \t]+(?=")/m.exec(text)?.[0] ?? '';
  const json = JSON.stringify({ ...content, dependencies }, undefined, indentation).replaceAll('\n', lineEndOf(text));
  // what is around the object includes the byte order mark
  const [before, after] = [text.slice(0, text.indexOf('{')), text.slice(text.lastIndexOf('}') + 1)];
  return { path, action: 'extend', text: before + json + after, added };
}

/** `text` keeps the file's byte order mark and line ends, and `plain` has neither. */
function readExactly(directory: string, path: string): { text: string; plain: string } {
  const bytes = readFileSync(join(directory, path));
  return { plain: decodeText(bytes, notUtf8(path)), text: bytes.toString() };
}

function lineEndOf(text: string): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}
