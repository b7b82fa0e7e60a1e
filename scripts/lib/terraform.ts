/** Finds the user's Terraform, and gives the directory and the variables with which it runs for a standalone cluster. */
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { engineVariables } from '../../cluster/docker-engine.js';
import { projectEnvironment, usualPrefix } from '../../cluster/settings/load.js';
import { claimOutputDirectory, stateDirectory } from '../../cluster/state-path.js';
import { SettingsError } from '../../cluster/settings/checks.js';
import { withoutForeign } from '../../base/terraform-run.mjs';
import { oldestVersion } from '../../base/requirements.mjs';
import { UserError } from './errors.js';
import { isInstalled, projectDirectory } from './paths.js';
import type { Shell } from './shell.js';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The Terraform program: TERRAFORM_BINARY_NAME (from the user or setup.mjs), else terraform, else OpenTofu.
 *
 * @throws UserError when none of them runs
 */
export async function findTerraform(
  $: Shell,
  env: Environment = projectEnvironment(projectDirectory),
): Promise<string> {
  const chosen = env['TERRAFORM_BINARY_NAME'];
  for (const program of chosen === undefined ? ['terraform', 'tofu'] : [chosen]) {
    const output = await $({ timeout: 20_000, input: '' })`command -v ${program}`;
    if (output.exitCode === 0) return program;
  }
  if (chosen !== undefined) {
    throw new UserError(`TERRAFORM_BINARY_NAME is ${chosen}, and there is no such program; unset it or install that`);
  }
  throw new UserError(
    `there is no Terraform on the PATH; install Terraform ${oldestVersion('terraform')} or newer (or OpenTofu), then run this again`,
  );
}

/** OpenTofu does, and so fails at a lost machine unless it refreshes nothing. */
export function refreshesWhatItForgets(program: string): boolean {
  return /tofu[^/]*$/.test(program);
}

/** The output directory of synthesis. The default cluster shares cdktf.out with plain `npx cdktf deploy`. */
export function stacksDirectory(prefix: string, defaultPrefix: string | undefined): string {
  return prefix === defaultPrefix ? 'cdktf.out' : join(stateDirectory(prefix), 'cdktf.out');
}

/** The absolute stacksDirectory(), or the cluster's own directory if that one was used for another state. */
export function ownOutputDirectory(root: string, prefix: string, defaultPrefix: string | undefined): string {
  const usual = resolve(root, stacksDirectory(prefix, defaultPrefix));
  if (isOwn(usual, root, prefix)) return usual;
  const own = resolve(root, stateDirectory(prefix), 'cdktf.out');
  forgetElsewhere(own, root, prefix);
  return own;
}

/** The output directory for this checkout's deploys. */
export function deployDirectory(prefix: string): string {
  // in a project that has installed this package, cdktf.out may belong to another app
  return ownOutputDirectory(projectDirectory, prefix, isInstalled ? undefined : usualPrefix(projectDirectory));
}

/** Remove an output directory that refers to another state, as in a moved or copied checkout. It holds no state. */
export function forgetElsewhere(directory: string, root: string, prefix: string): void {
  if (!isOwn(directory, root, prefix)) rmSync(directory, { recursive: true, force: true });
}

function isOwn(directory: string, root: string, prefix: string): boolean {
  try {
    claimOutputDirectory(directory, root, prefix);
    return true;
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return false;
  }
}

/** Additional environment variables for Terraform and for synthesis. */
export function terraformEnvironment(program: string, env: Environment = process.env): Record<string, string> {
  return {
    ...withoutForeign({ ...projectEnvironment(projectDirectory), ...env }),
    // their output goes to a log
    FORCE_COLOR: '0',
    ...engineVariables(env),
    CHECKPOINT_DISABLE: '1',
    TERRAFORM_BINARY_NAME: program,
  };
}
