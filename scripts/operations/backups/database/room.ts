/** Whether the disks have room for a copy of a database. A full disk would stop the live one too. */
import { commandName } from '../../../../base/commands.mjs';
import type { Endpoint } from '../../../../cluster/endpoints.js';
import type { Docker } from '../../../access/docker.js';
import type { Engine } from '../../../access/engine.js';
import { runIn } from '../../../access/image/client.js';
import { snippets } from '../../../access/image/snippets.js';
import type { Sql } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import { sizeText } from '../../../status/format.js';

/** In bytes. */
export interface Sizes {
  readonly database: number;
  /** The setting max_wal_size. */
  readonly wal: number;
  /** What is written beside the servers for the time of the copy. */
  readonly temporary: number;
  /** @default - the temporary server, on the first engine */
  readonly temporaryIs?: { readonly what: string; readonly engine: Engine };
  /** What must stay free on each disk. @default 1 GiB */
  readonly spare?: number;
}

/** With less, a primary may give up WAL that waits for the archive (images/server/node/backups/wal-queue.sh). */
export const reserve = 2 ** 30;

/** The bytes that a restore of all databases writes. The replay makes the backup grow to the size of the live data. */
export async function sizeOfRestore(sql: Sql, primary: Endpoint, backupSize: number): Promise<number> {
  const text = `select sum(pg_database_size(oid))::float as data, pg_size_bytes(current_setting('max_wal_size'))::float as wal
                  from pg_database`;
  const [sizes] = await sql.query(primary, text, { deadline: 60_000 });
  return Math.max(Number(sizes?.['data']), backupSize) + Number(sizes?.['wal']);
}

/** Reads the output of snippets.freeSpace. `free` is in bytes, or NaN if the output is something else. */
export function readFreeSpace(stdout: string): { readonly id: string; readonly free: number } {
  const [id = '', blocks, blockSize] = stdout.trim().split(' ');
  return { id, free: Number(blocks) * Number(blockSize) };
}

/** @param servers their containers @throws UserError also when a server cannot be asked */
export async function expectRoom(docker: Docker, servers: readonly string[], sizes: Sizes): Promise<void> {
  const readings = await Promise.all(
    servers.map(async (container) => {
      const { ok, stdout, problem } = await runIn(docker, container, snippets.freeSpace, { deadline: 30_000 });
      if (!ok)
        throw new UserError(
          `the free space of ${container} is not known (${problem}); run this again when ${commandName('status')} shows every server`,
        );
      const { id, free } = readFreeSpace(stdout);
      const engine = docker.engineOf(container);
      return { container, engine, disk: `${engine.name} ${id}`, free };
    }),
  );
  const { spare = reserve, temporaryIs = { what: 'the temporary server', engine: docker.engines[0] } } = sizes;
  const temporaryDisk = readings.find(({ engine }) => engine === temporaryIs.engine)?.disk;
  const perServer = sizes.database + Math.min(sizes.database, sizes.wal);
  const problems = [...new Set(readings.map(({ disk }) => disk))].flatMap((disk) => {
    const sharing = readings.filter((reading) => reading.disk === disk);
    const free = Math.min(...sharing.map((reading) => reading.free));
    const temporary = disk === temporaryDisk ? sizes.temporary : 0;
    const needed = sharing.length * perServer + temporary + spare;
    if (free >= needed) return [];
    const parts = [
      `${sizeText(perServer)} a server for the copy${sizes.wal > 0 ? ' and its WAL' : ''}`,
      ...(temporary > 0 ? [`${sizeText(temporary)} for ${temporaryIs.what}`] : []),
      `${sizeText(spare)} to spare`,
    ];
    const names = sharing.map(({ container }) => container).join(', ');
    return `the disk of ${names} has ${sizeText(free)} free and needs ${sizeText(needed)}: ${parts.join(', ')}`;
  });
  if (problems.length > 0) throw new UserError(`${problems.join('; ')}; make room, then run this again`);
}
