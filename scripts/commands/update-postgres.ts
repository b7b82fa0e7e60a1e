/** npm run update-postgres: finds the newest minor release of PostgreSQL, and the fixes that the images lack. */
import { commandName } from '../../base/commands.mjs';
import { imageSettings } from '../../cluster/image-tag.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { clusterInApp, withAppSettings } from '../app/find-cluster.js';
import { openCommand } from '../lib/command-line.js';
import { withOperation } from '../lib/operation.js';
import { stackDeploy } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { expectSameVersion } from '../operations/shared/version-change.js';
import { findNewerPackages, lookupLines, patchAdvice } from '../operations/deploy/newer-packages.js';
import { findReleases, requestRelease, type Releases } from '../operations/deploy/update-postgres.js';
import { openDocker } from '../access/docker.js';
import { answeringEngines, openEngines } from '../access/engines.js';

export const command = openCommand('update-postgres')
  .description(
    'Look for a newer minor release of PostgreSQL, and for newer versions of the other packages in the images. The command prints how to deploy them, and changes no server.',
  )
  .addHelpText(
    'after',
    `
In your own stack, make the edit that the command prints, and then deploy. For a standalone cluster, the command
records a newer release of PostgreSQL, and the next deploy installs that release.`,
  );

export async function run(): Promise<number> {
  const settings = await withAppSettings(loadSettings(projectDirectory), imageSettings);
  return withOperation(settings.prefix, commandName('update-postgres'), async () => {
    await expectSameVersion(settings, openDocker());
    const { releases, lookups } = await openReport().step("Debian's packages were checked", async () => {
      const docker = await answeringEngines(openEngines());
      return {
        releases: await findReleases(settings, docker),
        lookups: await findNewerPackages(settings.prefix, docker),
      };
    });
    const isInApp = (await clusterInApp()) !== undefined;
    offerRelease(releases, settings.prefix, isInApp);
    for (const line of lookups.flatMap(lookupLines)) console.log(line);
    if (lookups.some(({ newer }) => newer.length > 0)) console.log(patchAdvice(settings, isInApp));
    return 0;
  });
}

function offerRelease({ installed, newest }: Releases, prefix: string, isInApp: boolean): void {
  if (installed === newest) {
    console.log(
      `The image has PostgreSQL ${newest}, the newest release; ${commandName('plan')} tells whether every server has it.`,
    );
    return;
  }
  const before = installed === undefined ? '' : `; the image has ${installed}`;
  if (isInApp) {
    console.log(
      `PostgreSQL ${newest} is available${before}. Set the prop postgresRelease to '${newest}', then run ${stackDeploy}.`,
    );
    return;
  }
  requestRelease(newest, prefix);
  console.log(
    `PostgreSQL ${newest} is available${before}. The next deploy builds an image with it and replaces the servers one by one, ` +
      `standbys first. See ${commandName('plan')}, then ${commandName('start')}.`,
  );
}
