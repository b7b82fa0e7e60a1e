/** Has the state of a user's stack learn what a killed deploy has done to its clusters, or all of a cluster that it has lost. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { openDocker } from '../access/docker.js';
import { writeIdentity } from '../access/identity.js';
import { readOnlyPass } from '../lib/one-reading.js';
import { repairState } from '../operations/adoption/repaired-state.js';
import { findGap } from '../operations/adoption/take-in.js';
import { withHookVariables } from '../operations/checks/plan-review.js';
import { withMachines } from '../operations/machines/lock.js';
import { refuseNewerCluster } from '../operations/shared/version.js';
import { clustersIn } from '../plan/clusters.js';
import { declarationOf } from '../plan/declaration.js';
import { listed } from '../preflight/guards.js';
import { namedPrefix } from './find-cluster.js';
import { runTerraform, type TerraformCall } from './run-terraform.js';

export interface Resumption {
  /** The state has changed, so the plan is out of date. */
  readonly isRepaired: boolean;
  /** The prefixes of the clusters that only `adopt` takes in. */
  readonly unproven: readonly string[];
}

/**
 * It changes no container and no data.
 *
 * @param json a plan of the stack
 * @param directory a private one, for a copy of the state
 * @throws UserError when the state or a cluster is locked, and as findGap()
 */
export async function resumeStack(
  json: string,
  command: 'deploy' | 'adopt',
  call: TerraformCall,
  directory: string,
): Promise<Resumption> {
  const result = { isRepaired: false, unproven: [] as string[] };
  // the subcommands of `state` take none of the user's arguments
  const ofState = { ...call, env: { ...call.env, TF_CLI_ARGS: '' } };
  for (const planned of clustersIn(json)) {
    const { prefix, plan, mishap } = planned;
    const cluster = declarationOf(prefix, plan)?.cluster;
    // the review refuses these, and the plan is not whole
    if (cluster === undefined || plan.loss !== undefined || mishap !== undefined) continue;
    const isVouchedFor = command === 'adopt' && (namedPrefix() ?? prefix) === prefix;
    await withHookVariables(planned, async () => {
      const docker = openDocker();
      const look = async () => readOnlyPass(async () => findGap(cluster, plan, docker, isVouchedFor));
      const { repair: isDue, needsAdopt = false } = await look();
      if (needsAdopt) result.unproven.push(prefix);
      if (isDue === undefined) return;
      // what another operator's deploy is creating looks the same
      await withMachines(prefix, commandName(command), async () => {
        await refuseNewerCluster(prefix, docker);
        const pulled = await runTerraform(['state', 'pull'], ofState);
        const { repair, newIdentity } = await look();
        if (repair === undefined) return;
        const file = join(directory, 'repaired.tfstate');
        writeFileSync(file, repairState(pulled, json, repair), { mode: 0o600 });
        // in the other order, a kill in between would leave a state that the servers refuse
        if (newIdentity !== undefined) await writeIdentity(prefix, newIdentity, docker);
        await runTerraform(['state', 'push', file], { ...ofState, locks: true });
        result.isRepaired = true;
        const { taken } = repair;
        console.log(
          taken.length === 0
            ? `The Terraform state of stack ${call.stack.name} lags behind cluster ${prefix}, so the last steps of a deploy are repeated.\n`
            : `Taken into the Terraform state of stack ${call.stack.name}: ${listed(taken)}.\n`,
        );
      });
    });
  }
  return result;
}
