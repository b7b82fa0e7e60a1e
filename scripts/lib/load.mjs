/**
 * Loads a TypeScript file of this project in one piece. Most of a command's start would go into loading and translating some
 * hundred files one by one, so that is done once, for all commands together, until a source changes.
 */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { printAsInstalled } from '../../setup/commands.mjs';
import { isInstalled, programDirectory, projectDirectory } from '../../setup/directories.mjs';
import { parseEnvText } from '../../setup/env-syntax.mjs';
import { readTextFile } from '../../setup/text-file.mjs';

const root = resolve(programDirectory);
const cache = isInstalled
  ? join(projectDirectory, '.pgraft', '.cache')
  : join(root, 'node_modules', '.cache', 'pgraft-cluster');
const anHour = 3_600_000;
/** Packages that nearly every command loads: their hundreds of files are compiled along, since to read them was a third of what a command cost. */
const along = [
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
/** npm writes that file last, whatever it installs. Other package managers have none: nobody would notice that a package has changed. */
const lastInstall = statSync(join(root, isInstalled ? '..' : 'node_modules', '.package-lock.json'), {
  throwIfNoEntry: false,
});
/** Where the files are that are loaded by name: main.ts, the commands, the hooks. */
const loaded = ['', 'scripts', join('scripts', 'hooks')];

/**
 * @param {string} file from the project's directory, such as scripts/status.ts
 * @returns {Promise<any>} its module
 */
export async function load(file) {
  // for other projects of this shell: pg would look for a package that is not here, docker for our image in a registry, and the image would stay in a builder
  for (const name of ['NODE_PG_FORCE_NATIVE', 'DOCKER_DEFAULT_PLATFORM', 'DOCKER_CONTENT_TRUST', 'BUILDX_BUILDER'])
    delete process.env[name];
  if (isInstalled) printAsInstalled();
  const home = homeInEnvFile();
  if (home) process.env['PGRAFT_HOME'] ??= home;
  const compiled = await compile().catch(() => undefined);
  if (compiled !== undefined) return import(pathToFileURL(join(compiled, file.replace(/\.ts$/, '.mjs'))).href);
  // the cache cannot be written, a source is elsewhere, or has a mistake, of which this tells
  const { register } = await import('tsx/esm/api');
  register();
  return import(pathToFileURL(join(root, file)).href);
}

/** The command reads the file, too, and reports what is wrong with it. */
function homeInEnvFile() {
  try {
    return parseEnvText(readTextFile(join(projectDirectory, '.env')) ?? '').values['PGRAFT_HOME'];
  } catch {
    return undefined;
  }
}

/** The directory with the compiled files, made when the sources have changed. */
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

/** npm gives the files of every version the same time, and moves packages when others are installed. */
function installation() {
  const file = join(root, 'package.json');
  const { dependencies } = JSON.parse(readFileSync(file, 'utf8'));
  return [statSync(file).ctimeMs, ...Object.keys(dependencies).map((name) => import.meta.resolve(name))].join('\n');
}

/**
 * Built beside and renamed: others may be about to do the same.
 *
 * @param {string[]} sources
 * @param {string} compiled
 */
async function build(sources, compiled) {
  const esbuild = await import('esbuild');
  mkdirSync(cache, { recursive: true });
  // the user's repository gets no state and no secrets
  if (isInstalled) writeFileSync(join(dirname(cache), '.gitignore'), '*\n');
  removeOld();
  const aside = mkdtempSync(join(cache, 'new-'));
  try {
    const { metafile } = await esbuild.build({
      absWorkingDir: root,
      metafile: true,
      entryPoints: sources.filter((source) => loaded.includes(relative(root, dirname(source)))),
      outbase: root,
      outdir: aside,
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
    chmodSync(aside, 0o755);
    renameSync(aside, compiled);
  } catch (error) {
    rmSync(aside, { recursive: true, force: true });
    if (!existsSync(compiled)) throw error;
  }
}

/** Some packages are CommonJS, and ask for Node's own modules so. */
const requireForPackages =
  `import { createRequire as requireIn } from 'node:module';\n` +
  `const require = requireIn(${JSON.stringify(pathToFileURL(join(root, 'package.json')).href)});`;

/** Whoever was about to build is done after an hour, and whoever has loaded an older state does not need its files again. */
function removeOld() {
  for (const name of readdirSync(cache)) {
    const path = join(cache, name);
    if (Date.now() - statSync(path).mtimeMs > anHour) rmSync(path, { recursive: true, force: true });
  }
}

/**
 * A compiled file is elsewhere, and its source must not notice: what names its own place names that of the source, and plain
 * JavaScript is loaded from where it is, once, whoever loads it.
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
 * Those along are compiled with all that they ask for, but for what pg can do without. The others stay where they are, so that an app has CDKTF
 * once; and the compiled files of an installed program are in the user's directory, from where they may not be found.
 *
 * @type {import('esbuild').Plugin}
 */
const packages = {
  name: 'packages',
  setup(build) {
    build.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) => {
      if (kind === 'entry-point' || isBuiltin(path)) return undefined;
      if (isOfPackage(importer)) return path === 'pg-native' ? { path, external: true } : undefined;
      if (lastInstall !== undefined && along.includes(path)) return undefined;
      return { path: isInstalled ? import.meta.resolve(path) : path, external: true };
    });
  },
};
