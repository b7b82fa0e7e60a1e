/**
 * Chooses the Docker provider: the registry's if Terraform can download it, otherwise the embedded one. That is built
 * from provider/ and installed in Terraform's default plugin directory.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { programDirectory } from './directories.mjs';
import { makeDirectory, renameDurably, replaceFile } from './durable.mjs';
import { readEnvFile, updateEnvFile } from './env-file.mjs';
import { registryReachable } from './registry.mjs';
import { SetupError } from './report.mjs';
import { run, which } from './subprocess.mjs';
import { forgetChecksums, terraformBinary } from './terraform.mjs';
import { readTextFile } from './text-file.mjs';

const choices = ['registry', 'embedded'];

/** @param {string} root @param {(line: string) => void} note */
export async function ensureProvider(root, note) {
  const { choice, because } = await chooseProvider(root);
  if (choice === 'registry') return `from the registry (${because})`;
  const done = await ensureEmbedded(root, note);
  return `embedded (${because}), ${done}`;
}

/**
 * Use the configured or remembered choice, or else probe the registry. Only a probe's result is saved to .env, because
 * .env overrides cdktf.json.
 *
 * @param {string} root
 * @param {{ environment?: Record<string, string | undefined>, reachable?: () => ReturnType<typeof registryReachable> }} machine
 */
export async function chooseProvider(root, { environment = process.env, reachable } = {}) {
  const chosen = choiceOf(root, environment);
  if (chosen !== undefined) {
    if (!choices.includes(chosen.choice)) {
      throw new SetupError(
        `dockerProvider is ${JSON.stringify(chosen.choice)} (${chosen.because})`,
        `make it ${choices.join(' or ')}, or remove it`,
      );
    }
    if (chosen.choice === 'embedded') updateEnvFile(root, cdktfSettings);
    return chosen;
  }
  const registry = await (reachable ?? (() => registryReachable(terraformBinary(root))))();
  if (registry.reachable) {
    updateEnvFile(root, { PGRAFT_DOCKER_PROVIDER: 'registry', ...cdktfSettings });
    return { choice: 'registry', because: 'it can be reached, remembered in .env' };
  }
  // Check first, so that an unusable choice is not saved.
  const { code, place } = embedded();
  if (!isBuilt(place, sourceHash(code))) requireGo();
  updateEnvFile(root, { PGRAFT_DOCKER_PROVIDER: 'embedded', ...cdktfSettings });
  return { choice: 'embedded', because: `the registry cannot be reached: ${registry.why}` };
}

/**
 * The existing choice, with the precedence of cluster/settings.ts: the environment, .env, the context of cdktf.json.
 *
 * @param {string} root @param {Record<string, string | undefined>} environment
 * @returns {{ choice: string, because: string } | undefined}
 */
function choiceOf(root, environment) {
  const given = environment['PGRAFT_DOCKER_PROVIDER'];
  if (given) return { choice: given, because: 'chosen by PGRAFT_DOCKER_PROVIDER' };
  const context = contextChoice(root);
  const remembered = readEnvFile(root)['PGRAFT_DOCKER_PROVIDER'];
  if (!remembered) return context === undefined ? undefined : { choice: context, because: 'chosen in cdktf.json' };
  const won = context === undefined || context === remembered ? '' : `, which wins over ${context} in cdktf.json`;
  return { choice: remembered, because: `remembered in .env${won}` };
}

/** @param {string} root @returns {string | undefined} */
function contextChoice(root) {
  try {
    return JSON.parse(readFileSync(join(root, 'cdktf.json'), 'utf8')).context?.dockerProvider;
  } catch {
    return undefined; // missing or damaged, which loading the settings reports
  }
}

/** `terraform providers lock` needs the network even with a mirror, and so does Terraform's update check. */
const cdktfSettings = { CDKTF_SKIP_PROVIDER_LOCK: 'true', CHECKPOINT_DISABLE: '1' };

