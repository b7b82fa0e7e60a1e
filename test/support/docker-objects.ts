/** Containers, volumes and networks of tests, and what a test run that was killed has left of them. */
import { clusterLabel } from '../../cluster/topology.js';
import { holderLabels } from '../../scripts/access/protection.js';
import { lockLabel } from '../../scripts/operations/machines/lock-container.js';
import { eventually } from './eventually.js';
import { ensureImage } from './image.js';
import { keepLogOfRemoved, linesOfLog, logTail } from './server-logs.js';
import { docker, dockerLines, run } from './shell.js';

const kinds = [
  { list: ['ps', '--all', '--format', '{{.Names}}'], remove: ['rm', '--force', '--volumes'] },
  { list: ['volume', 'ls', '--format', '{{.Name}}'], remove: ['volume', 'rm', '--force'] },
  { list: ['network', 'ls', '--format', '{{.Name}}'], remove: ['network', 'rm'] },
];
/** Milliseconds; Docker stops what it removes. */
const removalLimit = 60_000;

/** Names, sorted, of what has the label `filter`. */
export async function objectsWith(filter: string): Promise<string[]> {
  const lists = await Promise.all(kinds.map(async ({ list }) => dockerLines(...list, '--filter', filter)));
  return lists.flat().sort();
}

/** The options of `docker ps` for the servers of a cluster. */
export function serversOf(prefix: string): string[] {
  return ['--filter', `label=${clusterLabel}=${prefix}`, '--filter', 'label=pgraft.node'];
}

/** Waits for the locks of all clusters whose prefix begins so: that of a Terraform ends a moment after it. */
export async function awaitUnlocked(prefix: string): Promise<void> {
  const filters = ['--filter', `name=${prefix}`, '--filter', `label=${lockLabel}`];
  const locks = async () => dockerLines('ps', '--all', '--format', '{{.Names}}', ...filters);
  await eventually('the lock to end', locks, (names) => names.length === 0, removalLimit);
}

/** The containers that protect the volumes of cluster `prefix`, sorted. */
export async function holdersOf(prefix: string): Promise<string[]> {
  return objectsWith(`label=${holderLabels.prefix}=${prefix}`);
}

/**
 * Remove what has the label `filter`; for a cluster's label, also its holders.
 *
 * @throws Error with what Docker said when it is still there a minute later
 */
export async function removeObjectsWith(filter: string): Promise<void> {
  const holders = filter.replace(`label=${clusterLabel}=`, `label=${holderLabels.prefix}=`);
  if (holders !== filter) {
    for (const { name, log } of await readLogs(filter)) keepLogOfRemoved(name, log);
    await removeObjectsWith(holders);
  }
  for (const { list, remove } of kinds)
    await removeListed(remove, async () => dockerLines(...list, '--filter', filter));
}

/** Remove what runs that no longer run have left: its name has the process that made it, as in `pgtest-123-primary`. */
export async function removeAbandonedObjects(): Promise<void> {
  for (const { list, remove } of kinds) {
    await removeListed(remove, async () => (await dockerLines(...list)).filter(isAbandoned));
  }
}

/** Whether `name` begins with a test's prefix, and the process in it has ended. */
export function isAbandoned(name: string): boolean {
  const pid = /^pg(?:test|f)-(\d+)-/.exec(name)?.[1];
  return pid !== undefined && !isRunning(Number(pid));
}

/** What the containers that match `filter` said last. */
export async function logsOf(filter: string): Promise<string> {
  return (await readLogs(filter)).map(({ name, log }) => logTail(name, log)).join('\n');
}

/** As a new disk would be. The server's container must be stopped or gone. */
export async function emptyVolumeOf(server: string): Promise<void> {
  const empty = ['--entrypoint', 'find', ensureImage(), '/volume', '-mindepth', '1', '-delete'];
  await docker('run', '--rm', '--network', 'none', '--volume', `${server}-data:/volume`, ...empty);
}

/** Whatever Docker answers: an engine that is away must not hide the failure, or stop the removal that waits for it. */
async function readLogs(filter: string): Promise<{ name: string; log: string }[]> {
  const { stdout } = await run('docker', ['ps', '--all', '--filter', filter, '--format', '{{.Names}}']);
  const read = async (name: string) => ({
    name,
    log: (await run('docker', ['logs', '--tail', String(linesOfLog), name])).output,
  });
  return Promise.all(stdout.split('\n').filter(Boolean).map(read));
}

/** Tests that begin side by side remove the same things: what Docker refuses since another one is at it is looked at again. */
async function removeListed(remove: readonly string[], list: () => Promise<string[]>): Promise<void> {
  const attempt = async () => {
    const found = await list();
    if (found.length === 0) return undefined;
    return (await run('docker', [...remove, ...found])).output;
  };
  await eventually(`docker ${remove.join(' ')} to leave nothing`, attempt, (said) => said === undefined, removalLimit);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
