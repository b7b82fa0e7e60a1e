/**
 * The package's entry point. As for the commands, the TypeScript sources are compiled on load, not at packaging time.
 * The build is synchronous because apps declare their stacks synchronously.
 */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';

const source = new URL('constructs/pgraft-cluster.ts', import.meta.url);
const { outputFiles } = buildSync({
  entryPoints: [fileURLToPath(source)],
  write: false,
  ...{ bundle: true, packages: 'external', format: 'cjs', platform: 'node', target: 'node20' },
  // the modules use it only to find the package root, which is one level above each of them
  define: { 'import.meta.url': JSON.stringify(source.href) },
  logLevel: 'error',
});
/** @type {{ exports: Partial<typeof import('./constructs/pgraft-cluster.ts')> }} */
const loaded = { exports: {} };
new Function('require', 'module', 'exports', outputFiles[0]?.text ?? '')(createRequire(source), loaded, loaded.exports);

export const { PgraftCluster } = loaded.exports;
