/**
 * What `deploy` does with the stack in a directory, without the review, which would ask Docker.
 *
 * usage: driver.ts <directory>
 */
import { join } from 'node:path';
import { applyPlan } from '../../../scripts/app/apply-plan.js';
import { logOnTerminal } from '../../../scripts/app/deploy-log.js';
import { withoutClusterResources } from '../../../scripts/app/quiet-lines.js';
import { runTerraform } from '../../../scripts/app/run-terraform.js';
import { main } from '../../../scripts/lib/command.js';
import { $ } from '../../../scripts/lib/shell.js';
import { changesOnly } from '../../../scripts/lib/terraform-plan.js';
import { findTerraform } from '../../../scripts/lib/terraform.js';
import { clusterResourcesIn } from '../../../scripts/plan/clusters.js';

const [directory = ''] = process.argv.slice(2);

await main(async () => {
  const terraform = await findTerraform($);
  const env = { ...process.env, TF_IN_AUTOMATION: '1', CHECKPOINT_DISABLE: '1' };
  const stack = { name: 'platform', directory, clusters: [], warnings: [] };
  const file = join(directory, 'tfplan');
  const run = async (...args: string[]) => runTerraform(args, { terraform, stack, env });
  const text = changesOnly(await run('plan', '-input=false', '-no-color', `-out=${file}`));
  const own = clusterResourcesIn(await run('show', '-json', file));
  const home = join(directory, '.pgraft');
  const log = logOnTerminal(text, [], [{ prefix: 'shop', home }], home);
  console.log(log ? withoutClusterResources(text, own) : text);
  console.log(`process ${process.pid} applies`);
  await applyPlan({ terraform, stack, env, file, own }, log);
  return 0;
});
