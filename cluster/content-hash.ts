/** The hash that names an image: over everything `docker build` would send, and nothing else. */
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { SettingsError } from './settings/checks.js';
import dockerignoreModule, { type Ignore } from '@balena/dockerignore';

// the module is the function itself; its types claim a `default` property
const dockerignore = dockerignoreModule as unknown as (options: { ignorecase: boolean }) => Ignore;

/** Hex digits of the hash in an image's tag. */
const tagDigits = 12;

/**
 * Hash the build context in `directory`: the paths, kinds and contents of all files that .dockerignore does not exclude.
 * Times, owners, modes, line ends and the locale have no effect, so a commit has the same hash on every computer. A
 * Windows drive shows every file as executable, and may have CRLF. The Dockerfiles therefore set modes and line ends.
 *
 * @returns 12 hex digits
 * @throws SettingsError when the directory has no Dockerfile
 */
export function contentHash(directory: string): string {
  const files = contextFiles(directory);
  if (!files.includes('Dockerfile')) {
    throw new SettingsError([`${directory} has no Dockerfile, so no image can be built from it; restore it from git`]);
  }
  const hash = createHash('sha256');
  for (const file of files) {
    const { kind, content } = readEntry(join(directory, file));
    // lengths first, so that no two different contexts give the same sequence of bytes
    hash.update(`${kind} ${Buffer.byteLength(file)} ${content.length}\n${file}\n`);
    hash.update(content);
  }
  return hash.digest('hex').slice(0, tagDigits);
}

/** Paths relative to `directory`, with `/`, sorted bytewise; directories do not count. */
export function contextFiles(directory: string): string[] {
  const ignore = dockerignore({ ignorecase: false }).add(readIgnoreFile(directory));
  return (readdirSync(directory, { recursive: true }) as string[])
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => !ignore.ignores(path) && !lstatSync(join(directory, path)).isDirectory())
    .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function readIgnoreFile(directory: string): string {
  try {
    return readFileSync(join(directory, '.dockerignore'), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

function readEntry(path: string): { kind: string; content: Buffer } {
  if (lstatSync(path).isSymbolicLink()) return { kind: 'link', content: Buffer.from(readlinkSync(path)) };
  // latin1 keeps every other byte as it is
  return { kind: 'file', content: Buffer.from(readFileSync(path, 'latin1').replaceAll('\r\n', '\n'), 'latin1') };
}
