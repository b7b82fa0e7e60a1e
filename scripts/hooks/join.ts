/** Join runs after all servers are created. It forms the cluster, or verifies that it has formed and runs as declared. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { forgetFormerState } from '../migrations/former-files.js';
import { beginJoining, recordMachines } from '../state/deploy-record.js';
import { backUpState } from '../state/terraform-state.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { form } from '../operations/reconcile/form.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  const { cluster } = readHookCall('join', process.env);
  await backUpState(cluster.prefix);
  forgetFormerState(projectDirectory, cluster.prefix);
  // no other hook precedes a change of the backup settings alone, or the retry of a failed Join
  await checkAndPrepareDeploy(cluster);
  beginJoining(cluster.prefix);
  await reconcileHook('join', openReport(), form);
  recordMachines(cluster, { settled: true });
  return 0;
});
