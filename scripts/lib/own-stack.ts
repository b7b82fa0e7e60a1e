/** What the local files tell of whether a cluster belongs to a user's stack, for advice that must not wait for servers. */
import { existsSync } from 'node:fs';
import { commandName } from '../../base/commands.mjs';
import { isOwnApp, rememberedSettingsPath } from '../../cluster/settings/load.js';
import { statePath } from '../../cluster/state-path.js';
import { projectDirectory } from './paths.js';

/** Deploys a user's stack. */
export const stackDeploy = 'npx cdktf deploy';

/** A standalone cluster can be in the project of a user's app too, as after `restore --as`. It has files of its own. */
export function seemsInOwnStack(prefix: string): boolean {
  const ofStandalone = [statePath(projectDirectory, prefix), rememberedSettingsPath(projectDirectory, prefix)];
  return isOwnApp(projectDirectory) && !ofStandalone.some((path) => existsSync(path));
}

/** The command that has Terraform create what is missing. */
export function creatingCommand(prefix: string): string {
  return seemsInOwnStack(prefix) ? stackDeploy : commandName('start');
}
