/** Sends the backup settings to the running servers. The primary then opens the archive and makes the first backup. */
import { relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { commandName } from '../../../base/commands.mjs';
import { defaultBackupSettings, uriStyleOf, type BackupSettings } from '../../../cluster/settings/backup.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { backupsDirectory, backupsVolume } from '../../../cluster/topology.js';
import { hasNewerImage, readDataVersion, runningVersion, runningVersionIn } from '../../access/data-versions.js';
import { recordSource, versionOfArchive, withSource } from '../../state/archive-source.js';
import {
  archiveFor,
  archivesPath,
  closeArchives,
  currentArchive,
  openArchive,
  readArchives,
  rotateArchive,
  type Archive,
  type StoreAccess,
} from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { ofNode, runIn } from '../../access/image/client.js';
import type { Observation } from '../../access/observation.js';
import { recordsIn } from '../../access/server-records.js';
import { warnOfForkBeside } from './archive-fork.js';
import { areArchivesRecorded, changeArchives, pullArchives, closeRecordedArchives } from './archive-record.js';
import { findInheritedKeys } from './followed-keys.js';
import { areArchivesSealed, sealArchives } from './seal-archives.js';
import type { Tools } from '../shared/tools.js';

/** What backups need of a recovery's plan. With `add`, an earlier run has begun the new archive. */
interface Recovery {
  readonly kind: 'add' | 'recover';
  readonly chosen: { readonly container: string };
  readonly others: readonly { readonly container: string }[];
}

type BackedUpCluster = Pick<HookCluster, 'prefix' | 'nodes' | 'backup'>;

const deadline = 60_000;
/** A deploy waits no longer for what can only be a warning. */
const forkDeadline = 10_000;

/**
 * The servers' record has an archive's key before any server uses it, and keeps it when backups are turned off.
 *
 * @param promotedAt the `acceptedAt` of the promotion that has made the cluster writable. @default - none has
 * @throws UserError naming the server and its error about the repository
 */
export async function sendBackupSettings(
  cluster: BackedUpCluster & Pick<HookCluster, 'server'>,
  { docker, report }: Tools,
  promotedAt?: number,
): Promise<void> {
  const { prefix, nodes, backup } = cluster;
  const containers = nodes.map(({ container }) => container);
  const servers = { prefix, docker, containers };
  if (backup === undefined) {
    if ((await changeArchives(servers, (silent) => knownArchive(prefix, silent))) === undefined) return;
    await report.step('backups are turned off; those that there are stay', async () =>
      sendBackupLines(containers, [], docker),
    );
    await closeRecordedArchives(servers);
    return;
  }
  const version = await runningVersion(prefix, cluster.server.image, docker);
  const { archive, isNew } = await changeArchives(servers, async (silent) => {
    const inUse = knownArchive(prefix, silent);
    const followed = promotedAt === undefined ? undefined : await findInheritedKeys(prefix, docker, promotedAt);
    await tryNewS3Keys(inUse, archiveFor(prefix, backup, undefined, followed).archive, containers, docker);
    // upgraded data is another system, whose WAL does not continue the old one's
    if (inUse !== undefined && versionOfArchive(inUse) < version) closeArchives(prefix);
    const opened = openArchive(prefix, backup, undefined, followed);
    recordSource(cluster, version);
    return opened;
  });
  await sealArchives(servers, { report });
  const where =
    archive.s3 === undefined ? 'a volume of this machine' : `${archive.s3.bucket} at ${archive.s3.endpoint}`;
  await report.step(`backups go to ${where}`, async () =>
    sendBackupLines(containers, backupLines(archive, backup), docker),
  );
  if (isNew) noteNewKey(prefix, report);
  // the deploy that began it may have ended before the store had its link
  const begins = isNew || (archive.continues !== undefined && archive.linked !== true);
  const [container] = containers;
  if (begins && container !== undefined)
    await warnOfForkBeside(prefix, archive, { container, docker, deadline: forkDeadline }, report);
}

/** Whether sendBackupSettings() would change nothing, on the servers, in the store or here. It only reads local files. */
export function areBackupsAsDeclared(
  cluster: BackedUpCluster & Pick<HookCluster, 'server'>,
  seen: Observation<'records' | 'dataVersion' | 'backupSettings' | 'backupPlan'>,
): boolean {
  const { prefix, nodes, backup } = cluster;
  if (!isSourceRecorded(cluster, seen)) return false;
  const inUse = currentArchive(prefix);
  if (backup === undefined || inUse === undefined) return backup === undefined && inUse === undefined;
  const { archive } = archiveFor(prefix, backup);
  const lines = backupLines(archive, backup);
  const hasLines = ({ id }: (typeof nodes)[number]) => {
    const { backupSettings: store, backupPlan: plan } = seen.servers.find((one) => one.id === id)?.fromContainer ?? {};
    return store?.ok === true && plan?.ok === true && isSameSettings(`${store.stdout}\n${plan.stdout}`, lines);
  };
  return (
    JSON.stringify(archive) === JSON.stringify(inUse) &&
    versionOfArchive(inUse) === runningVersionIn(seen, cluster.server.image) &&
    areArchivesSealed(prefix, recordsIn(seen)) &&
    nodes.every(hasLines)
  );
}

/** Whether the servers and backups.json have the same archives, to which recordSource() adds nothing. */
export function isSourceRecorded(
  cluster: BackedUpCluster & Pick<HookCluster, 'server'>,
  seen: Observation<'records' | 'dataVersion' | 'backupSettings'>,
): boolean {
  const containers = cluster.nodes.map(({ container }) => container);
  const version = runningVersionIn(seen, cluster.server.image);
  if (version === undefined || !areArchivesRecorded(seen, containers)) return false;
  const inUse = currentArchive(cluster.prefix);
  // as it is stored, without the fields that are undefined
  return (
    inUse === undefined || isDeepStrictEqual(JSON.parse(JSON.stringify(withSource(inUse, cluster, version))), inUse)
  );
}

/** A server adds the path of the store's certificate, and ends that certificate with one newline. */
function isSameSettings(held: string, lines: readonly string[]): boolean {
  const comparable = (all: readonly string[]) =>
    all
      .filter((line) => line !== '' && !line.startsWith('repo1-storage-ca-file='))
      .map((line) => line.replace(/(?<=^certificate=).*/, (text) => Buffer.from(text, 'base64').toString().trimEnd()));
  return isDeepStrictEqual(new Set(comparable(held.split('\n'))), new Set(comparable(lines)));
}

/**
 * Call before a recovery. The chosen server may lack WAL that is archived, so its new history gets a new archive. The
 * old one may be the only copy of those commits.
 */
export async function prepareBackupsForRecovery(
  { kind, chosen, others }: Recovery,
  cluster: BackedUpCluster,
  { docker, report }: Tools,
): Promise<void> {
  const { prefix } = cluster;
  const inUse = await archiveInUse(cluster, docker);
  if (inUse === undefined) return;
  // only a deploy changes the backup settings, or turns backups off
  const backup = inUse.source?.backup ?? cluster.backup ?? defaultBackupSettings;
  if (backup === defaultBackupSettings)
    report.note('warning: the backup settings are not known here, so the defaults apply until a deploy changes backup');
  const containers = others.map(({ container }) => container);
  if (kind === 'add') return sendBackupLines(containers, backupLines(inUse, backup), docker);
  // printed first, because a rerun after a failure closes another, empty archive
  report.note(
    `closed archives may have commits that ${chosen.container} lacks; ${commandName('backups')} lists them. The newest: ${commandName('restore', '--from')} ${inUse.name} --to latest --as <prefix>`,
  );
  const servers = { prefix, docker, containers: [chosen.container, ...containers] };
  const archive = await changeArchives(
    servers,
    () => rotateArchive(prefix, inUse),
    ({ message }) => {
      report.note(`warning: only ${archivesPath(prefix)} has all keys until the next deploy from here: ${message}`);
    },
  );
  await sealArchives(servers, { report, isOptional: true });
  await report.step(`backups go to a new archive, ${archive.name}`, async () =>
    sendBackupLines(servers.containers, backupLines(archive, backup), docker),
  );
  noteNewKey(prefix, report);
}

export function noteNewKey(prefix: string, report: Report): void {
  if (currentArchive(prefix)?.sealed !== undefined) return;
  report.note(
    `backups are encrypted: keep a copy of ${relative(projectDirectory, archivesPath(prefix))} elsewhere. They cannot be read without it`,
  );
}

/** Has each server write to the store with the S3 keys of `next`, if `inUse` has others. @throws UserError */
export async function tryNewS3Keys(
  inUse: Archive | undefined,
  next: Archive,
  containers: readonly string[],
  docker: Docker,
): Promise<void> {
  const accessOf = ({ s3 }: Archive) => s3 && accessLines(s3).join();
  if (inUse?.name !== next.name || accessOf(inUse) === accessOf(next)) return;
  const tried =
    next.s3?.metadataService === undefined ? 'those of the environment or .env' : "those of the machine's role";
  const input = archiveLines(next).join('\n');
  for (const container of containers) {
    const { ok, cause } = await runIn(docker, container, ofNode('try-backups'), { input, deadline });
    if (!ok)
      throw new UserError(
        `the servers keep their S3 keys, because ${tried} failed on ${container}: ${cause}. Correct the new keys or their rights in the bucket, then run this again`,
      );
  }
}

/** Without lines, backups are turned off. @throws UserError naming the server and its error */
export async function sendBackupLines(
  containers: readonly string[],
  lines: readonly string[],
  docker: Docker,
): Promise<void> {
  const input = lines.map((line) => `${line}\n`).join('');
  const send = async (container: string) => runIn(docker, container, ofNode('backup-settings'), { input, deadline });
  const answers = await Promise.all(containers.map(async (container) => ({ container, ...(await send(container)) })));
  const failed = answers.find(({ ok }) => !ok);
  if (failed)
    throw new UserError(`${failed.container}: ${failed.cause}; correct the setting backup, then deploy again`);
}

/**
 * The settings for a server with a new volume; empty if backups are off. It needs them before it can be promoted: a
 * primary without them discards its WAL.
 */
export async function currentBackupLines(cluster: BackedUpCluster, docker: Docker): Promise<string[]> {
  if (cluster.backup === undefined) return [];
  const archive = await archiveInUse(cluster, docker);
  return archive === undefined ? [] : backupLines(archive, cluster.backup);
}

async function archiveInUse({ prefix, nodes }: BackedUpCluster, docker: Docker): Promise<Archive | undefined> {
  const containers = nodes.map(({ container }) => container);
  const archive = knownArchive(prefix, (await pullArchives({ prefix, docker, containers })).silent);
  if (archive === undefined || !hasNewerImage(await answeringObjects(prefix, docker))) return archive;
  // after an upgrade there is none until sendBackupSettings() begins one
  return versionOfArchive(archive) < ((await readDataVersion(prefix, docker)) ?? 0) ? undefined : archive;
}

function knownArchive(prefix: string, silent: readonly string[]): Archive | undefined {
  // otherwise a new archive would be begun, or backups that are to be turned off would go on
  if (silent.length > 0 && currentArchive(prefix) === undefined)
    throw new UserError(`${silent.join(', ')} did not tell where its backups go; run this again when it answers`);
  return currentArchive(prefix);
}

/**
 * Brings backups.json up to date for a command that reads archives. Without a majority, that does with what is known.
 *
 * @returns the servers that gave no answer, and so may have an archive
 * @throws RecordsUnansweredError if no archive is known then
 */
export async function findArchive(prefix: string, containers: readonly string[], docker: Docker): Promise<string[]> {
  const { silent, unanswered } = await pullArchives({ prefix, docker, containers });
  if (unanswered !== undefined && readArchives(prefix).length === 0) throw unanswered;
  return [...silent];
}

/** The engine, network and volumes with which a temporary container reaches the archive's store as the servers do. */
export async function wayToStore(
  { s3 }: Archive,
  { prefix, docker, access }: { readonly prefix: string; readonly docker: Docker; readonly access: 'ro' | 'rw' },
): Promise<{ engine: Engine; network: string; volumes: string[] }> {
  // a restore writes to the first server's volume
  const [engine] = docker.engines;
  if (s3 === undefined) {
    await expectBackupsVolume(prefix, docker);
    return { engine, network: 'none', volumes: [`${backupsVolume(prefix)}:${backupsDirectory}:${access}`] };
  }
  if (engine.machine !== undefined) return { engine, network: 'host', volumes: [] };
  // the S3 endpoint may be a container on the cluster's network
  const [network = 'default'] = (await docker.objects(prefix)).networks;
  return { engine, network, volumes: [] };
}

/** Docker would create a missing volume empty, and then ignore the command that binds it to a folder. */
export async function expectBackupsVolume(prefix: string, { engines: [engine] }: Engines): Promise<void> {
  const volume = backupsVolume(prefix);
  if (await engine.hasVolume(volume)) return;
  throw new UserError(
    `the backups are in volume ${volume}, which ${engine.machine ? engine.name : 'this Docker engine'} does not have; if they are in a folder, run: ${dockerOn(engine)} volume create --opt type=none --opt o=bind --opt device=<folder> ${volume}`,
  );
}

/** The options that pgBackRest needs to find and read an archive. */
export function archiveLines({ name, encryption, s3 }: Archive): string[] {
  const encrypted = ['repo1-cipher-type=aes-256-cbc', `repo1-cipher-pass=${encryption}`];
  if (s3 === undefined) return [`repo1-path=${backupsDirectory}/${name}`, ...encrypted];
  const [host = '', port] = s3.endpoint.split(':');
  return [
    'repo1-type=s3',
    `repo1-path=${s3.path === '/' ? '' : s3.path}/${name}`,
    ...encrypted,
    `repo1-s3-bucket=${s3.bucket}`,
    `repo1-s3-endpoint=${host}`,
    `repo1-s3-region=${s3.region}`,
    `repo1-s3-uri-style=${uriStyleOf(s3)}`,
    ...accessLines(s3),
    ...(port === undefined ? [] : [`repo1-storage-port=${port}`]),
    ...(s3.certificate === undefined ? [] : [`certificate=${s3.certificate}`]),
  ];
}

function accessLines({ key, secret, metadataService }: StoreAccess): string[] {
  if (metadataService !== undefined) return [`metadata_service=${metadataService}`];
  return [`repo1-s3-key=${key}`, `repo1-s3-key-secret=${secret}`];
}

/** The options of a server that also writes to the archive. */
export function backupLines(archive: Archive, { schedule, days, waiting }: BackupSettings): string[] {
  return [
    ...archiveLines(archive),
    'repo1-retention-full-type=time',
    `repo1-retention-full=${days}`,
    `schedule=${schedule}`,
    ...(waiting === undefined ? [] : [`waiting=${waiting}`]),
  ];
}
