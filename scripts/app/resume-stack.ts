/** Has the state of a stack learn what a killed deploy has done to its clusters, or all of a cluster that it has lost. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { openDocker } from '../access/docker.js';
import { writeIdentity } from '../access/identity.js';
import { repairState } from '../operations/adoption/repaired-state.js';
import { findGap } from '../operations/adoption/take-in.js';
import { withHookVariables } from '../operations/checks/plan-review.js';
import { withMachines } from '../operations/machines/lock.js';
import { refuseNewerCluster } from '../operations/shared/version.js';
import { clustersIn, type PlannedCluster } from '../plan/clusters.js';
import { declarationOf } from '../plan/declaration.js';
import { readPlan } from '../plan/terraform-plan.js';
import { listed } from '../preflight/guards.js';
import { namedPrefix } from './find-cluster.js';
import { runTerraform } from './run-terraform.js';
import { makePlan, type Planning, type SavedPlan } from './saved-plan.js';

export interface Resumption {
  /** The state has been changed. */
  readonly isRepaired: boolean;
  /** The prefixes of the clusters that only `adopt` takes in. */
  readonly unproven: readonly string[];
}

export type ResumedPlan = SavedPlan & Resumption;

/**
 * Plans the stack. If its state has to be repaired, it does that and plans again. It changes no container and no data.
 *
 * @throws UserError when no plan can be made, when the state or a cluster is locked, and as findGap()
 */
export async function planAndResume(stack: Planning, file: string, command: 'deploy' | 'adopt'): Promise<ResumedPlan> {
  const first = await makePlan(stack, file);
  if (!stack.writes || stack.lacksDocker === true || stack.isWhole === true)
    return { ...first, isRepaired: false, unproven: [] };
  const resumed = await resumeStack(first, command);
  return { ...(resumed.isRepaired ? await makePlan(stack, file) : first), ...resumed };
}

/** Repairs the state from which `saved` was planned, if that is due. The plan is out of date then. */
export async function resumeStack(saved: SavedPlan, command: 'deploy' | 'adopt'): Promise<Resumption> {
  const { terraform, stack, env, note = printParagraph } = saved;
  const json = await saved.json();
  const result = { isRepaired: false, unproven: [] as string[] };
  // the subcommands of `state` take none of the user's arguments
  const ofState = { terraform, stack, env: { ...env, TF_CLI_ARGS: '' } };
  for (const planned of plannedClusters(json, stack.standalone)) {
    const { prefix, plan, mishap } = planned;
    const cluster = declarationOf(prefix, plan)?.cluster;
    // the review refuses these, and the plan is not whole
    if (cluster === undefined || plan.loss !== undefined || mishap !== undefined) continue;
    const isVouchedFor = command === 'adopt' && (namedPrefix() ?? prefix) === prefix;
    await withHookVariables(planned, async () => {
      const docker = openDocker();
      const look = async () => findGap(cluster, plan, docker, isVouchedFor);
      const { repair: isDue, needsAdopt = false } = await look();
      if (needsAdopt) result.unproven.push(prefix);
      if (isDue === undefined) return;
      // what another operator's deploy is creating looks the same
      await withMachines(prefix, commandName(command), async () => {
        await refuseNewerCluster(prefix, docker);
        const pulled = await runTerraform(['state', 'pull'], ofState);
        const { repair, newIdentity } = await look();
        if (repair === undefined) return;
        const file = join(dirname(saved.file), 'repaired.tfstate');
        writeFileSync(file, repairState(pulled, json, repair), { mode: 0o600 });
        // in the other order, a kill in between would leave a state that the servers refuse
        if (newIdentity !== undefined) await writeIdentity(prefix, newIdentity, docker);
        await runTerraform(['state', 'push', file], { ...ofState, stopsGracefully: true });
        result.isRepaired = true;
        const { taken } = repair;
        note(
          taken.length === 0
            ? `The Terraform state of stack ${stack.name} lags behind cluster ${prefix}, so the last steps of a deploy are repeated.`
            : `Taken into the Terraform state of stack ${stack.name}: ${listed(taken)}.`,
        );
      });
    });
  }
  return result;
}

/** The plan of the built-in app has one cluster, and that under its short addresses. */
function plannedClusters(json: string, standalone: string | undefined): PlannedCluster[] {
  if (standalone === undefined) return clustersIn(json);
  return [{ prefix: standalone, plan: readPlan(json), mishap: undefined, upstream: [] }];
}

function printParagraph(line: string): void {
  console.log(`${line}\n`);
}
