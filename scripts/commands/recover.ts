/** npm run recover: the last resort when no majority can come back. Restarts from the server with the newest data. */
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { isLost, machineName } from '../../cluster/hosts.js';
import { clusterTopology } from '../../cluster/topology.js';
import { withAppSettings } from '../app/find-cluster.js';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { prepareBackupsForRecovery } from '../operations/backups/backup-settings.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { restorePreference } from '../operations/leader/prefer.js';
import { describeSurvey, planRecovery } from '../operations/recovery/recover-plan.js';
import { recover } from '../operations/recovery/recover.js';
import { settleCertificates, settlePasswords } from '../operations/recovery/settle-passwords.js';
import { survey } from '../operations/recovery/survey.js';
import { refuseDemotedArchive, refusePassiveSite } from '../operations/sites/refuse-recovery.js';
import { paintFor } from '../status/format.js';
import { withLive, type Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import { borrowSecrets, ofCommand } from '../access/recover-secrets.js';
import { statusPage } from '../status/status-page.js';
import { copyTls } from '../access/server-tls.js';
import { pickNode } from '../access/view.js';
import { shareSettings } from '../operations/recovery/share-settings.js';

export const command = openCommand('recover')
  .description(
    'Rebuild the cluster from the server with the newest data. This is the last resort, when a majority of the servers is lost for good.',
  )
  .argument(
    '[server]',
    "that server's name (replica1), container or id; without it, the command only shows how new each server's data is",
    serverArgument,
  )
  .option('--dry-run', 'show what would be done, and change nothing')
  .addHelpText(
    'after',
    `
Commits that only the lost servers had are gone afterwards. The command refuses while a majority of the servers still
has its data. If it is interrupted, run it again. See docs/reference/commands.md.`,
  );

export async function run(): Promise<number> {
  const [given] = command.args;
  const { dryRun = false } = command.opts<{ dryRun?: boolean }>();
  const settings = loadSettings(projectDirectory);
  const report = openReport();
  const work = async (live: Live) => {
    await refusePassiveSite(live);
    const view = await readExistingCluster(live);
    const surveyed = await survey(live, view);
    for (const line of describeSurvey(surveyed)) report.note(line);
    for (const line of surveyed.missingDisks ?? []) report.note(`warning: ${line}`);
    const plan = planRecovery(surveyed, given === undefined ? undefined : pickNode(surveyed.servers, given));
    if (plan.kind === 'stop') throw new UserError(plan.reason);
    await refuseDemotedArchive(live, plan.chosen.container, report);
    const others = plan.others.map(({ container }) => container).join(', ');
    if (dryRun) {
      const rest = others === '' ? '' : `; ${others} would be added to it, their data rewound or cloned as needed`;
      report.note(
        plan.kind === 'add'
          ? `${others} would be added to the group of ${plan.chosen.container}, their data rewound or cloned as needed: nothing was changed`
          : `${plan.chosen.container} would start a new group, in a term above ${plan.term}${rest}: nothing was changed`,
      );
      return 0;
    }
    const declared = await withAppSettings(settings, ['nodes', 'postgresPort', 'raftPort', 'backup']);
    const cluster = { ...clusterTopology(declared), backup: declared.backup };
    const lost = view.machines?.filter(isLost).map(machineName) ?? [];
    if (lost.length > 0)
      report.note(
        `warning: keep ${lost.join(', ')} off the network until the data there is wiped: if a majority of the old servers came back, ` +
          `they would accept writes as a second cluster until they reach a recovered server`,
      );
    // an emptied server needs it to reach the others
    await copyTls(live.prefix, live.docker);
    await prepareBackupsForRecovery(plan, cluster, { docker: live.docker, report });
    const secrets = await borrowSecrets(live.docker, live.prefix, { ...ofCommand, withVerifiers: false });
    // before an emptied server starts, because a library may read its settings only then
    await shareSettings(plan.chosen.container, plan.others, { docker: live.docker, report });
    const settle = async () => settlePasswords(live, plan.chosen.container, report);
    const recovered = await recover(plan, cluster, { ...live, secrets }, report, settle);
    await settleCertificates(live, report);
    await restorePreference(live, recovered, report);
    console.log(`\n${statusPage(recovered, paintFor(process.stdout))}\n`);
    return 0;
  };
  // read-only runs need no lock
  if (dryRun || given === undefined) return withLive(settings, work);
  return changeCluster('recover', `${commandName('recover')} ${given}`, work, { stoppable: false });
}
