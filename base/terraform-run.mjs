/** Shields Terraform's runs from foreign variables and stale lock files. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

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
