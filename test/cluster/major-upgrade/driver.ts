/**
 * A deploy from the end of its checks on, as a process that a test can kill. It runs in a copy of the project.
 *
 * usage: driver.ts [follow-up]
 */
import { hookCluster } from '../../../cluster/container-definition.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { loadSettings } from '../../../cluster/settings/load.js';
import { withLive } from '../../../scripts/access/open.js';
import { readServerRecords } from '../../../scripts/access/server-records.js';
import { upgradeRecord } from '../../../scripts/access/upgrade-record.js';
import { main } from '../../../scripts/lib/command.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { openReport } from '../../../scripts/lib/report.js';
import { followUp } from '../../../scripts/operations/upgrade/follow-up.js';
import { beginPause } from '../../../scripts/operations/upgrade/upgrade.js';

await main(async () => {
  const settings = loadSettings(projectDirectory);
  const cluster = hookCluster(settings, imageTag(projectDirectory, settings));
  await withLive(settings, async (live) => {
    await beginPause(cluster, settings.postgresVersion, live, openReport());
    const record = (await readServerRecords(cluster.prefix, live.docker)).get(upgradeRecord);
    if (process.argv[2] === 'follow-up' && record !== undefined)
      await followUp({ cluster }, record, live, openReport());
  });
  return 0;
});
