/** Applies the stacks with the user's Terraform. */
import { mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { engineVariables } from '../../cluster/docker-engine.js';
import { projectEnvironment, usualPrefix } from '../../cluster/load-settings.js';
import { claimOutputDirectory, stateDirectory } from '../../cluster/state-path.js';
import { SettingsError, type ClusterSettings } from '../../cluster/settings.js';
import { forgetChecksums, withoutForeign } from '../../setup/terraform.mjs';
import { oldestVersion } from '../../setup/requirements.mjs';
import { hasColours } from './progress.js';
import { UserError } from './errors.js';
import { runToCompletion, type Ended } from './interruption.js';
import { clusterDirectory, isInstalled, programDirectory, projectDirectory } from './paths.js';
import type { Shell } from './shell.js';
import { openTranscript } from './transcript.js';

export type Action = 'deploy' | 'destroy';

export interface StacksEnded extends Ended {
  /** The file with everything that it printed, relative to the project's directory. */
  readonly log: string;
  /** What went wrong, in the words of whoever noticed it; empty when nothing did. */
  readonly cause: string;
}
type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The name of the Terraform program to use: the user's choice (or what setup.mjs found), terraform, or OpenTofu in its place.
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

/** Where the stacks are synthesized to: for the cluster of plain `npx cdktf deploy` where that does it. */
export function stacksDirectory(prefix: string, defaultPrefix: string | undefined): string {
  return prefix === defaultPrefix ? 'cdktf.out' : join(stateDirectory(prefix), 'cdktf.out');
}

/** The same, or the cluster's own directory where that one was used for another state. @returns its path */
export function ownOutputDirectory(root: string, prefix: string, defaultPrefix: string | undefined): string {
  const usual = resolve(root, stacksDirectory(prefix, defaultPrefix));
  if (isOwn(usual, root, prefix)) return usual;
  const own = resolve(root, stateDirectory(prefix), 'cdktf.out');
  forgetElsewhere(own, root, prefix);
  return own;
}

/** Where this checkout deploys a cluster from. */
export function deployDirectory(prefix: string): string {
  // beside an installed program, cdktf.out may be another app's
  return ownOutputDirectory(projectDirectory, prefix, isInstalled ? undefined : usualPrefix(projectDirectory));
}

/** What was made for another state (the checkout has moved, or was copied) is of no use, and holds nothing. */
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

/** Added to the environment of what synthesizes the stacks, and of Terraform, which has a flag for it and no variable. */
export const withoutColours: Readonly<Record<string, string>> = {
  FORCE_COLOR: '0',
  ...Object.fromEntries(['init', 'plan', 'apply', 'destroy'].map((command) => [`TF_CLI_ARGS_${command}`, '-no-color'])),
};

/** What is added to the environment of Terraform, and of what synthesizes the stacks. */
export function terraformEnvironment(
  program: string,
  terminal = process.stdout.isTTY,
  env: Environment = process.env,
): Record<string, string> {
  return {
    ...withoutForeign({ ...projectEnvironment(projectDirectory), ...env }),
    ...(!hasColours(terminal, env) && withoutColours),
    ...engineVariables(env),
    CHECKPOINT_DISABLE: '1',
    TERRAFORM_BINARY_NAME: program,
  };
}

/**
 * Do what `cdktf deploy '*'` or `cdktf destroy '*'` does, by scripts/stacks.ts: cdktf's command line takes six seconds to begin, and ends with
 * success when its Terraform is killed.
 *
 * A signal that comes meanwhile ends Terraform in order. What it prints goes to a file of the cluster.
 *
 * @param output hears each line that it prints
 */
export async function runStacks(
  action: Action,
  settings: ClusterSettings,
  program: string,
  output: (line: string) => void,
): Promise<StacksEnded> {
  const outdir = deployDirectory(settings.prefix);
  mkdirSync(clusterDirectory(settings.prefix), { recursive: true, mode: 0o700 });
  if (settings.dockerProvider === 'embedded') forgetChecksums(outdir);
  const log = join(stateDirectory(settings.prefix), 'cdktf.log');
  const transcript = openTranscript(resolve(projectDirectory, log));
  const ended = await runToCompletion(
    {
      program: process.execPath,
      args: [join(programDirectory, 'scripts/run.mjs'), 'stacks', action, outdir],
      cwd: projectDirectory,
      env: {
        ...projectEnvironment(projectDirectory),
        ...terraformEnvironment(program, false),
      },
      terraform: program,
      output: (line) => {
        transcript.add(line);
        output(line);
      },
    },
    console.error,
  );
  return { ...ended, log, cause: ended.status === 0 ? '' : transcript.excerpt() };
}