/** @param {string} root @param {(line: string) => void} note */
async function ensureEmbedded(root, note) {
  const { code, version, address, place } = embedded();
  const hidden = missingMirror(address);
  if (hidden !== undefined) note(hidden);
  const hash = sourceHash(code);
  const upToDate = isBuilt(place, hash);
  if (!upToDate) {
    note('building the embedded provider from provider/');
    await build(code, place.program);
    replaceFile(place.stamp, hash);
  }
  forgetOtherBuilds(root, `${hash} ${statSync(place.program).mtimeMs}`);
  return upToDate ? `version ${version} is up to date` : `version ${version} built`;
}

function embedded() {
  const code = join(programDirectory, 'provider');
  /** @type {{ version: string }} */
  const { version } = JSON.parse(readFileSync(join(code, 'version.json'), 'utf8'));
  const address = sourceAddress(code);
  return { code, version, address, place: pluginPlace(homedir(), address, version, process.platform, process.arch) };
}

/**
 * The provider's address in a Terraform configuration: the path of its Go module.
 *
 * @param {string} code
 */
export function sourceAddress(code) {
  const address = /^module (\S+)$/m.exec(readFileSync(join(code, 'go.mod'), 'utf8'))?.[1];
  if (address === undefined) throw new SetupError('provider/go.mod names no module', 'check the project out again');
  return address;
}

/**
 * The path where Terraform finds the provider without configuration, and the path of its source hash. The hash is kept
 * outside the directory that Terraform checksums.
 *
 * @param {string} home @param {string} source @param {string} version
 * @param {string} platform as Node names it @param {string} architecture
 */
export function pluginPlace(home, source, version, platform, architecture) {
  const system = platform === 'win32' ? 'windows' : platform;
  const target = `${system}_${architecture === 'x64' ? 'amd64' : architecture}`;
  const directory = join(home, '.terraform.d', 'plugins', source, version);
  return {
    program: join(directory, target, `terraform-provider-docker_v${version}`),
    stamp: join(directory, `${target}.source`),
  };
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

/** @param {ReturnType<typeof pluginPlace>} place @param {string} hash of the sources */
function isBuilt(place, hash) {
  return existsSync(place.program) && readTextFile(place.stamp) === hash;
}

function requireGo() {
  if (which('go') !== undefined) return;
  throw new SetupError(
    'the embedded Docker provider has to be built, and go is not on the PATH',
    'install Go >= 1.25, or give this machine a way to the Terraform registry and remove PGRAFT_DOCKER_PROVIDER from .env',
  );
}

/** @param {string} code @param {string} program */
async function build(code, program) {
  requireGo();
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

/**
 * If the build has changed, remove Terraform's checksums for every cluster (docs/commands.md has their directories).
 *
 * @param {string} root
 * @param {string} build identifies this build, even among builds of the same sources
 */
export function forgetOtherBuilds(root, build) {
  const state = join(root, '.pgraft');
  const used = join(state, 'provider.build');
  if (readTextFile(used) === build) return;
  makeDirectory(state);
  forgetChecksums(join(root, 'cdktf.out'));
  for (const prefix of readdirSync(state)) forgetChecksums(join(state, prefix, 'cdktf.out'));
  replaceFile(used, build);
}

/**
 * Advice for a user whose Terraform CLI configuration hides the plugin directory, and so the embedded provider.
 *
 * @param {string} address of the provider, such as pgraft.local/embedded/docker
 * @param {{ environment?: Record<string, string | undefined>, home?: string }} machine
 * @returns {string | undefined} undefined if the directory is not hidden
 */
export function missingMirror(address, { environment = process.env, home = homedir() } = {}) {
  const path = environment['TF_CLI_CONFIG_FILE'] || join(home, '.terraformrc');
  const text = readTextFile(path)?.replace(/^\s*(#|\/\/).*$/gm, '') ?? '';
  const plugins = join(home, '.terraform.d', 'plugins');
  // A provider_installation block replaces all default directories.
  if (!/^\s*provider_installation\s*\{/m.test(text) || /\.terraform\.d\/plugins|pgraft\.local/.test(text)) {
    return undefined;
  }
  return (
    `Terraform will not find it, because of provider_installation in ${path}: add a filesystem_mirror block there, ` +
    `with path = "${plugins}" and include = ["${address}"]`
  );
}
