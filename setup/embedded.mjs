/** Builds the embedded Docker provider from provider/, and installs it in Terraform's default plugin directory. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDirectory, renameDurably, replaceFile } from '../base/durable.mjs';
import { embeddedProvider } from '../base/docker-provider.mjs';
import { missingMirror } from './plugins.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { run, which } from '../base/subprocess.mjs';
import { hasText } from '../base/text-file.mjs';

/**
 * @param {(line: string) => void} note
 * @returns {Promise<{ done: string, build: string }>} `build` differs even among builds of the same sources
 */
export async function ensureEmbedded(note) {
  const { code, version, address, plugins, place } = embeddedProvider();
  const hidden = missingMirror(address, plugins);
  if (hidden !== undefined) note(hidden);
  const hash = sourceHash(code);
  const upToDate = isBuiltFrom(hash, place);
  if (!upToDate) {
    requireGo();
    note('building the embedded provider from provider/');
    await build(code, place.program);
    replaceFile(place.stamp, hash);
  }
  const done = upToDate ? `version ${version} is up to date` : `version ${version} built`;
  return { done, build: `${hash} ${statSync(place.program).mtimeMs}` };
}

/** Whether the installed program was built from these sources. */
export function isEmbeddedCurrent() {
  const { code, place } = embeddedProvider();
  return isBuiltFrom(sourceHash(code), place);
}

/** @param {string} hash @param {{ program: string, stamp: string }} place */
function isBuiltFrom(hash, { program, stamp }) {
  return existsSync(program) && hasText(stamp, hash);
}

/**
 * A hash over everything that the program is built from: names and contents, tests left out.
 *
 * @param {string} code the directory of the Go module
 */
export function sourceHash(code) {
  const hash = createHash('sha256');
  const files = readdirSync(code, { recursive: true, encoding: 'utf8' })
    .map((file) => file.replaceAll('\\', '/'))
    .filter((file) => /(^|\/)(go\.mod|go\.sum|version\.json|[^/]*\.go)$/.test(file) && !file.endsWith('_test.go'))
    .sort();
  for (const file of files) {
    const content = readFileSync(join(code, file));
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex');
}

function requireGo() {
  if (which('go') !== undefined) return;
  throw new SetupError(
    'the embedded Docker provider has to be built, and go is not on the PATH',
    'install Go >= 1.25, or give this machine micromamba or a way to the Terraform registry, and remove PGRAFT_DOCKER_PROVIDER from .env',
  );
}

/** @param {string} code @param {string} program */
async function build(code, program) {
  makeDirectory(dirname(program));
  // A plan may be running, so build outside the directory that Terraform checksums, then rename.
  const draft = join(dirname(dirname(program)), `build.${process.pid}`);
  try {
    await run('go', ['build', '-trimpath', '-buildvcs=false', '-ldflags=-s -w', '-o', draft, '.'], {
      cwd: code,
      seconds: 900,
      fix: 'see that the Go module proxy of this machine works (`go env GOPROXY`), then run this again',
      env: { CGO_ENABLED: '0' },
    });
    renameDurably(draft, program);
  } finally {
    rmSync(draft, { force: true });
  }
}
