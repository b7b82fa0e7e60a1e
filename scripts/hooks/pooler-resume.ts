/**
 * Configures the poolers of a running cluster at the start of a deploy. The Pooler hook runs only at its end. Until then
 * a new pooler would lock clients out, and an old one would not follow a new server that is elected.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { messageOf } from '../lib/errors.js';
import { openReport } from '../lib/report.js';
import { resumePoolers, withPoolersLocked } from '../operations/deploy/resume-poolers.js';
import { withDeployedLive } from '../access/open.js';

await main(async () => {
  const { cluster } = readHookCall('pooler-resume', process.env);
  const report = openReport();
  // this deploy may be the one that repairs the cluster, so a failure must not stop it
  await withPoolersLocked(cluster.prefix, async () =>
    withDeployedLive(cluster, async (live) => resumePoolers(cluster, live, report)),
  ).catch((error: unknown) => {
    report.note(`the poolers are configured at the end of this deploy instead: ${messageOf(error)}`);
  });
  return 0;
});
