/**
 * Keeps dist/ of a checkout up to date with the sources (decision 0022). An installed package brings it along.
 *
 * Every command and hook asks first, so the compilers are loaded only when there is something to build.
 */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { programDirectory } from '../base/directories.mjs';
import { makeDirectory, replaceFile, syncPath } from '../base/durable.mjs';
import { withLock } from '../base/lock.mjs';

/**
 * A folder of dist/: the commands and hooks, main.ts, or the library. They are built apart, so that a mistake in a
 * user's main.ts stops no command, and no command waits for the library's types.
 *
 * @typedef {'cli' | 'app' | 'lib'} Target
 *
 * @typedef {object} Build
 * @property {Map<string, string>} files their texts by absolute path, each after the files that it imports
 * @property {string[]} sources relative to the program's directory
 */

/** A change of these changes every build. npm writes the last one at the end of each install. */
const tools = ['package.json', 'setup/bundle.mjs', 'setup/declarations.mjs', 'node_modules/.package-lock.json'];
/** Milliseconds after a build by which no process is expected to load a part of the one before. */
const keepFormer = 3_600_000;

/** @param {Target} target */
export function directoryOf(target) {
  return join(programDirectory, 'dist', target);
}

/** Build `target` unless it is up to date. Of many callers at once, one builds. @param {Target} target */
export async function ensureBuilt(target) {
  if (isCurrent(target)) return;
  const work = async () => (isCurrent(target) ? undefined : build(target));
  await withLock(`${directoryOf(target)}.lock`, work, () => undefined);
}

/**
 * The directory of an up-to-date build. A user who cannot write to the checkout, such as one for monitoring, gets a
 * private build that ends with the process.
 *
 * @param {'cli' | 'app'} target
 */
export async function runnableBuild(target) {
  try {
    await ensureBuilt(target);
    return directoryOf(target);
  } catch (error) {
    if (!['EACCES', 'EPERM', 'EROFS'].includes(/** @type {NodeJS.ErrnoException} */ (error).code ?? '')) throw error;
  }
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'pgraft-dist-')));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  const { bundle } = await import('./bundle.mjs');
  for (const [path, text] of (await bundle(entriesOf(target), directory, 'esm')).files) writeFileSync(path, text);
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
  symlinkSync(join(programDirectory, 'node_modules'), join(directory, 'node_modules'));
  return directory;
}

/** Remove the files that only former builds have. @param {Target} target */
export function removeFormer(target) {
  const directory = directoryOf(target);
  const kept = new Set([stampOf(target), ...(readStamp(target)?.files ?? []).map((file) => join(directory, file))]);
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const path = join(directory, name);
    if (!kept.has(path) && statSync(path, { throwIfNoEntry: false })?.isFile()) rmSync(path, { force: true });
  }
}

/** @param {Target} target @returns {Record<string, string>} the sources by the names of their outputs */
function entriesOf(target) {
  if (target === 'lib') return { index: 'index.ts' };
  if (target === 'app') return { main: 'main.ts' };
  const hooks = readdirSync(join(programDirectory, 'scripts', 'hooks')).filter((name) => name.endsWith('.ts'));
  const ofHooks = hooks.sort().map((name) => [`hook-${name.slice(0, -'.ts'.length)}`, `scripts/hooks/${name}`]);
  return {
    cli: 'scripts/cli.ts',
    'keep-lock': 'scripts/operations/machines/keep-lock.ts',
    ...Object.fromEntries(ofHooks),
  };
}

/** @param {Target} target */
function isCurrent(target) {
  const stamp = readStamp(target);
  try {
    return stamp !== undefined && stamp.hash === hashOf(target, stamp.sources);
  } catch {
    return false; // a source is gone
  }
}

/** @param {Target} target */
function stampOf(target) {
  return join(directoryOf(target), 'stamp.json');
}

/** @param {Target} target @returns {{ hash: string, sources: string[], files: string[] } | undefined} */
function readStamp(target) {
  try {
    return JSON.parse(readFileSync(stampOf(target), 'utf8'));
  } catch {
    return undefined; // never built, or the build has not finished
  }
}

/** Of contents, not times, so that a copy of a checkout needs no build. @param {Target} target @param {string[]} sources */
function hashOf(target, sources) {
  const hash = createHash('sha256').update(JSON.stringify(entriesOf(target)));
  for (const file of [...tools.filter((tool) => existsSync(join(programDirectory, tool))), ...sources])
    hash.update(`\0${file}\0`).update(readFileSync(join(programDirectory, file)));
  return hash.digest('hex');
}

/**
 * The stamp goes first and comes last, and each file is synced: a command that a power cut has emptied would do nothing,
 * and exit with 0.
 *
 * @param {Target} target
 */
async function build(target) {
  const directory = directoryOf(target);
  const begun = Date.now();
  const { files, sources } = await compile(target);
  const hash = hashOf(target, sources);
  const wasEdited = sources.some((file) => statSync(join(programDirectory, file)).ctimeMs > begun);
  makeDirectory(directory);
  const last = statSync(stampOf(target), { throwIfNoEntry: false });
  if (last !== undefined && last.mtimeMs < begun - keepFormer) removeFormer(target);
  rmSync(stampOf(target), { force: true });
  syncPath(directory);
  for (const [path, text] of files) {
    makeDirectory(dirname(path));
    replaceFile(path, text);
  }
  const names = [...files.keys()].map((path) => path.slice(directory.length + 1));
  replaceFile(stampOf(target), JSON.stringify({ hash: wasEdited ? '' : hash, sources, files: names }));
}

/** @param {Target} target @returns {Promise<Build>} */
async function compile(target) {
  const directory = directoryOf(target);
  const { bundle } = await import('./bundle.mjs');
  if (target !== 'lib') return bundle(entriesOf(target), directory, 'esm');
  const { declarations } = await import('./declarations.mjs');
  // CommonJS serves `import` too, and jest can load nothing else into the app of `cdktf init`
  const code = await bundle(entriesOf(target), directory, 'cjs');
  const types = declarations('index.ts', directory);
  return {
    files: new Map([[join(directory, 'package.json'), '{ "type": "commonjs" }\n'], ...code.files, ...types.files]),
    sources: [...new Set([...code.sources, ...types.sources])],
  };
}
