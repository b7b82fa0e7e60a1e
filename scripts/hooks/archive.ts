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
import { markDestroyed } from '../operations/backups/destroy-mark.js';
import { archiveBeforeTeardown } from '../operations/backups/make-backup.js';

await main(async () => {
  const { input, cluster } = readHookCall('join', process.env);
  const { prefix } = input;
  // a deploy also destroys Join, to replace it
  if (!isTearingDown(ancestorTerraform())) return 0;
  const report = openReport();
  const isArchived = await archiveBeforeTeardown(prefix, report);
  // Veto is missing until a deploy of this version has run to its end
  const docker = openDocker();
  await saveArchives({ prefix, docker }, report);
  // also after Veto, whose mark the last WAL would void if the destroy is slow
  if (isArchived) await markDestroyed(cluster, { docker, report });
  // Teardown may have done that already
  closeArchives(prefix);
  return 0;
});
