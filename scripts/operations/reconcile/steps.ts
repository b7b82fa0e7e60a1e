/** Everything that brings a formed cluster to what is declared, in order. The same steps create and repair. */
import { programVersion } from '../../../base/version.mjs';
import { openWatch } from '../../access/read.js';
import { runningVersion } from '../../access/data-versions.js';
import { applyCatalog } from '../../catalog/apply.js';
import { nothingDeclared } from '../../catalog/removed-roles.js';
import { recordSource } from '../../state/archive-source.js';
import { readProtection } from '../../access/protection.js';
import { findTls } from '../../access/server-tls.js';
import { isPassive } from '../../access/site.js';
import { isRefusal } from '../../lib/errors.js';
import { nestedReport } from '../../lib/report.js';
import { afresh } from '../../lib/one-reading.js';
import { enforceCertificates } from '../access/client-authorities.js';
import { enforceAccess } from '../access/enforce.js';
import { changeArchives } from '../backups/archive-record.js';
import { sendBackupSettings } from '../backups/backup-settings.js';
import { awaitFirstBackup } from '../backups/first-backup.js';
import { useUpBeginEmpty } from '../backups/newest-archive.js';
import { sealArchives } from '../backups/seal-archives.js';
import { storePasswords } from '../backups/stored-passwords.js';
import { hasCredentials, updateCredentialsAuthority } from '../credentials/write-credentials.js';
import { applyProtection } from '../protection/protect.js';
import { updateExtensions } from '../extensions/update-extensions.js';
import { reportFirstCall, warnOfFailedCall } from '../settings/first-call.js';
import { applyHeartbeat } from '../settings/heartbeat-url.js';
import { preferPrimary } from '../leader/prefer.js';
import { spreadPasswords } from '../shared/spread-passwords.js';
import { enforceSettings } from '../members/enforce-settings.js';
import { renewCredentials } from '../recovery/settle-passwords.js';
import { reconcileSite } from '../sites/reconcile-site.js';
import { applyTls } from '../tls/apply.js';
import { rebuildForArchitecture } from '../upgrade/architecture.js';
import { upgradePostgres } from '../upgrade/upgrade.js';
import { recordVersion } from '../shared/version.js';
import { storeDeclaration } from '../shared/declaration.js';
import { readRemovedRoles, storeRemovedRoles } from '../shared/removed-roles.js';
import { awaitServers, configureCompanions } from './health.js';
import { resendSecrets, resendSettings, resumeFailover } from './repairs.js';
import type { Run, Step } from '../shared/step.js';
import { shareImages } from '../machines/compare-images.js';
import { removeOldImages } from '../machines/old-images.js';

/**
 * For a step that needs a primary. It runs in every mode in which a deploy or `start` may be what brings one, and also
 * without a majority, which `secrets` may be needed for.
 */
const withPrimary: Step['modes'] = {
  absent: 'run',
  forming: 'run',
  restoring: 'run',
  serving: 'run',
  following: 'skip',
  promoting: 'skip',
  demoted: 'skip',
  upgrading: 'run',
  unknown: 'run',
};

/** For a step that writes no SQL. During a promotion, siteRefusal() ends the pass before any step. */
const anySite: Step['modes'] = { ...withPrimary, following: 'run', demoted: 'run' };

/** For a step that only reads SQL, which a demoted cluster does not answer. */
const withReader: Step['modes'] = { ...withPrimary, following: 'run' };

