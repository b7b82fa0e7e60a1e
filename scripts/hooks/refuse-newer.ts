/**
 * Fails if the cluster is newer than this program. It runs when Version is destroyed, which comes first in a deploy of
 * another version. A failed deploy leaves the state without Version, so run.mjs also runs this before other hooks.
 */
import { readHookCluster } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { hasPassedInThisRun } from '../state/deploy-record.js';
import { refuseNewerCluster } from '../operations/shared/version.js';

await main(async () => {
  const { prefix } = readHookCluster(process.env);
  if (!hasPassedInThisRun(prefix)) await refuseNewerCluster(prefix, openDocker());
  return 0;
});
