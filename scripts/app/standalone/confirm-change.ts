/** Asks before npm start makes a change that is not Safe: a new shell may simply lack the variable of a setting. */
import { projectNoun } from '../../../base/commands.mjs';
import { catalogOf } from '../../../cluster/catalog.js';
import { hookCluster } from '../../../cluster/container-definition.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { openDocker } from '../../access/docker.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { seemsStandalone } from '../../lib/own-stack.js';
import { programDirectory } from '../../lib/paths.js';
import type { Progress } from '../../lib/progress.js';
import { ask } from '../../lib/question.js';
import { knownSecrets } from '../../state/secrets.js';
import { reviewText } from '../../plan/markdown.js';
import { withoutSecrets } from '../../plan/redact.js';
import { isDeclaredDifferently } from '../../plan/state.js';
import { readPlan } from '../../plan/terraform-plan.js';
import { removedRolesIn } from '../../operations/shared/removed-roles.js';
import type { PlannedChange } from './start.js';

const stays = 'nothing was deployed';

/**
 * A cluster that is new here may be another project's with the same prefix, so a Safe change of it is asked about too.
 *
 * @throws UserError unless the change is Safe or the user agrees; InterruptedError
 */
export async function confirmChange(change: PlannedChange, progress: Progress): Promise<void> {
  const { settings, isNewHere } = change;
  const { prefix } = settings;
  if (!seemsStandalone(prefix) || isFirstDeployUnfinished(prefix)) return;
  if (!isNewHere && !(await isEdited(change))) return;
  progress.working('The change is reviewed');
  const review = await change.review();
  if (review.level === 'none' || (review.level === 'safe' && !isNewHere)) return;
  progress.working('');
  // takes the spinner off the screen
  progress.print('');
  console.error(`${withoutSecrets(reviewText(review), knownSecrets(prefix))}\n`);
  const origin = isNewHere ? `Another ${projectNoun} has deployed cluster ${prefix}. ` : '';
  const answer = await ask(`${origin}Deploy this? [y/N] `, { output: process.stderr, interrupted: stays });
  if (/^y(es)?$/i.test(answer)) return;
  throw new UserError(
    `${stays}. If the review shows a change that you did not intend, the last deploy may have had a PGRAFT_ variable that this shell lacks; put that setting into the context of cdktf.json`,
  );
}

/** False if the deploy only repairs what the last one has declared, or is refused anyway. */
async function isEdited({ settings, plan }: PlannedChange): Promise<boolean> {
  const catalog = catalogOf(settings);
  if (!plan.isEmpty || (catalog?.drop.length ?? 0) > 0) {
    const planned = readPlan(await plan.json());
    if (planned.loss !== undefined) return false;
    const cluster = hookCluster(settings, imageTag(programDirectory, settings));
    if (isDeclaredDifferently(planned, { cluster, catalog })) return true;
  }
  // after a failed deploy, only the servers know which roles it has declared
  const records = await ifMajority(readServerRecords(settings.prefix, openDocker()));
  return records !== undefined && removedRolesIn(records, catalog).length > 0;
}
