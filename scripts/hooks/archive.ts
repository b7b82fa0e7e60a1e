/**
 * Archive runs when the Join of a cluster with backups is destroyed, which is before any server stops. Teardown cannot
 * do this work, because Terraform removes the servers in parallel with it.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { ancestorTerraform, isTearingDown } from '../lib/processes.mjs';
import { openReport } from '../lib/report.js';
import { archiveBeforeTeardown } from '../operations/backups/make-backup.js';

await main(async () => {
  const { prefix } = readHookCall('join', process.env).input;
  // a deploy also destroys Join, to replace it
  if (isTearingDown(ancestorTerraform())) await archiveBeforeTeardown(prefix, openReport());
  return 0;
});
