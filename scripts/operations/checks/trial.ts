/**
 * Tries an image and its settings before any server gets them. PostgreSQL may accept a setting at a reload and refuse
 * it at the next start or login, which would break one server after the other.
 */
import { isDeepStrictEqual } from 'node:util';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { backupsDirectory, backupsVolume, volumeName } from '../../../cluster/topology.js';
import { archiveFor, currentArchive, keepsItsBucket, sameLocation, type Archive } from '../../state/archives.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { ifMajority, readServerRecords } from '../../access/server-records.js';
import type { Signals } from '../../access/signals.js';
import { askArchives, findArchiveOfServers } from '../backups/archive-record.js';
import { withinLimit } from '../backups/store-files.js';
import { archiveLines, backupLines, findArchive, wayToStore } from '../backups/backup-settings.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { offerSettings } from '../shared/node-commands.js';
import { activeEngines, firstServerId } from '../../access/engines.js';
import { volumeDirectory } from '../../access/image/paths.js';
import { ofNode, ofTemporaryNode, runIn } from '../../access/image/client.js';
import { postgresCommands } from '../../access/ask-server.js';
import { endsOf } from '../machines/try-ports.js';
import { tryOnce } from '../shared/try-once.js';
import type { Tools } from '../shared/tools.js';

const loginDeadline = 10_000;
const volumeDeadline = 60_000;
/** Milliseconds for one trial of a store. A deploy waits less for what can only be a warning. */
const storeLimits = { inUse: 30_000, new: 240_000 };

/**
 * Starts PostgreSQL in a container of its own, and changes nothing.
 *
 * @param signals the trial avoids a machine whose containers may send none, because it would hang there
 * @throws UserError when Docker does not answer
 */
export async function trySettings(
  cluster: HookCluster,
  { containers, volumes }: ClusterObjects,
  docker: Docker,
  signals: ReadonlyMap<Engine, Signals> = new Map(),
): Promise<Findings> {
  const isFit = (engine: Engine) => !isDeepStrictEqual(signals.get(engine), { kind: 'denied', scope: 'container' });
  const first = activeEngines(docker).engines.find(isFit);
  if (first === undefined)
    return merged({ unchecked: ['Whether PostgreSQL starts with these settings: no container may send signals.'] });
  const { image, memory, environment } = cluster.server;
  const input = cluster.reloadable === '' ? '' : `${cluster.reloadable}\n`;
  const present = cluster.nodes.filter(({ volume }) => volumes.includes(volume) && isFit(docker.engineOf(volume)));
  // each server has certificates of its own, and without containers only the data tells its version of PostgreSQL
  const tried = /^ssl/m.test(cluster.reloadable) || containers.length === 0 ? present : present.slice(0, 1);
  const trial = { image, command: ['try-settings'] as const, memory, environment };
  for (const volume of tried.length === 0 ? [undefined] : tried.map(({ volume }) => volume)) {
    const engine = volume === undefined ? first : docker.engineOf(volume);
    const mounts = volume === undefined ? [] : [`${volume}:${volumeDirectory}:ro`];
    const failure = await tryOnce({ ...trial, volumes: mounts }, input, engine);
    if (failure !== undefined) return failure;
  }
  return merged();
}

/**
 * Writes a file to the backup repository and reads it back. A bucket also gets the requests of a recovery from nothing.
 *
 * A store that is down stops only the deploy that chooses that store or its keys. Any other deploy may be urgent, and
 * makes the outage no worse.
 *
 * @param followed has the S3 keys of a standby cluster
 * @throws UserError when Docker does not answer
 */
export async function tryStore(cluster: HookCluster, { docker, report }: Tools, followed?: Archive): Promise<Findings> {
  const { prefix, nodes, backup, server } = cluster;
  if (backup === undefined) return merged();
  const volume = backupsVolume(prefix);
  // a volume that does not exist yet will be writable, and a failed trial must leave none behind
  if (backup.s3 === undefined && !(await docker.engineOf(volume).hasVolume(volume))) return merged();
  const containers = nodes.map(({ container }) => container);
  // the servers have the S3 keys
  if (backup.s3 !== undefined) await findArchive(prefix, containers, docker);
  const { archive } = archiveFor(prefix, backup, undefined, followed);
  // in a volume, the archive's own path would leave an empty directory
  const lines = backup.s3 === undefined ? [`repo1-path=${backupsDirectory}`] : backupLines(archive, backup);
  const { network, volumes } = await wayToStore(archive, { prefix, docker, access: 'rw' });
  const isKept = await keepsStore(cluster, docker, followed);
  const limit = isKept ? storeLimits.inUse : storeLimits.new;
  const tryOn = async (engine: Engine, command: 'try-backups' | 'try-recovery', input: readonly string[]) => {
    const container = { network, volumes, image: server.image, ...withinLimit(ofTemporaryNode(command).words, limit) };
    return tryOnce(container, input.join('\n'), engine);
  };
  // any machine may get the primary
  const { engines } = activeEngines(docker);
  const failures = await Promise.all(engines.map(async (engine) => tryOn(engine, 'try-backups', lines)));
  const failure = failures.find((one) => one !== undefined);
  if (failure !== undefined) {
    if (!isKept) return failure;
    // if anything else can write to the store, it is not down, and what the deploy brings is at fault
    const ofNewMachine = await failureOfNewMachine(cluster, docker, failures);
    if (ofNewMachine !== undefined) return ofNewMachine;
    if (!failures.includes(undefined) && (await worksInFormerImage(cluster, lines, docker))) return failure;
    report.note(
      `warning: the deploy goes on, because it changes neither the backup store nor its keys, but it could not confirm that backups work: ${[...failure.refusals, ...failure.unanswered].join('; ')}`,
    );
    return merged();
  }
  if (backup.s3 === undefined) return merged();
  let ofRecovery: Findings | undefined;
  // one after the other, because they write the same file
  for (const engine of engines) ofRecovery ??= await tryOn(engine, 'try-recovery', archiveLines(archive));
  if (ofRecovery === undefined) return merged();
  // new keys for the same bucket may be urgent too, and backups work with them
  const isInUse = followed !== undefined || sameLocation(currentArchive(prefix)?.s3, backup.s3);
  if (!isInUse && !(await hasRestoredData(cluster, docker))) return ofRecovery;
  for (const problem of [...ofRecovery.refusals, ...ofRecovery.unanswered]) report.note(`warning: ${problem}`);
  return merged();
}

