/** npm run update-postgres: makes the next deploy install the newest minor release of PostgreSQL. */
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
import { findReleases, requestRelease } from '../operations/deploy/update-postgres.js';
import { openDocker } from '../access/docker.js';
import { answeringEngines, openEngines } from '../access/engines.js';

export const command = openCommand('update-postgres').description(
  "Look for a newer minor release of the cluster's version of PostgreSQL; where there is one, the next deploy builds an image with it. No server is touched.",
);

export async function run(): Promise<number> {
  const settings = await withAppSettings(loadSettings(projectDirectory), imageSettings);
  return withOperation(settings.prefix, commandName('update-postgres'), async () => {
    await expectSameVersion(settings, openDocker());
    const look = async () => findReleases(settings, await answeringEngines(openEngines()));
    const { installed, newest } = await openReport().step("Debian's packages were checked", look);
    if (installed === newest) {
      console.log(
        `The image has PostgreSQL ${newest}, the newest release; ${commandName('plan')} tells whether every server has it.`,
      );
      return 0;
    }
    const before = installed === undefined ? '' : `; the image has ${installed}`;
    if ((await clusterInApp()) !== undefined) {
      console.log(
        `PostgreSQL ${newest} is available${before}. Set the prop postgresRelease to '${newest}', then run ${stackDeploy}.`,
      );
      return 0;
    }
    requestRelease(newest, settings.prefix);
    console.log(
      `PostgreSQL ${newest} is available${before}. The next deploy builds an image with it and replaces the servers one by one, ` +
        `standbys first. See ${commandName('plan')}, then ${commandName('start')}.`,
    );
    return 0;
  });
}
