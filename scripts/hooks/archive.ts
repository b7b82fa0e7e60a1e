/**
 * Archive runs when the Join of a cluster with backups is destroyed, which is before any server stops. Teardown cannot
 * do this work, because Terraform removes the servers in parallel with it.
 */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { ancestorTerraform, isTearingDown } from '../lib/processes.mjs';
import { openReport } from '../lib/report.js';
import { closeArchives } from '../state/archives.js';
import { openDocker } from '../access/docker.js';
import { saveArchives } from '../operations/backups/archive-record.js';
import { archiveBeforeTeardown } from '../operations/backups/make-backup.js';

await main(async () => {
  const { prefix } = readHookCall('join', process.env).input;
  // a deploy also destroys Join, to replace it
  if (!isTearingDown(ancestorTerraform())) return 0;
  const report = openReport();
  await archiveBeforeTeardown(prefix, report);
  // Veto is missing until a deploy of this version has run to its end
  await saveArchives({ prefix, docker: openDocker() }, report);
  // Teardown may have done that already
  closeArchives(prefix);
  return 0;
});
