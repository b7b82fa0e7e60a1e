/** A server with restored data, on a volume of its own. It has no network, so it reaches no archive and no publisher. */
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Engine } from '../../../access/engine.js';
import { runArguments } from '../../../access/temporary-container.js';
import { systemClock } from '../../../lib/clock.js';
import { UserError } from '../../../lib/errors.js';
import { found, notYet, waitUntil } from '../../../lib/wait.js';
import type { RestoreDataOptions } from '../restore-data.js';
import type { Session } from '../../../access/programs.js';
import { restoredSocket, volumeDirectory } from '../../../access/image/paths.js';

export interface TemporaryServer extends Session {
  /** Starts PostgreSQL again with that max_locks_per_transaction. */
  readonly restart: (locks: number) => Promise<void>;
}

/** Not the cluster's label: a deploy would take the volume for one of a server. */
const labelOf = (prefix: string) => `pgraft.database-restore=${prefix}`;

export async function createTemporaryVolume(engine: Engine, prefix: string): Promise<string> {
  const volume = `${prefix}-restoring-${randomBytes(4).toString('hex')}`;
  await engine.createVolume(volume, labelOf(prefix));
  return volume;
}

/** Runs `work` with PostgreSQL on what restoreData() has put into `volume`. The container ends with this process. */
export async function withTemporaryServer<T>(
  engine: Engine,
  { volume, server, end }: Required<Pick<RestoreDataOptions, 'volume' | 'server' | 'end'>>,
  work: (server: TemporaryServer) => Promise<T>,
): Promise<T> {
  await engine.open();
  const container = {
    image: server.image,
    command: ['serve-restored'] as const,
    volumes: [`${volume}:${volumeDirectory}`],
    environment: server.environment.filter((variable) => variable.startsWith('PGRAFT_PRELOAD_LIBRARIES=')),
  };
  const child = engine.spawn(runArguments(container), { detached: true });
  child.stdin.on('error', () => undefined);
  const errors = text(child.stderr);
  const lines: AsyncIterator<string, undefined> = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const started = async () => {
    for (let line = await lines.next(); line.done !== true; line = await lines.next())
      if (line.value.startsWith('container=')) return line.value.slice('container='.length);
    throw new UserError(`the temporary server does not start: ${(await errors).trim().split('\n').at(-1) ?? ''}`);
  };
  const restart = async (locks: number) => {
    child.stdin.write(`${locks}\n`);
    await started();
  };
  try {
    // not cut short: a container that Docker creates after the cleanup would get a new volume of that name
    const id = await started();
    return await work({ engine, container: id, socket: restoredSocket, end, restart });
  } finally {
    child.stdin.end();
    child.stdout.resume();
  }
}

/** Removes those volumes and their containers. Only the holder of the cluster's lock may call it. @returns how many */
export async function removeTemporaryServers(engine: Engine, prefix: string): Promise<number> {
  const volumes = await engine.volumeNames({ label: [labelOf(prefix)] });
  for (const volume of volumes) await removeTemporaryServer(engine, volume);
  return volumes.length;
}

export async function removeTemporaryServer(engine: Engine, volume: string): Promise<void> {
  // Docker may be removing a container just now
  const remove = async () => {
    const containers = (await engine.containers({ volume: [volume] })).map(({ id }) => id);
    if (containers.length > 0) await engine.remove('container', containers, { force: true });
    const { ok, problem } = await engine.remove('volume', [volume]);
    return ok ? found(true) : notYet(problem);
  };
  const options = { deadline: 120_000, fix: 'see what uses it', clock: systemClock };
  await waitUntil(`the removal of volume ${volume}`, remove, options);
}