export const steps: readonly Step[] = [
  // no hook runs when a volume is emptied or damaged while its container stays
  { name: 'secrets', hooks: [], beforeDeploy: true, modes: withPrimary, run: resendSecrets },
  { name: 'settings', hooks: [], modes: withPrimary, run: resendSettings },
  // Join has it too, because a deploy may fail before Version
  { name: 'version', hooks: ['join', 'version'], modes: anySite, run: version },
  // before a hook applies any of it, so that no repair takes back what a failed deploy has done
  { name: 'declaration', hooks: ['join', 'catalog', 'version'], modes: anySite, run: declaration },
  { name: 'site', hooks: ['join', 'version'], modes: anySite, run: reconcileSite },
  // both spread all records, which a new volume lacks
  { name: 'records', hooks: ['version'], modes: anySite, run: records },
  // Version ends any deploy that changes something, and only the hook that sends a URL knows that it is new
  { name: 'heartbeat', hooks: ['version'], modes: anySite, run: heartbeat },
  { name: 'backups', hooks: ['join'], beforeDeploy: true, modes: withPrimary, run: backups },
  // Version has it too, for a value that a release has left in the code
  { name: 'begin empty', hooks: ['join', 'version'], modes: withPrimary, run: beginEmpty },
  { name: 'pause', hooks: [], beforeDeploy: true, modes: withPrimary, run: resumeFailover },
  { name: 'tls', hooks: ['join'], modes: withPrimary, run: tls },
  // `site` and `tls` may have changed the CA. A deploy has its own hooks for the credentials volumes
  { name: 'authority', hooks: [], modes: withReader, run: authority },
  // in a deploy, Check and the bootstrap have waited
  { name: 'servers', hooks: [], modes: withPrimary, run: awaitServers },
  // before a role is made. Version has it too, because no other hook runs when the last rule is deleted
  { name: 'access', hooks: ['join', 'catalog', 'version'], modes: anySite, run: enforceAccess },
  // after the backups, because it may take hours
  { name: 'architecture', hooks: ['join', 'version'], beforeDeploy: true, modes: withPrimary, run: architecture },
  // before the verdict, which it is a part of
  { name: 'upgrade', hooks: ['join'], modes: withPrimary, run: upgradePostgres },
  { name: 'protection', hooks: ['protect'], modes: anySite, run: protection },
  { name: 'companions', hooks: ['pooler', 'exporter'], modes: withPrimary, run: configureCompanions },
  { name: 'passwords', hooks: ['join'], modes: withPrimary, run: passwords },
  { name: 'restarts', hooks: ['join'], modes: withPrimary, run: restarts },
  // a roll alone does not run Join
  { name: 'extensions', hooks: ['join', 'version'], modes: withPrimary, run: extensions },
  // Version has it too, because no other hook runs when the last role is removed
  { name: 'catalog', hooks: ['catalog', 'version'], modes: withPrimary, run: catalog },
  // Join has it too, because restored data may have other certificates than the rules that came with it
  { name: 'certificates', hooks: ['join', 'catalog'], modes: withReader, run: enforceCertificates },
  { name: 'credentials', hooks: [], modes: withReader, run: credentials },
  // after all that it measures
  { name: 'takeover', hooks: ['version'], modes: withReader, run: takeover },
  { name: 'images', hooks: ['version'], modes: anySite, run: images },
  { name: 'first backup', hooks: ['version'], modes: withPrimary, run: firstBackup },
  { name: 'preference', hooks: ['version'], modes: withPrimary, run: preferPrimary },
  // after the first backup and a move of the primary, which hold the calls back
  { name: 'first call', hooks: ['version'], modes: anySite, run: firstCall },
  // last, so that nothing waits for a registry that does not answer
  { name: 'registry', hooks: ['version'], modes: anySite, run: registry },
];

/** A repair by a newer program must not lock out the version that deploys the cluster. */
async function version(run: Run): Promise<void> {
  if (run.storedBy === undefined || run.storedBy === programVersion()) await recordVersion(run.cluster, run);
}

async function declaration(run: Run): Promise<void> {
  const { cluster, docker, site = {} } = run;
  if (run.storedBy !== undefined) return;
  // the roles of a standby cluster are its source's, and its promotion must lock nobody out
  const removed = isPassive(site) ? [] : await readRemovedRoles(cluster.prefix, docker, run.catalog);
  // first, because only the former declaration names them
  await storeRemovedRoles(cluster.prefix, docker, removed);
  await storeDeclaration(run, docker);
}

/** A roll alone does not run Join, and may change what the archive's data needs. */
async function records({ cluster, hook, docker, report }: Run): Promise<void> {
  const servers = { prefix: cluster.prefix, docker, containers: cluster.nodes.map(({ container }) => container) };
  const version = await runningVersion(cluster.prefix, cluster.server.image, docker);
  await changeArchives(servers, () => {
    recordSource(cluster, version);
  });
  // outside a hook, the step backups follows and seals
  if (hook !== undefined) await sealArchives(servers, { report, isOptional: true });
}

async function heartbeat(run: Run): Promise<void> {
  run.hasNewUrl = await applyHeartbeat(run.cluster, run).catch((error: unknown) => {
    // a mistake in a variable must not keep `start` from the repairs that follow
    if (run.hook !== undefined || !isRefusal(error)) throw error;
    run.report.note(`warning: ${error.message}`);
    return false;
  });
}

