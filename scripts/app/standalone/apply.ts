/** Applies the saved plan of a standalone cluster, and notes the deploy in the checkout and on the servers. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { lossText, reportsLoss, reportsOwnBackups } from '../../../cluster/marker.js';
import { statePath } from '../../../cluster/state-path.js';
import { openDocker } from '../../access/docker.js';
import { whyUnreachable } from '../../access/engines.js';
import { InterruptedError, UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import { hasRemembered, markDeploy, type LastDeploy } from '../../operations/adoption/last-deploy.js';
import { rebuiltSerial } from '../../operations/adoption/rebuilt-state.js';
import { readPlan } from '../../plan/terraform-plan.js';
import { changeRecord } from '../../state/deploy-record.js';
import { stateRevision } from '../../state/terraform-state.js';
import type { SavedPlan } from '../saved-plan.js';
import type { TerraformLog } from './terraform-log.js';

/**
 * The caller holds the locks.
 *
 * @param last the servers' record of this folder's last deploy
 * @throws UserError when Terraform fails; InterruptedError
 */
export async function applyStandalone(
  plan: SavedPlan,
  cluster: HookCluster,
  { log, last }: { readonly log: TerraformLog; readonly last: LastDeploy | undefined },
): Promise<void> {
  const { prefix } = cluster;
  if (!plan.isEmpty && readPlan(await plan.json()).loss !== undefined) throw new UserError(lossText(cluster));
  const applies = await isWorthApplying(plan, prefix);
  if (applies || !hasRemembered(prefix, last)) await markDeploy(prefix, openDocker());
  if (applies) {
    changeRecord(prefix, { unfinished: true });
    await runApply(plan, cluster, log);
  }
  changeRecord(prefix, { unfinished: undefined });
}

/**
 * The apply of an empty plan only saves what Terraform has read from Docker. A rebuilt state lacks that, and a plan that
 * cannot ask Docker would replace its containers.
 */
async function isWorthApplying({ isEmpty }: SavedPlan, prefix: string): Promise<boolean> {
  return !isEmpty || (await stateRevision(statePath(projectDirectory, prefix)))?.serial === rebuiltSerial;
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
