/** Applies the saved plan of a standalone cluster, and notes the deploy in the checkout and on the servers. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { lossText, reportsLoss, reportsOwnBackups } from '../../../cluster/marker.js';
import { openDocker } from '../../access/docker.js';
import { whyUnreachable } from '../../access/engines.js';
import { InterruptedError, UserError } from '../../lib/errors.js';
import { markDeploy } from '../../operations/adoption/last-deploy.js';
import { readPlan } from '../../plan/terraform-plan.js';
import { changeRecord } from '../../state/deploy-record.js';
import type { SavedPlan } from '../saved-plan.js';
import { openTerraformLog, type TerraformLog } from './terraform-log.js';

/**
 * The caller holds the locks. Terraform is not started for an empty plan.
 *
 * @param output gets each line that Terraform has printed
 * @throws UserError when Terraform fails; InterruptedError
 */
export async function applyStandalone(
  plan: SavedPlan,
  cluster: HookCluster,
  output: (line: string) => void,
): Promise<void> {
  const { prefix } = cluster;
  const log = openTerraformLog(prefix, output);
  log.add([...plan.text.split('\n'), '']);
  if (!plan.isEmpty && readPlan(await plan.json()).loss !== undefined) throw new UserError(lossText(cluster));
  await markDeploy(prefix, openDocker());
  if (!plan.isEmpty) {
    changeRecord(prefix, { unfinished: true });
    await runApply(plan, cluster, log);
  }
  changeRecord(prefix, { unfinished: undefined });
}

async function runApply(plan: SavedPlan, cluster: HookCluster, log: TerraformLog): Promise<void> {
  const docker = openDocker();
  const { status, interruptedBy, cause } = await log.run(['apply', '-input=false', '-no-color', plan.file], plan);
  if (status === 0) return;
  if (interruptedBy !== undefined) {
    throw new InterruptedError(
      interruptedBy,
      `interrupted: what was made so far stays; ${commandName('start')} resumes from there, ` +
        `and ${commandName('destroy')} removes the whole cluster with all its data`,
    );
  }
  // running it again would not help
  if (reportsLoss(cause)) throw new UserError(lossText(cluster));
  if (reportsOwnBackups(cause)) throw new UserError(cause);
  const why = (await whyUnreachable(docker)) ?? cause;
  throw new UserError(
    `${why}\n${commandName('start')} resumes from there; the full Terraform output is in ${log.path}`,
  );
}
