/**
 * Ensures that the image exists and PostgreSQL starts in it with the declared settings, before any server is touched.
 *
 * Terraform cannot express this order: it destroys dependent servers before it changes a resource (decision 0002). So
 * every hook that precedes a change to a server calls this. The first caller does the work, and the others wait.
 */
import { join } from 'node:path';
import { readRecord, recordPath } from '../../cluster/cluster-record.js';
import { trialHash } from '../../cluster/container-definition.js';
import type { HookCluster } from '../../cluster/hook-input.js';
import { withLock } from '../../setup/lock.mjs';
import { hasImage } from '../lib/capacity.js';
import { changeRecord } from '../lib/deploy-record.js';
import { messageOf, UserError } from '../lib/errors.js';
import { clusterDirectory, projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { ownerOfRun } from '../lib/rolling-update-lock.js';
import { $ } from '../lib/shell.js';
import { openDocker } from '../status/docker.js';
import { buildCompanionImage, buildImage } from './build-image.js';
import { trialTitle } from './deploy-lines.js';
import { repairLogins, trySettings, tryStore, type TrialTools } from './trial.js';

const quiet = () => undefined;
/** Seconds to wait for the first caller to build and try the image. */
const patience = 3_600;

/** @throws UserError when the build fails or PostgreSQL refuses the settings; no server was touched */
export async function expectTried(
  cluster: HookCluster,
  tools: TrialTools = { $, docker: openDocker($), report: openReport() },
): Promise<void> {
  const { prefix, server } = cluster;
  const settings = trialHash(cluster);
  const run = ownerOfRun();
  await withLock(
    join(clusterDirectory(prefix), 'trial.lock'),
    async () => {
      const { tried } = readRecord(recordPath(projectDirectory, prefix));
      if (tried?.settings === settings) {
        const { problem, run: earlier } = tried;
        if (problem !== undefined && earlier?.pid === run.pid && earlier.started === run.started)
          throw new UserError(problem);
        if (problem === undefined && (await hasImage(server.image, tools.$))) return;
      }
      try {
        await buildImage(server, tools);
        // build now: clients are disconnected while a pooler is replaced, and must not wait for a build too
        if (cluster.poolers !== undefined) await buildCompanionImage('pooler', tools);
        if (cluster.exporter !== undefined) await buildCompanionImage('exporter', tools);
        await tools.report.step(trialTitle, async () => trySettings(cluster, tools));
        await tryStore(cluster, tools);
        await repairLogins(cluster, tools);
        changeRecord(prefix, { tried: { settings } });
      } catch (error) {
        changeRecord(prefix, { tried: { settings, problem: messageOf(error), run } });
        throw error;
      }
    },
    quiet,
    patience,
  );
}
