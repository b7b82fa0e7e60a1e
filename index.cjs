/**
 * The package's entry point. It is CommonJS, because jest cannot load an ES module into the app of `cdktf init`.
 *
 * As for the commands, the TypeScript sources are compiled on load, not at packaging time. The build is synchronous
 * because apps declare their stacks synchronously.
 */
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { buildSync } = require('esbuild');

const source = join(__dirname, 'constructs', 'pgraft-cluster.ts');
const { outputFiles } = buildSync({
  entryPoints: [source],
  write: false,
  ...{ bundle: true, packages: 'external', format: 'cjs', platform: 'node', target: 'node20' },
  // the modules use it only to find the package root, which is one level above each of them
  define: { 'import.meta.url': JSON.stringify(pathToFileURL(source).href) },
  logLevel: 'error',
});
/** @type {{ exports: { PgraftCluster?: unknown } }} */
const loaded = { exports: {} };
new Function('require', 'module', 'exports', outputFiles[0]?.text ?? '')(require, loaded, loaded.exports);

exports.PgraftCluster = loaded.exports.PgraftCluster;
