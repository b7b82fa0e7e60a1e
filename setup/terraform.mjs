/** Finds Terraform or OpenTofu, and shields its runs from foreign variables and stale lock files. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { readEnvFile, updateEnvFile } from '../base/env-file.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { isOlder, oldestVersion } from './requirements.mjs';
import { attempt, tail, which } from '../base/subprocess.mjs';

const answerSeconds = 30;
const whereToGet = () =>
  `install Terraform >= ${oldestVersion('terraform')} (developer.hashicorp.com/terraform/install) or OpenTofu of that version (opentofu.org/docs/intro/install)`;

/**
 * @typedef {object} Finder
 * @property {(program: string) => string | undefined} find the program's path
 * @property {(path: string) => Promise<string>} ask its version
 */

/**
 * Find the program, see that it is new enough, and remember in .env when it is not called `terraform`.
 *
 * @param {string} root
 * @param {Finder} finder
 * @returns {Promise<string>} path and version
 */
export async function findTerraform(root, { find, ask } = { find: which, ask: versionOf }) {
  const { program, path } = choose(root, find);
  const version = await ask(path);
  const oldest = oldestVersion('terraform');
  if (isOlder(version, oldest))
    throw new SetupError(`${path} is version ${version}, older than ${oldest}`, whereToGet());
  if (program === terraformBinary(root)) return `${path} ${version}`;
  updateEnvFile(root, { TERRAFORM_BINARY_NAME: program });
  return `${path} ${version} (OpenTofu, remembered in .env)`;
}

/** @param {string} root the program's name, as the environment or .env gives it */
export function terraformBinary(root) {
  return process.env['TERRAFORM_BINARY_NAME'] || readEnvFile(root)['TERRAFORM_BINARY_NAME'] || 'terraform';
}

/**
 * @param {string} root
 * @param {Finder['find']} find
 * @returns {{ program: string, path: string }}
 */
function choose(root, find) {
  const chosen = terraformBinary(root);
  const path = find(chosen);
  if (path !== undefined) return { program: chosen, path };
  if (chosen !== 'terraform') {
    throw new SetupError(
      `TERRAFORM_BINARY_NAME is ${chosen}, which is not on the PATH`,
      'install it, or remove that setting from the environment and from .env',
    );
  }
  const tofu = find('tofu');
  if (tofu === undefined) throw new SetupError('neither terraform nor tofu is on the PATH', whereToGet());
  return { program: 'tofu', path: tofu };
}

/** @param {string} path @returns {Promise<string>} such as 1.11.4 */
async function versionOf(path) {
  // Skip the update check, which waits for the network.
  const env = { ...withoutForeign(), CHECKPOINT_DISABLE: '1' };
  const { code, timedOut, stdout, stderr } = await attempt(path, ['version', '-json'], { seconds: answerSeconds, env });
  const version = /"terraform_version":\s*"([^"]+)"/.exec(stdout)?.[1];
  if (code === 0 && version !== undefined) return version;
  const why = timedOut ? `no answer within ${answerSeconds} s` : tail(stderr || stdout) || `status ${code}`;
  throw new SetupError(`\`${path} version\` does not say its version: ${why}`, `see that it runs, or ${whereToGet()}`);
}

/** Variables that a shell may have set for other projects, and that would change what Terraform does here. */
const foreign = /^TF_(CLI_ARGS(_.*)?|DATA_DIR|ENCRYPTION|WORKSPACE)$/;

/**
 * Overrides that blank those variables. Add them to the environment of every Terraform run.
 *
 * @param {Readonly<Record<string, string | undefined>>} [environment]
 * @returns {Record<string, string>}
 */
export function withoutForeign(environment = process.env) {
  return Object.fromEntries(Object.keys(environment).flatMap((name) => (foreign.test(name) ? [[name, '']] : [])));
}

/**
 * Remove the Terraform lock files of the stacks in `output`. They pin each provider's checksum, so Terraform would
 * refuse a rebuilt embedded provider of the same version.
 *
 * @param {string} output a directory such as cdktf.out; it may be missing
 */
export function forgetChecksums(output) {
  const stacks = join(output, 'stacks');
  for (const stack of existsSync(stacks) ? readdirSync(stacks) : []) {
    rmSync(join(stacks, stack, '.terraform.lock.hcl'), { force: true });
  }
}
