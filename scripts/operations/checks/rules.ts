/**
 * The rules by which a deploy is refused before any server is touched, in order. The hooks apply them
 * (prepare-deploy.ts), and so does plan review, also from the state alone (plan-checks.ts).
 *
 * A rule decides from one observation of the cluster (pending-deploy.ts). Those that are `async` also try something, such
 * as the settings in a temporary container, or read what no observation holds, such as the backup store.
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
import { RecordsUnansweredError } from '../../access/server-records.js';
import { siteIfKnown } from '../../access/site.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { heartbeatChangeIn } from '../settings/heartbeat-url.js';
import { findForeignFiles } from '../machines/package-files.js';
import { siteRefusal } from '../sites/rules.js';
import { tryTls } from '../tls/users-certificate.js';
import { checkBackupChoice, lacksBackupChoice } from './backup-check.js';
import { checkData, checkPostgresVersion, checkUpgrade } from './data-checks.js';
import { markedRefusals } from './expect-machines.js';
import { checkFirewall, lacksOwnFirewall } from './firewall-check.js';
import { checkRestore, checkSource } from './first-data-checks.js';
import { checkHost } from './host-check.js';
import { checkMarker } from './marker-check.js';
import { checkOwnBackups } from './own-backups-check.js';
import type { PendingDeploy } from './pending-deploy.js';
import { checkSignals } from './signal-check.js';
import type { Declared, Rule } from './walk-rules.js';

const table = [
  {
    name: 'package files',
    about: 'the files in packages',
    concerns: ({ server }) => server.packageFiles !== undefined,
    needs: [],
    gives: 'files',
    check: ({ cluster }: Declared) => ({ refusals: fileProblems(cluster.server.packageFiles) }),
  },
  {
    name: 'machines',
    about: 'the machines',
    concerns: ({ machines }) => machines !== undefined,
    needs: ['docker'],
    gives: 'machines',
    check: ({ ofMachines }: PendingDeploy) => ofMachines,
  },
  {
    name: 'package architecture',
    about: 'the architecture of the files in packages',
    concerns: ({ server }) => server.packageFiles !== undefined,
    needs: ['machines'],
    check: async ({ cluster, docker }: PendingDeploy) => ({
      refusals: await findForeignFiles(cluster.server, activeEngines(docker).engines),
    }),
  },
  { name: 'marker', about: "the servers' identity", needs: ['docker'], gives: 'servers', check: checkMarker },
  {
    name: 'leaving',
    about: 'the removal of machines',
    concerns: ({ machines = [] }) => !machines.every(isActive),
    needs: ['machines', 'servers'],
    check: async ({ cluster, docker }: PendingDeploy) => ({ refusals: await markedRefusals(cluster, docker) }),
  },
  // before every step that runs PostgreSQL or settles an upgrade, because those hang without signals
  {
    name: 'signals',
    about: "the containers' signals",
    needs: ['machines', 'servers'],
    gives: 'machines',
    check: checkSignals,
  },
  {
    name: 'heartbeat',
    about: 'the URL of the heartbeat',
    concerns: ({ heartbeat }) => heartbeat !== undefined,
    needs: ['machines', 'servers'],
    check: ({ cluster, seen }: PendingDeploy) => {
      try {
        return { refusals: [heartbeatChangeIn(cluster, seen).refusal ?? []].flat() };
      } catch (error) {
        if (!(error instanceof RecordsUnansweredError)) throw error;
        // this deploy may be the one that brings the servers back
        return { unchecked: ['Whether the servers have the URL of the heartbeat: no majority of them answers.'] };
      }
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
    name: 'firewall',
    about: "the machines' firewall",
    concerns: lacksOwnFirewall,
    needs: ['machines', 'servers'],
    check: checkFirewall,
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
    check: async ({ isTrialDue, trial }: PendingDeploy) => (isTrialDue ? trial() : {}),
  },
  {
    name: 'site',
    about: "the cluster's part among sites",
    needs: ['data'],
    check: ({ cluster, seen }: PendingDeploy) => ({ refusals: [siteRefusal(cluster, siteIfKnown(seen)) ?? []].flat() }),
  },
  {
    name: 'certificate',
    about: 'the certificate',
    concerns: ({ tls }) => tls?.certificate !== undefined,
    needs: ['data'],
    check: async (deploy: PendingDeploy) => tryTls(deploy.cluster, deploy, deploy.isBuilt),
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
    check: checkRestore,
  },
] as const satisfies readonly Rule[];

export type RuleName = (typeof table)[number]['name'];

export const rules: readonly Rule[] = table;
