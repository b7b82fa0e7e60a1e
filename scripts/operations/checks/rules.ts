/**
 * The rules by which a deploy is refused before any server is touched, in order. The hooks apply them
 * (prepare-deploy.ts), and so does plan review, also from the state alone (plan-checks.ts).
 *
 * Three checks are no rows. For each, the hook and the review call the same function:
 * - isNewerCluster() also stops a destroy and every command, and comes before a hook writes what the rules have found.
 * - findObstacles(), for objects that the state lacks, holds only after Guard has swept those of a killed first deploy.
 *   The ports and the shortages that Guard finds with them are the row `host`.
 * - findPoolerRefusals() applies only if Terraform replaces the poolers, and must come before it removes them.
 */
import { fileProblems } from '../../../cluster/declared-packages.js';
import { isActive } from '../../../cluster/hosts.js';
import { activeEngines } from '../../access/engines.js';
import { ifMajority } from '../../access/server-records.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { compareHeartbeat } from '../settings/heartbeat-url.js';
import { findForeignFiles } from '../machines/package-files.js';
import { checkMachines } from '../machines/preflight.js';
import { siteRefusal } from '../sites/rules.js';
import { tryTls } from '../tls/users-certificate.js';
import { checkBackupChoice, lacksBackupChoice } from './backup-check.js';
import { checkData, checkPostgresVersion, checkUpgrade } from './data-checks.js';
import { markedRefusals } from './expect-machines.js';
import { checkRestore, checkSource } from './first-data-checks.js';
import { checkHost } from './host-check.js';
import { checkMarker } from './marker-check.js';
import { checkOwnBackups } from './own-backups-check.js';
import { trySettings } from './trial.js';
import type { Rule } from './walk-rules.js';
import { afresh } from '../../lib/one-reading.js';

const table = [
  {
    name: 'package files',
    about: 'the files in packages',
    concerns: ({ server }) => server.packageFiles !== undefined,
    needs: [],
    gives: 'files',
    check: async ({ cluster }) => Promise.resolve({ refusals: fileProblems(cluster.server.packageFiles) }),
  },
  {
    name: 'machines',
    about: 'the machines',
    concerns: ({ machines }) => machines !== undefined,
    needs: ['docker'],
    gives: 'machines',
    check: async ({ cluster, docker }) => checkMachines(cluster, docker),
  },
  {
    name: 'package architecture',
    about: 'the architecture of the files in packages',
    concerns: ({ server }) => server.packageFiles !== undefined,
    needs: ['machines'],
    check: async ({ cluster, docker }) => ({
      refusals: await findForeignFiles(cluster.server, activeEngines(docker).engines),
    }),
  },
  { name: 'marker', about: "the servers' identity", needs: ['docker'], gives: 'servers', check: checkMarker },
  {
    name: 'leaving',
    about: 'the removal of machines',
    concerns: ({ machines = [] }) => !machines.every(isActive),
    needs: ['machines', 'servers'],
    check: async ({ cluster, docker }) => ({ refusals: await markedRefusals(cluster, docker) }),
  },
  {
    name: 'heartbeat',
    about: 'the URL of the heartbeat',
    concerns: ({ heartbeat }) => heartbeat !== undefined,
    needs: ['machines', 'servers'],
    check: async ({ cluster, docker }) => {
      // this deploy may be the one that brings the servers back
      const compared = await ifMajority(compareHeartbeat(cluster, docker));
      if (compared === undefined)
        return { unchecked: ['Whether the servers have the URL of the heartbeat: no majority of them answers.'] };
      return { refusals: [compared.refusal ?? []].flat() };
    },
  },
  {
    name: 'backup choice',
    about: 'the setting backup',
    concerns: lacksBackupChoice,
    needs: ['machines', 'servers'],
    check: checkBackupChoice,
  },
  {
    name: 'postgres version',
    about: 'the version of PostgreSQL',
    needs: ['files', 'machines', 'servers'],
    gives: 'data',
    check: checkPostgresVersion,
  },
  { name: 'host', about: 'the ports, the memory, the disk', needs: ['data'], check: checkHost },
  {
    name: 'own backups',
    about: 'the archives in the backup store',
    concerns: ({ backup, machines }) => backup !== undefined || machines === undefined,
    needs: ['data'],
    check: checkOwnBackups,
  },
  {
    name: 'settings',
    about: 'the settings',
    needs: ['data', 'image'],
    withoutImage: 'Whether the image builds, and PostgreSQL starts in it with these settings: it is not built yet.',
    check: async (deploy) => ((await deploy.isTrialDue()) ? trySettings(deploy.cluster, deploy) : {}),
  },
  {
    name: 'site',
    about: "the cluster's part among sites",
    needs: ['data'],
    check: async ({ cluster, site }) => ({ refusals: [siteRefusal(cluster, await site()) ?? []].flat() }),
  },
  {
    name: 'certificate',
    about: 'the certificate',
    concerns: ({ tls }) => tls?.certificate !== undefined,
    needs: ['data'],
    check: async (deploy) => tryTls(deploy.cluster, deploy, await deploy.isBuilt()),
  },
  // late, and never taken from an earlier deploy: the data changes, also during a build
  { name: 'data', about: 'what the data needs', needs: ['data'], check: checkData },
  { name: 'upgrade', about: 'a major upgrade', needs: ['data', 'primary'], check: checkUpgrade },
  {
    name: 'source',
    about: 'the archive of standbyOf',
    concerns: ({ standbyOf }) => standbyOf !== undefined,
    needs: ['data', 'image'],
    withoutImage: 'Whether the archive of standbyOf can be read: the image is not built yet.',
    isBare: true,
    check: checkSource,
  },
  {
    name: 'restore',
    about: 'the restore',
    concerns: (cluster) => requestedRestore(cluster) !== undefined,
    needs: ['servers'],
    isBare: true,
    // the deploy forgets the lost cluster by its answer
    check: async (deploy) => afresh(async () => checkRestore(deploy)),
  },
] as const satisfies readonly Rule[];

export type RuleName = (typeof table)[number]['name'];

export const rules: readonly Rule[] = table;
