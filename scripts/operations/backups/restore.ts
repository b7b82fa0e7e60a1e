/** Creates a new cluster from a backup. The source cluster is left unchanged. */
import { portsInside } from '../../../cluster/endpoints.js';
import { hookCluster } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { imageSettings, imageTag } from '../../../cluster/image-tag.js';
import { isPackagePath } from '../../../cluster/package-names.js';
import { loadSettings } from '../../../cluster/settings/load.js';
import { withoutPickedPort } from '../../../cluster/settings/page-port.js';
import { variableOf, type ClusterSettings, type Key } from '../../../cluster/settings/schema.js';
import { anySubnet } from '../../../cluster/settings/subnet.js';
import {
  clusterLabel,
  clusterTopology,
  hostPorts,
  volumeName,
  type ClusterTopology,
} from '../../../cluster/topology.js';
import { givePrivateKey } from '../../state/age-keys.js';
import { packagesToRead } from '../../state/archive-packages.js';
import { inheritedSettings, withOwnCertificate } from '../../state/archive-source.js';
import {
  archiveAt,
  archivesPath,
  closeArchives,
  currentArchive,
  readArchives,
  withCurrentKeys,
  type Archive,
} from '../../state/archives.js';
import { changeRecord, forgetRecord, forgetSettings, rememberSettings } from '../../state/deploy-record.js';
import { InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import { findPortObstacles, isFree, listed } from '../../preflight/guards.js';
import { programDirectory, projectDirectory } from '../../lib/paths.js';
import type { RecoveryTarget } from './recovery-target.js';
import type { Report } from '../../lib/report.js';
import { singleQuoted } from '../../lib/single-quoted.js';
import { removeSecrets, secretsPath, writeSecrets, type Secrets } from '../../state/secrets.js';
import { momentText } from '../../status/backup-lines.js';
import { readBackups, restorableRanges } from '../../status/backups.js';
import type { Live } from '../../access/open.js';
import { readSiteIfKnown } from '../../access/site.js';
import { readCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';
import { findArchive } from './backup-settings.js';
import { makeHarmless } from './copy/make-harmless.js';
import { readOriginal } from './copy/original.js';
import type { StoppedJobs } from './copy/stop-jobs.js';
import { removeTemporaryServer, withTemporaryServer } from './database/temporary-server.js';
import { buildImage } from '../machines/build-image.js';
import { archiveNow, readBackupsOf, warnOfOpenGap } from './make-backup.js';
import { refuseWithoutKey } from './missing-key.js';
import { askStore, restoreData, type RestoredData } from './restore-data.js';
import { selectArchive } from './select-archive.js';
import type { ReadStore } from './store-files.js';
import { objectsOf } from '../shared/labelled-objects.js';
import { runningServers } from '../../access/docker.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import { answeringEngines, firstServerId, openEngines, type Engines } from '../../access/engines.js';
import { once } from '../../lib/once.js';

export interface RestoreOptions {
  readonly moment: RecoveryTarget;
  /** Prefix of the new cluster. */
  readonly as: string;
  /** Name of the archive. @default - the one in use at the target time, otherwise the last of its line */
  readonly from?: string | undefined;
  /** Accepts data that ends before WAL that is missing or damaged. @default false */
  readonly allowPartial?: boolean | undefined;
  readonly report: Report;
  readonly end: AbortSignal;
}

interface CopyOptions extends RestoreOptions {
  /** Clients log in to the copy with the passwords of the original. @default false */
  readonly keepPasswords?: boolean | undefined;
  /** What the user's app declares of the original. @default - there is no app, or it fails */
  readonly ofApp?: ClusterSettings | undefined;
}

export interface PreparedRestore {
  readonly settings: ClusterSettings;
  readonly restored: RestoredData;
  readonly jobs: readonly StoppedJobs[];
  /** The passwords in the archive. @default - the copy has new ones */
  readonly kept?: readonly string[] | undefined;
  /** Environment variables that point commands at the new cluster, overriding those of this shell. */
  readonly variables: Readonly<Record<string, string>>;
}

const limit = 30_000;

/**
 * Restores `moment` into the first volume of cluster `as`, whose first deploy then uses that data.
 *
 * @returns the settings for that deploy
 * @throws UserError; nothing of the new cluster is left behind
 */
export async function prepareRestore(
  live: Live,
  settings: ClusterSettings,
  { moment, as, from, allowPartial, keepPasswords, ofApp, report, end }: CopyOptions,
): Promise<PreparedRestore> {
  const { prefix } = settings;
  const present = await objectsOf(as);
  if (present.length > 0)
    throw new UserError(`--as ${as}: there is a cluster of that name (${listed(present)}); choose another name`);
  expectRestorable(moment, Date.now());
  const { archive, archived } = await prepareArchive(live, settings, { moment, from, allowPartial, report, end });
  // a picked port is the original's alone, so the copy publishes no status page
  const ports = await freePorts({ ...withoutPickedPort(settings), prefix: as }, live.docker);
  // environment variables override remembered settings, also in child processes, so those that are set must change
  // two networks of one engine cannot have the same range
  const subnet = settings.subnet !== undefined && { subnet: anySubnet };
  if (subnet) ports.variables[variableOf('subnet')] = anySubnet;
  const given = Object.entries(ports.variables).filter(([name]) => Boolean(process.env[name]));
  const variables: Record<string, string> = { PGRAFT_PREFIX: as, ...Object.fromEntries(given) };
  Object.assign(process.env, variables);
  const load = () => loadSettings(projectDirectory, { ...process.env, ...ports.variables }, settings.hosts);
  // the servers of a release do not have the archive's own
  const { packages, preloadLibraries, postgresVersion, postgresRelease } = settings;
  const source = archive.source ?? { packages, preloadLibraries, postgresVersion, postgresRelease };
  const recorded = inheritedSettings({ source }, load());
  const needed = packagesToRead(archive, { wanted: recorded.packages ?? load().packages, declared: packages }, report);
  const inherited = {
    ...withOwnCertificate({ ...recorded, ...(recorded.packages && { packages: needed }) }, archive, as),
    // no archive records it, and a copy of an app's cluster does not read the app's props
    ...(settings.patchDate !== undefined && load().patchDate === undefined && { patchDate: settings.patchDate }),
  };
  // a variable would override the archive's version of PostgreSQL, or what belongs to that
  for (const key of inherited.postgresVersion === undefined ? [] : imageSettings) {
    const name = variableOf(key);
    // a path may have a space or a comma
    const text =
      key === 'packages' && needed.some(isPackagePath) ? JSON.stringify(needed) : String(inherited[key] ?? '');
    if (process.env[name] && key !== 'patchDate') process.env[name] = variables[name] = text;
  }
  const volume = volumeName(as, firstServerId(live.docker));
  const [engine] = live.docker.engines;
  // a lost cluster of that name may still be on record, and the new one must not write to its archive
  closeArchives(as);
  // a certificate of the user's does not name the new cluster's containers
  const tls = as !== prefix && settings.tls?.certificate !== undefined && { tls: {} };
  // the copy is standalone, so no command will read this from the user's app
  const { imageRepository } = settings;
  const repository = imageRepository !== undefined && imageRepository !== load().imageRepository && { imageRepository };
  rememberSettings(as, { ...inherited, ...ports.settings, ...subnet, ...tls, ...repository });
  // a copy is made to be destroyed, so it does not get the protection that hosts brings
  if (settings.hosts !== undefined) rememberSettings(as, { protectData: false });
  changeRecord(as, { unfinished: true, restore: undefined, hosts: settings.hosts });
  const saved = { secrets: false };
  const save = (changes: Partial<ClusterSettings>, secrets: Secrets) => {
    rememberSettings(as, changes);
    for (const [key, value] of Object.entries(changes)) {
      const name = variableOf(key as Key);
      const text = Array.isArray(value) ? value.join(',') : JSON.stringify(value);
      if (process.env[name]) process.env[name] = variables[name] = text;
    }
    // only now: until the restore has succeeded, the passwords of a lost cluster of that name may still be needed
    saved.secrets = true;
    removeSecrets(secretsPath(as));
    writeSecrets(secretsPath(as), secrets);
  };
  try {
    const wanted = load();
    reuseS3Keys(archive, wanted);
    const server = await buildServer(wanted, report);
    const readStored = once(async () => askStore('list-passwords', archive, { prefix, server, end }, live.docker));
    const original = await readOriginal(live, { settings, ofApp, readStored });
    // also the copy's own value, or its next deploy from a shell without that variable would open its ports
    const { firewall = original.firewall } = wanted;
    if (wanted.hosts !== undefined && firewall !== undefined) rememberSettings(as, { firewall });
    const kept = keepPasswords === true ? await readStored() : undefined;
    await engine.createVolume(volume, `${clusterLabel}=${as}`);
    const restored = await restoreData({
      archive,
      prefix,
      moment,
      server,
      volume,
      archived,
      allowPartial,
      isCopy: as !== prefix,
      report,
      end,
    });
    // without libraries: the data may be of a version of an extension that the image no longer has
    const isolated = { volume, server: { ...server, environment: [] }, end };
    const jobs = await report.step(
      `the copy has ${kept ? "the original's" : 'new'} passwords, and runs no job`,
      async () =>
        withTemporaryServer(engine, isolated, async (session) =>
          makeHarmless(session, { original, settings: wanted, kept, save, report }),
        ),
    );
    return { settings: load(), restored, jobs, kept, variables };
  } catch (error) {
    await discardVolume(volume, engine, report);
    if (saved.secrets) removeSecrets(secretsPath(as));
    forgetRecord(as);
    forgetSettings(as);
    throw error;
  }
}

/** Selects the archive to read beside a running cluster. If that writes to it, it gets the newest WAL first. */
export async function prepareArchive(
  live: Live,
  settings: ClusterSettings,
  { moment, from, allowPartial, report, end }: Omit<RestoreOptions, 'as'>,
): Promise<{ archive: Archive; archived: number | undefined }> {
  const choice = { moment, from, option: '--from', isLost: false, docker: live.docker, report, end };
  const server = once(async () => buildServer(settings, report));
  const { archive } = await selectArchive(settings, { ...choice, server });
  report.note(`restores from archive ${archive.name}`);
  const isCurrent = archive.name === currentArchive(live.prefix)?.name;
  const archived = isCurrent ? await archiveLatestWal(live, moment, report, allowPartial) : undefined;
  if (archived !== undefined) await expectInRange(live, moment, report);
  return { archive, archived };
}

/** The error of the restore is the one to report, so a failure here is only a warning. */
async function discardVolume(volume: string, engine: Engine, report: Report): Promise<void> {
  const remove = async () => {
    if (await engine.hasVolume(volume)) await removeTemporaryServer(engine, volume);
  };
  const problem = await remove().then(() => '', messageOf);
  if (problem !== '')
    report.note(
      `warning: volume ${volume} may be left with a part of the data (${problem}); run ${dockerOn(engine)} volume rm ${volume}`,
    );
}

/** The image and environment for a temporary server with these settings. Builds the image if it is missing. */
export async function buildServer(settings: ClusterSettings, report: Report): Promise<HookCluster['server']> {
  const { server } = hookCluster(settings, imageTag(programDirectory, settings));
  await buildImage(server, { docker: await answeringEngines(openEngines()), report });
  return server;
}

/** The new cluster backs up to the same bucket, and the user may not have its keys at hand. */
function reuseS3Keys({ s3 }: Archive, { backup }: ClusterSettings): void {
  if (s3 === undefined || s3.key === '' || backup?.s3?.bucket !== s3.bucket || backup.s3.endpoint !== s3.endpoint)
    return;
  process.env['PGRAFT_S3_KEY'] ||= s3.key;
  process.env['PGRAFT_S3_SECRET'] ||= s3.secret;
}

/**
 * The archive to read. Recovers a lost key from a running server.
 *
 * @param read lets the error name an archive of the store whose key is not known
 * @throws UserError when there is none
 */
export async function chooseArchive(
  live: Pick<Live, 'docker'>,
  { prefix, backup }: Pick<ClusterSettings, 'prefix' | 'backup'>,
  { from, moment, read }: Partial<Pick<RestoreOptions, 'from' | 'moment'> & { readonly read: ReadStore }> = {},
): Promise<Archive> {
  await findArchive(prefix, await runningServers(prefix, live.docker), live.docker);
  const archives = readArchives(prefix);
  const { following } = archives.length === 0 ? await readSiteIfKnown(prefix, live.docker) : {};
  if (following !== undefined)
    throw new UserError(
      `cluster ${prefix} is a standby of cluster ${following.source}, and makes no backups of its own until it is promoted; run this command for cluster ${following.source} instead`,
    );
  const isKnown = archives.some(({ name }) => name === (from ?? name));
  if (!isKnown && read !== undefined) await refuseWithoutKey({ prefix, backup }, read, from);
  if (archives.length === 0)
    throw new UserError(
      `cluster ${prefix} has no backups; set backup, then deploy. If it had some, put back your copy of ${archivesPath(prefix)}, or name their store in backup and ${givePrivateKey}`,
    );
  const inUse = moment?.kind === 'time' ? archiveAt(archives, new Date(moment.at)) : undefined;
  const archive = from === undefined ? (inUse ?? archives.at(-1)) : archives.find(({ name }) => name === from);
  if (archive !== undefined) return withCurrentKeys(archive, backup?.s3);
  throw new UserError(
    `--from ${String(from)}: there is no such archive; there are ${archives.map(({ name }) => name).join(', ')}`,
  );
}

/** The shell command that sets `variables`. Some values are JSON. */
export function exportCommand(variables: PreparedRestore['variables']): string {
  return `export ${assignmentsOf(variables)}`;
}

/** Sets `variables` for the shell command that follows. */
export function assignmentsOf(variables: PreparedRestore['variables']): string {
  const quoted = (value: string) => (/^[\w-]+$/.test(value) ? value : singleQuoted(value));
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(' ');
}

export function expectRestorable(moment: RecoveryTarget, now: number): void {
  if (moment.kind === 'time' && moment.at > now)
    throw new UserError(`--to ${momentText(moment.at)}: that is in the future; write latest for the newest moment`);
}

/** Without a primary nothing is checked. */
async function expectInRange(live: Live, moment: RecoveryTarget, report: Report): Promise<void> {
  if (moment.kind === 'latest') await warnOfOpenGap(live, report);
  if (live.sql === undefined || moment.kind !== 'time') return;
  const view = await readCluster(live, { askEntryPoint: false });
  const primary = view === undefined ? undefined : primaryOf(view);
  if (primary?.endpoint === undefined) return;
  const { made } = await readBackupsOf(live, primary.container);
  const gaps = (await readBackups(live.sql, primary.endpoint, limit))?.gaps ?? [];
  const ranges = restorableRanges({ made, gaps, archivedAt: Date.now() });
  if (ranges.some(({ from, to }) => moment.at >= from && moment.at <= to)) return;
  const available = ranges.map(({ from, to }) => `from ${momentText(from)} to ${momentText(to)}`).join(', and ');
  // The start of a gap is a cautious estimate, so the restore may still reach the target. It fails if it does not.
  if (ranges.some(({ from }) => moment.at >= from)) {
    report.note(
      `warning: that time is in a gap of the archive, so the restore might fail to reach it; the archive has no known gap ${available}`,
    );
    return;
  }
  throw new UserError(
    `--to ${momentText(moment.at)}: the backups do not have that moment; they have ${available || 'none yet'}`,
  );
}

/**
 * A full store or a stuck primary must not prevent a restore of what is archived. Only `latest` promises every commit.
 *
 * @returns the result of archiveNow(); undefined unless the archive is up to date
 */
export async function archiveLatestWal(
  live: Live,
  moment: RecoveryTarget,
  report: Report,
  allowPartial = false,
): Promise<number | undefined> {
  if (moment.kind === 'backup') return undefined; // a finished backup has all the WAL that it needs
  try {
    return await archiveNow(live, report);
  } catch (error) {
    if (!(error instanceof Error) || error instanceof InterruptedError) throw error;
    if (moment.kind === 'latest' && !allowPartial)
      throw new UserError(
        `${error.message}\nTo restore what is archived, give a time instead of latest, or --allow-partial.`,
      );
    report.note(`warning: the newest WAL is not archived: ${error.message}`);
    return undefined;
  }
}

async function arePortsFree(topology: ClusterTopology, docker: Engines): Promise<boolean> {
  if (topology.machines !== undefined) return (await findPortObstacles(topology, docker)).length === 0;
  const free = await Promise.all(hostPorts(topology).map(async ({ port }) => isFree(port, topology.bindAddress)));
  return free.every(Boolean);
}

/** Finds ports for the new cluster, because the source cluster keeps the declared ones. */
async function freePorts(settings: ClusterSettings, docker: Engines) {
  const { postgresPort, raftPort, pooler, exporter, hosts } = settings;
  // on the machine's own network a server has that port also without the setting
  const healthPort = settings.healthPort ?? (hosts && portsInside.health);
  for (let offset = 100; offset <= 2000; offset += 100) {
    const moved = {
      postgresPort: postgresPort + offset,
      raftPort: raftPort + offset,
      ...(healthPort !== undefined && { healthPort: healthPort + offset }),
      ...(pooler !== undefined &&
        (pooler.port ?? pooler.sessionPort) !== undefined && {
          pooler: {
            ...pooler,
            ...(pooler.port !== undefined && { port: pooler.port + offset }),
            ...(pooler.sessionPort !== undefined && { sessionPort: pooler.sessionPort + offset }),
          },
        }),
      ...(exporter?.port !== undefined && { exporter: { port: exporter.port + offset } }),
    };
    if (await arePortsFree(clusterTopology({ ...settings, ...moved }), docker)) {
      const variables = Object.entries(moved).map(([key, value]) => [
        variableOf(key as keyof typeof moved),
        JSON.stringify(value),
      ]);
      return { settings: moved, variables: Object.fromEntries(variables) as Record<string, string> };
    }
  }
  throw new UserError(
    `no free ports were found for the restored cluster; its ports are those of the settings (postgresPort is ${postgresPort}) plus 100, 200 and so on up to 2000, and each of these sets has a port in use; ` +
      'free one set, or set PGRAFT_POSTGRES_PORT and PGRAFT_RAFT_PORT so that the search begins at other ports',
  );
}
