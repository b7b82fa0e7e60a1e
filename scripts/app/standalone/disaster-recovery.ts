/** `npm run restore` under the cluster's own prefix: a deploy of the declared cluster that begins with a backup. */
import { commandName } from '../../../base/commands.mjs';
import { hookCluster } from '../../../cluster/container-definition.js';
import { isOwnApp } from '../../../cluster/settings/load.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { inheritedSettings } from '../../state/archive-source.js';
import { changeRecord, isDeployUnfinished } from '../../state/deploy-record.js';
import { UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import type { Progress } from '../../lib/progress.js';
import { exactTime, type RecoveryTarget } from '../../operations/backups/recovery-target.js';
import { progressReport } from '../../lib/report.js';
import { openDocker } from '../../access/docker.js';
import type { ClusterView } from '../../access/view.js';
import { startCluster, type StartOptions } from './start.js';
import { findData } from '../../operations/backups/find-data.js';
import { forgetLostCluster } from '../../operations/backups/pending-restore.js';
import { findSource } from '../../operations/backups/restore-source.js';
import { buildServer, expectRestorable } from '../../operations/backups/restore.js';
import { admit, refuseWhileChanging } from '../../operations/entry/enter.js';

/** @throws UserError, before anything is created if the cluster has data or the backup is not there; InterruptedError */
export async function recoverFromDisaster(
  settings: ClusterSettings,
  { moment, ...given }: RestoreRequest & { readonly moment: RecoveryTarget },
  { progress, output }: Pick<StartOptions, 'output'> & { readonly progress: Progress },
): Promise<ClusterView> {
  const { prefix } = settings;
  if (isOwnApp(projectDirectory))
    throw new UserError(
      `--as ${prefix}: cluster ${prefix} is declared in the code of your CDKTF app, so only a deploy of that app can create it again. To recover it from its backups, give the construct restoreFrom: { to: 'latest' } and deploy, or choose another name for a copy`,
    );
  const report = progressReport(progress);
  const docker = openDocker();
  expectRestorable(moment, Date.now());
  await admit('restore', prefix, docker);
  // a resumed restore must have the same target, also after "10 minutes ago"
  const to = moment.kind === 'time' ? exactTime(moment) : given.to;
  const request = { ...given, to };
  // recorded as soon as there is known to be no data: whatever fails later, npm start then creates no empty cluster
  const recordEarly = () => {
    refuseWhileChanging(prefix);
    changeRecord(prefix, { restore: request });
  };
  if ((await docker.objects(prefix)).volumes.length === 0) recordEarly();
  const cluster = hookCluster(settings, (await buildServer(settings, report)).image);
  const expectNoData = async () => {
    const volume = await findData(cluster, docker);
    if (volume === undefined) return;
    const resume = isDeployUnfinished(prefix)
      ? `${commandName('start')} resumes an interrupted restore or deploy. Otherwise `
      : '';
    throw new UserError(
      `--as ${prefix}: volume ${volume} holds the cluster, which is never overwritten; ${resume}choose another name for a copy, ` +
        `or first give up its data with ${commandName('destroy')}, which keeps the backups`,
    );
  };
  await expectNoData();
  recordEarly();
  const { archive } = await findSource(cluster, request, docker);
  const missing = Object.keys(inheritedSettings(archive, settings));
  if (missing.length > 0)
    report.note(`warning: the cluster had the settings ${missing.join(', ')}, and they are not declared now`);
  return startCluster(settings, {
    report,
    output,
    isRestored: true,
    confirm: async () => {
      // again, now that no other command can deploy
      await expectNoData();
      changeRecord(prefix, { restore: { ...request, archive: archive.name } });
      forgetLostCluster(prefix);
      progress.working('Terraform creates the servers, and the first one gets the backup');
    },
  });
}