/** Whether the servers have the declared store, keys and recipients. backups.json proves nothing, because it outlives its cluster. */
async function keepsStore({ prefix, backup }: HookCluster, docker: Docker, followed?: Archive): Promise<boolean> {
  const deployed = (await ifMajority(readServerRecords(prefix, docker)))?.get(declarationRecord)?.cluster.backup;
  // a standby cluster writes no backups yet, and tries new keys when it sends them
  if (followed !== undefined) return deployed !== undefined && isDeepStrictEqual(deployed.s3, backup?.s3);
  // other recipients need a sealed key in the store, and fewer of them a new archive
  if (deployed !== undefined && !isDeepStrictEqual(deployed.recipients, backup?.recipients)) return false;
  const inUse = await ifMajority(findArchiveOfServers({ prefix, docker }));
  if (inUse === undefined) return false;
  return backup?.s3 === undefined ? inUse.s3 === undefined : keepsItsBucket(inUse, backup.s3);
}

async function worksInFormerImage({ prefix, server }: HookCluster, lines: readonly string[], docker: Docker) {
  const { containers } = await docker.objects(prefix);
  const former = containers.find(({ status, image }) => status === 'running' && image !== server.image);
  const options = { input: lines.join('\n'), deadline: storeLimits.inUse };
  return former !== undefined && (await runIn(docker, former.container, ofNode('try-backups'), options)).ok;
}

async function failureOfNewMachine(
  cluster: HookCluster,
  docker: Docker,
  failures: readonly (Findings | undefined)[],
): Promise<Findings | undefined> {
  if (!failures.includes(undefined)) return undefined;
  const ends = endsOf(cluster, await docker.objects(cluster.prefix), docker);
  const isNew = (engine?: Engine) => ends.some((end) => end.isNew && end.engine === engine);
  return failures.find((failure, index) => failure !== undefined && isNew(activeEngines(docker).engines[index]));
}

/** `restore --as` puts the data of a copy into a volume before it deploys that copy. */
export async function hasRestoredData({ prefix, server }: HookCluster, docker: Docker): Promise<boolean> {
  const volume = volumeName(prefix, firstServerId(docker));
  const engine = docker.engineOf(volume);
  if (!(await engine.hasVolume(volume))) return false;
  const command = ['-c', `test -d ${volumeDirectory}/*/main.restored`];
  const reader = { image: server.image, entrypoint: 'sh', command, volumes: [`${volume}:${volumeDirectory}:ro`] };
  return (await engine.runContainer(reader, { deadline: volumeDeadline })).ok;
}

/** Whether the deploy brings a bucket, S3 keys or a machine with which no server makes backups yet. Writes nothing. */
export async function hasNewBucket({ prefix, nodes, machines, backup }: HookCluster, docker: Docker): Promise<boolean> {
  const declared = backup?.s3;
  if (declared === undefined) return false;
  const { used } = await askArchives({ prefix, docker, containers: nodes.map(({ container }) => container) });
  return (
    used.length < (machines === undefined ? 1 : nodes.length) || !used.every((one) => keepsItsBucket(one, declared))
  );
}

/**
 * Sends the reloadable settings early to servers that refuse logins, because their current settings may be the cause.
 * The other servers get them after the rolling update, since the settings may need the new image.
 */
export async function repairLogins(
  { reloadable }: HookCluster,
  { containers }: ClusterObjects,
  { docker, report }: Tools,
): Promise<void> {
  const running = containers.filter(({ status }) => status === 'running');
  await Promise.all(
    running.map(async ({ container }) => {
      const { ok } = await runIn(docker, container, postgresCommands.logIn(), { deadline: loginDeadline });
      if (!ok) await offerSettings(container, { docker, reloadable, report });
    }),
  );
}
