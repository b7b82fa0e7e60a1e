/**
 * Loads a TypeScript entry point from a cached bundle. Compiling hundreds of files one by one would dominate the
 * startup time, so all commands are bundled together, and again only when a source changes.
 */
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isInstalled, programDirectory, projectDirectory } from '../../base/directories.mjs';
import { makeDirectory, renameDurably, replaceFile, syncPath } from '../../base/durable.mjs';
import { parseEnvText } from '../../base/env-syntax.mjs';
import { readTextFile } from '../../base/text-file.mjs';

const root = resolve(programDirectory);
const cache = isInstalled
  ? join(projectDirectory, '.pgraft', '.cache')
  : join(root, 'node_modules', '.cache', 'pgraft-cluster');
const anHour = 3_600_000;
/** Packages that almost every command loads. Unbundled, reading their files takes a third of a command's time. */
const bundledPackages = [
  '@balena/dockerignore',
  'commander',
  'log-update',
  'pg',
  'picocolors',
  'pretty-ms',
  'wrap-ansi',
  'zod',
  'zx/core',
];
/**
 * npm writes this file at the end of every install. With other package managers a changed package cannot be detected,
 * so no package is bundled.
 */
const lastInstall = statSync(join(root, isInstalled ? '..' : 'node_modules', '.package-lock.json'), {
  throwIfNoEntry: false,
});
/** The directories of main.ts, the commands and the hooks. */
const entryDirectories = ['', 'scripts', join('scripts', 'hooks')];

/**
 * @param {string} file from the project's directory, such as scripts/status.ts
 * @returns {Promise<any>} its module
 */
export async function load(file) {
  // Ignore variables meant for other projects. With them pg would load a missing package, docker would look for our
  // image in a registry, or the built image would stay inside a builder.
  for (const name of ['NODE_PG_FORCE_NATIVE', 'DOCKER_DEFAULT_PLATFORM', 'DOCKER_CONTENT_TRUST', 'BUILDX_BUILDER'])
    delete process.env[name];
  const home = homeInEnvFile();
  if (home) process.env['PGRAFT_HOME'] ??= home;
  const compiled = await compile().catch(() => undefined);
  if (compiled !== undefined) return import(pathToFileURL(join(compiled, file.replace(/\.ts$/, '.mjs'))).href);
  // The cache is unwritable, a source is outside the hashed directories, or it has an error, which tsx will report.
  const { register } = await import('tsx/esm/api');
  register();
  return import(pathToFileURL(join(root, file)).href);
}

/** Errors are ignored: the command reads the file again and reports them. */
function homeInEnvFile() {
  try {
    return parseEnvText(readTextFile(join(projectDirectory, '.env')) ?? '').values['PGRAFT_HOME'];
  } catch {
    return undefined;
  }
}

/** The directory of the bundle, rebuilt if the sources have changed. */
async function compile() {
  const parts = ['cluster', 'constructs', 'scripts'].flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => join(root, directory, name)),
  );
  const sources = [join(root, 'main.ts'), ...parts];
  const hash = createHash('sha256');
  for (const source of sources) {
    const { mtimeMs, size } = statSync(source);
    hash.update(`${source}\n${mtimeMs} ${size}\n`);
  }
  if (isInstalled) hash.update(installation());
  hash.update(String(lastInstall?.mtimeMs));
  const compiled = join(cache, hash.digest('hex').slice(0, 16));
  if (!existsSync(compiled)) await build(sources, compiled);
  return compiled;
}

/** Identifies an installation: npm gives all versions the same mtime, and moves packages when it installs others. */
function installation() {
  const file = join(root, 'package.json');
  const { dependencies } = JSON.parse(readFileSync(file, 'utf8'));
  return [statSync(file).ctimeMs, ...Object.keys(dependencies).map((name) => import.meta.resolve(name))].join('\n');
}

/**
 * Build in a temporary directory and rename it, because other processes may be building too.
 *
 * @param {string[]} sources
 * @param {string} compiled
 */
async function build(sources, compiled) {
  const esbuild = await import('esbuild');
  makeDirectory(cache);
  // keep state and secrets out of the user's repository
  if (isInstalled) replaceFile(join(dirname(cache), '.gitignore'), '*\n');
  removeOld();
  const temporary = mkdtempSync(join(cache, 'new-'));
  try {
    const { metafile } = await esbuild.build({
      absWorkingDir: root,
      metafile: true,
      entryPoints: sources.filter((source) => entryDirectories.includes(relative(root, dirname(source)))),
      outbase: root,
      outdir: temporary,
      outExtension: { '.js': '.mjs' },
      ...{ bundle: true, splitting: true, format: 'esm', platform: 'node', target: 'node20' },
      logLevel: 'silent',
      banner: { js: requireForPackages },
      plugins: [inPlace, packages],
    });
    const elsewhere = Object.keys(metafile.inputs).filter((input) => {
      const path = join(root, input);
      return !sources.includes(path) && !isOfPackage(path);
    });
    if (elsewhere.length > 0) throw new Error(`changes of ${elsewhere.join(', ')} would not be seen`);
    chmodSync(temporary, 0o755);
    // a command that a power cut has emptied would do nothing, and exit with 0
    for (const name of readdirSync(temporary, { recursive: true, encoding: 'utf8' })) syncPath(join(temporary, name));
    renameDurably(temporary, compiled);
  } catch (error) {
    rmSync(temporary, { recursive: true, force: true });
    if (!existsSync(compiled)) throw error;
  }
}

/** CommonJS packages need `require` to load Node's built-in modules. */
const requireForPackages =
  `import { createRequire as requireIn } from 'node:module';\n` +
  `const require = requireIn(${JSON.stringify(pathToFileURL(join(root, 'package.json')).href)});`;

/** After an hour any concurrent build has finished, and a process that loaded an old bundle no longer reads it. */
function removeOld() {
  for (const name of readdirSync(cache)) {
    const path = join(cache, name);
    if (Date.now() - statSync(path).mtimeMs > anHour) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Hides the bundle's location from the code: `import.meta` refers to the source file. Plain JavaScript stays external,
 * so that each such module is loaded only once.
 *
 * @type {import('esbuild').Plugin}
 */
const inPlace = {
  name: 'in place',
  setup(build) {
    build.onResolve({ filter: /^\..*\.mjs$/ }, ({ path, resolveDir }) => ({
      path: pathToFileURL(join(resolveDir, path)).href,
      external: true,
    }));
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8')
        .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href))
        .replaceAll('import.meta.dirname', JSON.stringify(dirname(path))),
      loader: 'ts',
    }));
  },
};

/** @param {string} path of a file that is compiled */
function isOfPackage(path) {
  const own = path.startsWith(join(root, sep)) ? relative(root, path) : path;
  return own.split(sep).includes('node_modules');
}

/**
 * Bundles `bundledPackages` with their dependencies, except the optional pg-native. Other packages stay external, so
 * that an app has a single CDKTF. An installed program imports them by absolute path, because they may not resolve from
 * its bundle in the user's directory.
 *
 * @type {import('esbuild').Plugin}
 */
const packages = {
  name: 'packages',
  setup(build) {
    build.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) => {
      if (kind === 'entry-point' || isBuiltin(path)) return undefined;
      if (isOfPackage(importer)) return path === 'pg-native' ? { path, external: true } : undefined;
      if (lastInstall !== undefined && bundledPackages.includes(path)) return undefined;
      return { path: isInstalled ? import.meta.resolve(path) : path, external: true };
    });
  },
};