async function firstCall(run: Run): Promise<void> {
  if (run.hasNewUrl === true) {
    await reportFirstCall(run);
    // it may be from before the first call
    run.healthy = undefined;
  } else if (run.hook !== undefined && run.cluster.heartbeat !== undefined) await warnOfFailedCall(run);
}

async function backups({ cluster, hook, site, docker, report }: Run): Promise<void> {
  const tools = { docker, report: hook === undefined ? nestedReport(() => undefined) : report };
  await sendBackupSettings(cluster, tools, site?.promotion?.plan?.acceptedAt);
}

async function beginEmpty(run: Run): Promise<void> {
  await useUpBeginEmpty(run.cluster, run);
}

/** Also renews a certificate that expires soon. Only a deploy turns TLS off. */
async function tls({ cluster, hook, storedBy, report, withLive }: Run): Promise<void> {
  if (hook === undefined && cluster.tls === undefined) return;
  const keepsUsersCertificate = storedBy !== undefined;
  await withLive(async (live) =>
    applyTls(cluster, { ...live, report, look: openWatch(live, live.clock), keepsUsersCertificate }),
  );
}

/** One index must not keep a restored cluster from its poolers and roles. So only the last hook fails, or else the verdict. */
async function architecture({ hook, report, withLive }: Run): Promise<void> {
  await withLive(async (live) => rebuildForArchitecture(live, report)).catch((error: unknown) => {
    if (hook === 'version' || !isRefusal(error)) throw error;
    report.note(`warning: ${error.message}`);
  });
}

async function authority({ cluster, docker }: Run): Promise<void> {
  const { prefix, server } = cluster;
  if (cluster.tls === undefined || !(await hasCredentials(prefix, docker))) return;
  const { state } = await findTls(prefix, docker);
  if (state !== undefined) await updateCredentialsAuthority({ prefix, image: server.image }, state, docker);
}

async function credentials(run: Run): Promise<void> {
  const isFollowing = run.site?.following !== undefined;
  await run.withLive(async (live) => renewCredentials(live, run.catalog, run.report, { isFollowing }));
}

/** Protect may have run in a deploy that failed before it stored its declaration, so the stored one releases nothing. */
async function protection(run: Run): Promise<void> {
  if (run.storedBy === undefined || run.cluster.protectData) await applyProtection(run.cluster, run);
}

async function passwords({ cluster, docker, report }: Run): Promise<void> {
  await spreadPasswords(cluster.prefix, { docker, report });
  if (cluster.backup !== undefined) await storePasswords(cluster.prefix, docker, report);
}

async function restarts(run: Run): Promise<void> {
  const { cluster, report } = run;
  if (await run.withLive(async (live) => enforceSettings(cluster, { live, report }))) run.healthy = undefined;
}

async function extensions(run: Run): Promise<void> {
  if (await run.withLive(async (live) => updateExtensions(live, run.report))) run.healthy = undefined;
}

/** Only the hook's declaration has databases to drop, since only a deploy is reviewed. */
async function catalog(run: Run): Promise<void> {
  const { cluster, hook, docker, report, withLive } = run;
  const removed = run.isRestored === true ? [] : await readRemovedRoles(cluster.prefix, docker, run.catalog);
  const due = hook === 'version' ? undefined : run.catalog;
  if (due === undefined && removed.length === 0) return;
  const declared = { ...(due ?? nothingDeclared), removed };
  const mayDrop =
    declared.drop.length > 0 &&
    !cluster.protectData &&
    (await afresh(async () => readProtection(cluster.prefix, docker))).held.length === 0;
  await withLive(async (live) => applyCatalog(declared, live, report, !mayDrop));
  await storeRemovedRoles(cluster.prefix, docker, []);
}

/** Its modules are loaded only for a standby cluster. */
async function takeover(run: Run): Promise<void> {
  const following = run.site?.following;
  if (following !== undefined) await (await import('../sites/check-takeover.js')).measureTakeover(run, following);
}

/** Only the program that has deployed the cluster knows its companions' images. */
async function images({ cluster, storedBy, docker, report }: Run): Promise<void> {
  if (storedBy === undefined) await removeOldImages(cluster, docker, report);
}

async function registry({ cluster, docker, report }: Run): Promise<void> {
  await shareImages(cluster, docker, report);
}

/** Only in a deploy: the status that ends a `start` shows a backup that is still to come. */
async function firstBackup({ cluster: { backup }, hook, report, withLive }: Run): Promise<void> {
  if (hook === undefined || backup === undefined || backup.schedule === 'never') return;
  await withLive(async (live) => awaitFirstBackup(live, report));
}
