/** The reconciler's step that brings the data to the declared version of PostgreSQL, once all servers have its image. */
import type { Declaration } from '../../../cluster/declaration.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { oldestVersion } from '../../../cluster/postgres-version.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { runningVersion, runningVersionIn } from '../../access/data-versions.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { readServerRecords, recordsIfKnown, writeServerRecord } from '../../access/server-records.js';
import { upgradeRecord, upgradeTasks } from '../../access/upgrade-record.js';
import { primaryOf } from '../../access/view.js';
import { awaitPrimary } from '../../catalog/session.js';
import { UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { archiveNow, makeBackup } from '../backups/make-backup.js';
import { switchover } from '../leader/switchover.js';
import type { Run } from '../shared/step.js';
import { expectUpgradable, ofUpgrade } from './check.js';
import { convertCluster } from './convert.js';
import { findPinRefusals, pinsOf } from './extensions.js';
import { extensionPath, followUp } from './follow-up.js';
import { askSystemIdentifier } from './link-systems.js';
import { expectVerified } from './verified.js';

/** False if `seen` shows that upgradePostgres() has nothing to do. */
export function isUpgradeDue({ cluster: { server }, hook, seen }: Run): boolean {
  const version = versionOfImage(server.image);
  if (version === oldestVersion) return false;
  const [running, records] = [runningVersionIn(seen, server.image), recordsIfKnown(seen)];
  if (running === undefined || records === undefined) return true;
  if (running < version) return hook !== undefined;
  const record = records.get(upgradeRecord);
  return record?.version === version && record.left.length > 0;
}

/** Only a deploy begins an upgrade, since only that is reviewed. `start` does what is left of one. */
export async function upgradePostgres(run: Run): Promise<void> {
  const { cluster, catalog, hook, docker, report, withNewLive } = run;
  const { prefix, server } = cluster;
  const version = versionOfImage(server.image);
  if (version === oldestVersion) return;
  if ((await runningVersion(prefix, server.image, docker)) < version) {
    if (hook === undefined) return;
    await withNewLive(async (live) => upgrade(run, version, live, report));
  }
  const record = (await readServerRecords(prefix, docker)).get(upgradeRecord);
  if (record?.version !== version || record.left.length === 0) return;
  await withNewLive(async (live) => followUp({ cluster, catalog }, record, live, report));
  // the new Raft group has a new key
  await refreshSecrets(docker, prefix);
  run.healthy = undefined;
}

async function upgrade({ cluster, catalog }: Declaration, version: number, live: Live, report: Report): Promise<void> {
  // no earlier hook knows the declared databases
  const refusals = await findPinRefusals(pinsOf(catalog), cluster, await awaitPrimary(live), live.docker);
  if (refusals.length > 0) throw new UserError(ofUpgrade(refusals.map(terminalLine).join('\n       ')));
  await expectUpgradable(cluster, live, report);
  await expectVerified(live, report);
  const lowest = cluster.nodes[0]?.id;
  if (primaryOf(await readExistingCluster(live))?.id !== lowest)
    await report.step('the first server takes over', async (progress) =>
      switchover(live, { to: String(lowest), report: nestedReport(progress) }),
    );
  if (cluster.backup !== undefined) await makeBackup(live, { full: false, report });
  await beginPause(cluster, version, live, report);
}

/** All that follows the checks. The server with the lowest id must be the primary. */
export async function beginPause(cluster: HookCluster, version: number, live: Live, report: Report): Promise<void> {
  const query = await awaitPrimary(live);
  const rows = await query<{ key: string; value: string }>(
    // a deploy's pause would lose its limit in the new group
    `select key, value from pgraft_get_config() where key = 'cluster_name'
         or key = 'failover_enabled' and coalesce(current_setting('pgraft.pause_limit', true), '0') = '0'`,
    { searchPath: extensionPath },
  );
  const settings = Object.fromEntries(rows.map(({ key, value }) => [key, value]));
  const record = { version, formerSystem: await askSystemIdentifier(live), left: upgradeTasks, settings };
  await writeServerRecord(cluster.prefix, live.docker, upgradeRecord, record);
  // the pause archives the rest
  if (cluster.backup !== undefined) await archiveNow(live, report);
  await convertCluster(cluster, live, report);
}
