/** Directories from which Terraform installs providers without a registry, which it calls filesystem mirrors. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { which } from '../base/subprocess.mjs';
import { readTextFile } from '../base/text-file.mjs';

/**
 * Advice for a user whose Terraform CLI configuration hides a mirror of ours.
 *
 * @param {string} address of the provider, such as pgraft.local/embedded/docker
 * @param {string} mirror a directory in ~/.terraform.d
 * @param {{ environment?: Record<string, string | undefined>, home?: string }} machine
 * @returns {string | undefined} undefined if the directory is not hidden
 */
export function missingMirror(address, mirror, { environment = process.env, home = homedir() } = {}) {
  // OpenTofu prefers a file of its own name
  const ofTofu = environment['TERRAFORM_BINARY_NAME'] === 'tofu' || which('terraform') === undefined;
  const name = ofTofu && existsSync(join(home, '.tofurc')) ? '.tofurc' : '.terraformrc';
  const path = environment['TF_CLI_CONFIG_FILE'] || join(home, name);
  const text = readTextFile(path)?.replace(/^\s*(#|\/\/).*$/gm, '') ?? '';
  const isNamed = text.includes(mirror.slice(mirror.lastIndexOf('.terraform.d')));
  // A provider_installation block replaces all default directories.
  if (!/^\s*provider_installation\s*\{/m.test(text) || isNamed) return undefined;
  return (
    `Terraform will not find it, because of provider_installation in ${path}: add a filesystem_mirror block there, ` +
    `with path = "${mirror}" and include = ["${address}"], and exclude that address in the other blocks`
  );
}
