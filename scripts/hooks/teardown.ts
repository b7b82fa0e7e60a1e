/** Teardown runs at the start of a destroy. It deletes this machine's records of the cluster, whose volumes go too. */
import { readHookCall } from '../../cluster/hook-input.js';
import { closeArchives } from '../state/archives.js';
import { main } from '../lib/command.js';
import { changeRecord, rememberSettings } from '../state/deploy-record.js';
import { ancestorTerraform, isTearingDown } from '../lib/processes.mjs';
import { refuseWhileProtected } from '../access/protection.js';
import { removeSecrets, secretsPath } from '../state/secrets.js';
import { openReport } from '../lib/report.js';
import { removeTemporaryServers } from '../operations/backups/database/temporary-server.js';
import { markWithoutVeto } from '../operations/backups/destroy-mark.js';
import { stopAbandonedRestore } from '../operations/backups/pending-restore.js';
import { sweepFirstDeploy } from '../operations/deploy/sweep.js';
import { sweepBeforeTeardown } from '../operations/deploy/sweep-unmanaged.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { openDocker } from '../access/docker.js';
import { forgetFormerState } from '../migrations/former-files.js';
import { projectDirectory } from '../lib/paths.js';

await main(async () => {
  const { input, cluster } = readHookCall('teardown', process.env);
  const { prefix } = input;
  if (!isTearingDown(ancestorTerraform())) {
    console.log('not a destroy of the whole cluster: the servers leave one by one');
    return 0;
  }
  const docker = openDocker();
  await holdMachinesForRun(cluster, docker);
  // Veto is missing until a deploy has run to its end
  await refuseWhileProtected({ prefix, protectData: false }, docker);
  await markWithoutVeto(cluster, { docker, report: openReport() });
  // an unmanaged container would keep Terraform from removing its volume
  await stopAbandonedRestore(prefix, docker);
  await sweepFirstDeploy(prefix, ['container', 'volume', 'network'], docker);
  await sweepBeforeTeardown(cluster, docker);
  // a killed restore of one database has left these
  await Promise.all(docker.engines.map(async (engine) => removeTemporaryServers(engine, prefix)));
  forgetFormerState(projectDirectory, prefix);
  changeRecord(prefix, {
    firstDeploy: undefined,
    unmanaged: undefined,
    lastDeploy: undefined,
    failoverPaused: undefined,
    tried: undefined,
    restore: undefined,
    version: undefined,
  });
  // plain cdktf keeps settings.json, and the next cluster of this name must not need a port that the user never chose
  rememberSettings(prefix, { pagePort: undefined });
  // if the destroy is interrupted, the secrets can be read back from a remaining server
  removeSecrets(secretsPath(prefix));
  closeArchives(prefix);
  console.log(`cluster ${prefix} is torn down: its servers go at once, with their data`);
  return 0;
});
