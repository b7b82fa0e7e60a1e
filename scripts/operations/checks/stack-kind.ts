/** Tells a cluster of a user's stack from a standalone one, so that no command gives it a second Terraform state. */
import { commandName } from '../../../base/commands.mjs';
import { statePath } from '../../../cluster/state-path.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { answeringObjects, openDocker, type Docker } from '../../access/docker.js';
import { readServerRecords, RecordsUnansweredError } from '../../access/server-records.js';
import { unless, UserError } from '../../lib/errors.js';
import { findUnmanaged, removalCommands } from '../../preflight/guards.js';
import { seemsInOwnStack, stackDeploy } from '../../lib/own-stack.js';
import { projectDirectory } from '../../lib/paths.js';
import { deployedIds } from '../../state/terraform-state.js';
import { expectAnswering } from './expect-machines.js';
import { declarationRecord } from '../../access/declaration-record.js';

/**
 * False if there is no such cluster. The local files decide where the servers have no declaration, or do not give it.
 *
 * @throws UserError when a machine of `hosts` does not answer
 */
export async function isInOwnStack(prefix: string, docker: Docker = openDocker()): Promise<boolean> {
  if (await hasStandaloneState(prefix)) return false;
  // here, so that no silent machine is waited for twice
  await expectAnswering(prefix, docker);
  try {
    const records = await readServerRecords(prefix, docker);
    const applied = records.get(declarationRecord);
    return applied === undefined ? records.hasServers && seemsInOwnStack(prefix) : applied.cluster.ownStack === true;
  } catch (error) {
    if (error instanceof RecordsUnansweredError || error instanceof UnreachableError) return seemsInOwnStack(prefix);
    throw error;
  }
}

/** Whether this engine has a standalone cluster, as `restore --as` makes one beside a user's app. */
export async function hasStandaloneServers(prefix: string): Promise<boolean> {
  const docker = openDocker();
  const objects = await unless(UnreachableError, answeringObjects(prefix, docker));
  return objects !== undefined && objects.containers.length > 0 && !(await isInOwnStack(prefix, docker));
}

/** A damaged one counts: the standalone commands say how to fix it. */
async function hasStandaloneState(prefix: string): Promise<boolean> {
  const ids = await unless(UserError, deployedIds(statePath(projectDirectory, prefix)));
  return ids === undefined || ids.size > 0;
}

/** @throws UserError for a cluster of a user's stack, with what to do in place of `command` */
export async function refuseOwnStack(
  prefix: string,
  command: 'adopt' | 'deploy' | 'destroy',
  docker: Docker,
): Promise<void> {
  if (!(await isInOwnStack(prefix, docker))) return;
  if (command === 'deploy')
    throw new UserError(
      `nothing was deployed: cluster ${prefix} belongs to a stack of your own; run ${stackDeploy} in the directory of its app`,
    );
  const instead =
    command === 'adopt'
      ? `${commandName('start')} repairs it, and ${stackDeploy} changes it. If that stack has lost its state, put it back from its backend, or run ${commandName('adopt')} in the directory of its app`
      : `Delete its PgraftCluster from the code and run ${stackDeploy} --allow-dangerous, or remove the whole stack with npx --no-install cdktf destroy <stack>. ` +
        `If that stack has lost its state, and the cluster may go with all its data, run: ${removalCommands(await findUnmanaged(prefix, docker)).join(' && ')}`;
  const scope = command === 'adopt' ? 'no app here declares it' : `${commandName(command)} is for standalone clusters`;
  throw new UserError(
    `nothing was changed: cluster ${prefix} belongs to a stack of your own, and ${scope}. ${instead}`,
  );
}
