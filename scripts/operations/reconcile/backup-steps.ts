/** The steps that keep the servers' backup settings, and what a recovery needs beside the backups. */
import { runningVersion } from '../../access/data-versions.js';
import { recordsIn } from '../../access/server-records.js';
import { nestedReport } from '../../lib/report.js';
import { recordSource } from '../../state/archive-source.js';
import { changeArchives } from '../backups/archive-record.js';
import { areBackupsAsDeclared, isSourceRecorded, sendBackupSettings } from '../backups/backup-settings.js';
import { awaitFirstBackup } from '../backups/first-backup.js';
import { useUpBeginEmpty } from '../backups/newest-archive.js';
import { areArchivesSealed, sealArchives } from '../backups/seal-archives.js';
import { storePasswords } from '../backups/stored-passwords.js';
import type { Work } from '../shared/step.js';

/** A roll alone does not run Join, and may change what the archive's data needs. */
export const records: Work = {
  reads: ['dataVersion', 'backupSettings'],
  isDue: ({ cluster, hook, seen }) =>
    !isSourceRecorded(cluster, seen) || (hook !== undefined && !areArchivesSealed(cluster.prefix, recordsIn(seen))),
  async apply({ cluster, hook, docker, report }) {
    const servers = { prefix: cluster.prefix, docker, containers: cluster.nodes.map(({ container }) => container) };
    const version = await runningVersion(cluster.prefix, cluster.server.image, docker);
    await changeArchives(servers, () => {
      recordSource(cluster, version);
    });
    // outside a hook, the step backups follows and seals
    if (hook !== undefined) await sealArchives(servers, { report, isOptional: true });
    return ['records'];
  },
};

export const backups: Work = {
  reads: ['dataVersion', 'backupSettings', 'backupPlan'],
  isDue: ({ cluster, seen }) => !areBackupsAsDeclared(cluster, seen),
  async apply({ cluster, hook, site, docker, report }) {
    const tools = { docker, report: hook === undefined ? nestedReport(() => undefined) : report };
    await sendBackupSettings(cluster, tools, site?.promotion?.plan?.acceptedAt);
    return ['records', 'backupSettings', 'backupPlan', 'view'];
  },
};

export const beginEmpty: Work = {
  isDue: ({ cluster }) => cluster.beginEmpty !== undefined,
  async apply(run) {
    await useUpBeginEmpty(run.cluster, run);
    return [];
  },
};

/** Only the store knows which passwords it has. */
export const storedPasswords: Work = {
  reads: ['tls'],
  isDue: ({ cluster }) => cluster.backup !== undefined,
  async apply({ cluster, docker, report, seen }) {
    await storePasswords(cluster.prefix, docker, report, seen);
    return [];
  },
};

/** Only in a deploy: the status that ends a `start` shows a backup that is still to come. */
export const firstBackup: Work = {
  isDue: ({ cluster: { backup }, hook }) => hook !== undefined && backup !== undefined && backup.schedule !== 'never',
  async apply({ report, withLive }) {
    await withLive(async (live) => awaitFirstBackup(live, report));
    return ['view'];
  },
};
