/**
 * Configures new pooler containers of a running cluster immediately. The Pooler hook runs only after a roll of the
 * servers, and clients would be locked out until then.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { messageOf } from '../lib/errors.js';
import { openReport } from '../lib/report.js';
import { readSecrets, secretsPath } from '../lib/secrets.js';
import { configurePoolers } from '../operations/companions.js';
import { withLive } from '../status/open.js';

await main(async () => {
  const { cluster } = readHookCall('pooler-resume', process.env);
  if (readSecrets(secretsPath(cluster.prefix))?.formed !== true) return 0;
  const report = openReport();
  // this deploy may be the one that repairs the cluster, so a failure must not stop it
  await withLive(cluster, async (live) => configurePoolers(cluster, live, report)).catch((error: unknown) => {
    report.note(`the poolers are configured at the end of this deploy instead: ${messageOf(error)}`);
  });
  return 0;
});
