/** What the local files tell of whether a cluster belongs to a user's stack, for advice that must not wait for servers. */
import { existsSync, readFileSync } from 'node:fs';
import { commandName, installedProgram } from '../../base/commands.mjs';
import { isOwnApp, rememberedSettingsPath } from '../../cluster/settings/load.js';
import { statePath } from '../../cluster/state-path.js';
import { UserError } from './errors.js';
import { projectDirectory } from './paths.js';

/** Deploys a user's stack. Unlike cdktf, it is installed, and finds the cluster's stack among several. */
export const stackDeploy = `${installedProgram} deploy`;

/** A destroy leaves an empty state behind, which does not count. A damaged one does. */
export function seemsStandalone(prefix: string): boolean {
  const path = statePath(projectDirectory, prefix);
  try {
    return (JSON.parse(readFileSync(path, 'utf8')) as { resources: unknown[] }).resources.length > 0;
  } catch {
    return existsSync(path);
  }
}

/** A standalone cluster can be in the project of a user's app too, as after `restore --as`. It has files of its own. */
export function seemsInOwnStack(prefix: string): boolean {
  const isRemembered = existsSync(rememberedSettingsPath(projectDirectory, prefix));
  return isOwnApp(projectDirectory) && !seemsStandalone(prefix) && !isRemembered;
}

/** The command that has Terraform create what is missing. */
export function creatingCommand(prefix: string): string {
  return seemsInOwnStack(prefix) ? stackDeploy : commandName('start');
}

/** The refusal of a flag that a standalone cluster has no use for. */
export function onlyForOwnApp(flag: string): UserError {
  return new UserError(`${flag} is for a CDKTF app of your own, and this cluster is standalone; leave it out`);
}
