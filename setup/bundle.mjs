/** Bundles TypeScript with esbuild. The output has no absolute path, so it runs wherever the package is. */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { build, formatMessages } from 'esbuild';
import { programDirectory } from '../base/directories.mjs';
import { SetupError } from '../base/setup-error.mjs';

/**
 * Packages that almost every command loads. Unbundled, reading their files takes a third of a command's time. All others
 * are loaded in place, so that an app has a single CDKTF.
 */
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

/** What each format lacks of the other: the bundled CommonJS packages need `require`, our sources their own URL. */
const banners = {
  esm:
    "import { createRequire as bundleRequire } from 'node:module'; const bundleUrl = import.meta.url, require = bundleRequire(bundleUrl);" +
    // as Node.js 21 has it; otherwise pg loads all of fetch to find out that it does not run at Cloudflare
    " const navigator = globalThis.navigator ?? { userAgent: 'Node.js' };",
  cjs: "'use strict'; const bundleUrl = require('node:url').pathToFileURL(__filename).href;",
};

/**
 * @param {Record<string, string>} entryPoints the sources by the names of their outputs
 * @param {string} outdir
 * @param {'esm' | 'cjs'} format
 * @returns {Promise<import('./dist.mjs').Build>}
 */
export async function bundle(entryPoints, outdir, format) {
  const isModule = format === 'esm';
  const { outputFiles, metafile } = await build({
    ...{ absWorkingDir: programDirectory, entryPoints, outdir, write: false, metafile: true, logLevel: 'silent' },
    ...{ bundle: true, format, splitting: isModule, platform: 'node', target: 'node20', preserveSymlinks: true },
    ...{ sourcemap: true, sourcesContent: false, banner: { js: banners[format] } },
    // Less to parse at each start. Node prints the whole line of an uncaught error.
    ...{ minifyWhitespace: isModule, lineLimit: 200 },
    plugins: [ownLocation(outdir), packages, ...(isModule ? [sharedWithLauncher(outdir)] : [])],
  }).catch(explain);
  const entries = Object.keys(entryPoints).map((name) => join(outdir, `${name}.js`));
  // the other files have a hash in their names, so a process that starts meanwhile sees one build or the other
  const ordered = outputFiles.toSorted((a, b) => Number(entries.includes(a.path)) - Number(entries.includes(b.path)));
  return {
    files: new Map(ordered.map(({ path, text }) => [path, text])),
    sources: Object.keys(metafile.inputs).filter((input) => !isOfPackage(join(programDirectory, input))),
  };
}

/** @param {Error & { errors?: import('esbuild').Message[] }} error @returns {Promise<never>} */
async function explain(error) {
  if (error.errors === undefined) throw error;
  const mistakes = await formatMessages(error.errors, { kind: 'error' });
  throw new SetupError(`a source cannot be compiled:\n${mistakes.join('').trimEnd()}\nnothing was run`, 'correct it');
}

/** @param {string} path absolute */
function isOfPackage(path) {
  return relative(programDirectory, path).split(sep).includes('node_modules');
}

/** @param {string} outdir @param {string} path */
function relativeUrl(outdir, path) {
  return relative(outdir, path).split(sep).map(encodeURIComponent).join('/');
}

/** `import.meta` goes on naming the source file. @param {string} outdir @returns {import('esbuild').Plugin} */
function ownLocation(outdir) {
  const urlOf = (/** @type {string} */ path) => `new URL(${JSON.stringify(relativeUrl(outdir, path))}, bundleUrl)`;
  const pathOf = (/** @type {string} */ path) =>
    `require('node:path').resolve(require('node:url').fileURLToPath(${urlOf(path)}))`;
  return {
    name: 'own location',
    setup(bundler) {
      bundler.onLoad({ filter: /\.(ts|mjs)$/ }, ({ path }) => {
        if (isOfPackage(path)) return undefined;
        const contents = readFileSync(path, 'utf8')
          .replaceAll('import.meta.url', `${urlOf(path)}.href`)
          .replaceAll('import.meta.dirname', pathOf(dirname(path)));
        return { contents, loader: 'ts' };
      });
    },
  };
}

/**
 * Plain JavaScript stays outside the bundle. The launcher has loaded some of it, and a second copy would lack its state.
 *
 * @param {string} outdir @returns {import('esbuild').Plugin}
 */
function sharedWithLauncher(outdir) {
  return {
    name: 'shared with the launcher',
    setup(bundler) {
      bundler.onResolve({ filter: /^\..*\.mjs$/ }, ({ path, resolveDir, importer }) =>
        isOfPackage(importer) ? undefined : { path: relativeUrl(outdir, join(resolveDir, path)), external: true },
      );
    },
  };
}

/** Bundles `bundledPackages` with their dependencies, except the optional pg-native. @type {import('esbuild').Plugin} */
const packages = {
  name: 'packages',
  setup(bundler) {
    bundler.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) => {
      if (kind === 'entry-point' || bundledPackages.includes(path)) return undefined;
      return isOfPackage(importer) && path !== 'pg-native' ? undefined : { path, external: true };
    });
  },
};
