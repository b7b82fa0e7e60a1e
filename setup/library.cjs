/**
 * The package's `main`. An app that links a checkout must not get a construct that is older than the hooks and the
 * image, so a checkout builds first. `require` cannot wait for that, except for a child process.
 */
const { spawnSync } = require('node:child_process');
const { join, sep } = require('node:path');

// `isInstalled` of base/directories.mjs, which jest could not load
if (!__dirname.split(sep).includes('node_modules')) {
  const { status } = spawnSync(process.execPath, [join(__dirname, 'build-library.mjs')], { stdio: ['ignore', 2, 2] });
  if (status !== 0)
    throw new Error(`pgraft-cluster could not be compiled; run \`npm ci\` in ${join(__dirname, '..')}, as its owner`);
}

// By name, because `import` looks for the names before this has run.
exports.PgraftCluster = require(join(__dirname, '..', 'dist', 'lib', 'index.js')).PgraftCluster;
