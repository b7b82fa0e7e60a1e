/**
 * Checks the pages of a standby cluster, where pageinspect cannot be installed. A base backup that is thrown away reads the
 * checksums. It skips a page whose header claims to be new or unused, so those claims are checked in the files.
 */
import { isDeepStrictEqual } from 'node:util';
import { postgresCommands } from '../access/ask-server.js';
import type { Docker } from '../access/docker.js';
import { runIn } from '../access/image/client.js';
import type { Sql } from '../access/sql.js';
import type { Finding } from '../access/verification.js';
import { unlessAborted } from '../lib/cancellation.js';
import { readPieces, type Piece } from './files.js';
import { deadlineFor, type Inspection } from './inspection.js';
import type { Load } from './load.js';
import { impossibleSql } from './page-reading.js';
import { expectChecksums, findingsOf, type WrongPage } from './pages.js';
import type { Server } from './replay.js';
import { comparePieces, FileSweep } from './sweep.js';

/** The limits of pg_basebackup's --max-rate, in kB a second. */
const rates = { least: 32, most: 1024 ** 2 };
/** Milliseconds; a timer cannot be much longer, and `--max-rate` can make the backup take days. */
const longestBackup = 2 ** 31 - 1;

/** @returns the bytes of the files */
export async function checkStandbyHeaders(inspection: Inspection, sql: Sql): Promise<number> {
  const sweep = new FileSweep(inspection, sql, 'headers');
  const wrongOn = async (server: Server, pieces: readonly Piece[]): Promise<WrongPage[]> =>
    (await readPieces(sql, server, impossibleSql, pieces)).map(({ number, block }) => ({
      server,
      piece: pieces[Number(number) - 1] as Piece,
      block: Number(block),
    }));
  const wrong: WrongPage[] = [];
  const files = await sweep.list();
  await sweep.run(files, { suspects: [] }, async (pieces) => {
    const answers = await sweep.ask(async (server) => {
      const first = await wrongOn(server, pieces);
      // a page may have been read while it was written
      const second = first.length === 0 ? [] : await wrongOn(server, pieces);
      return second.filter((one) => first.some(({ piece, block }) => piece === one.piece && block === one.block));
    });
    wrong.push(...[...answers.values()].flat());
    return [];
  });
  await record(inspection, sql, wrong);
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

export async function checkStandbyChecksums(inspection: Inspection, sql: Sql, docker: Docker, { maxRate }: Load) {
  const { signal } = inspection.tools.stop;
  const name = `pgraft-verify-${process.pid}`;
  const rate = maxRate && Math.min(Math.max(Math.floor(maxRate / 1024), rates.least), rates.most);
  const read = async (server: Server): Promise<WrongPage[]> => {
    await expectChecksums(sql, server);
    const backup = runIn(docker, server.container, postgresCommands.readAll(name, rate), { deadline: longestBackup });
    const { ok, stdout, problem } = await unlessAborted(signal, backup);
    const wrong = [...stdout.matchAll(/checksum verification failed in file "\.\/([^"]+)", block (\d+)/g)];
    if (!ok && wrong.length === 0) throw new Error(stdout.trim().split('\n').at(-1) || problem);
    return wrong.map(([, path = '', block]) => ({ server, piece: { path, first: 0 }, block: Number(block) }));
  };
  try {
    const answers = await inspection.ask(inspection.servers, { check: 'pages' }, read);
    await record(inspection, sql, [...answers.values()].flat());
  } finally {
    // the end of a docker exec does not end its program
    if (signal.aborted) await endBackups(inspection, name);
  }
}

async function endBackups(inspection: Inspection, name: string): Promise<void> {
  const text = 'select pg_terminate_backend(pid) from pg_stat_activity where application_name = $1';
  await inspection.withSessions({ lasting: true }, async (sql) =>
    Promise.allSettled(
      inspection.servers.map(async ({ endpoint }) =>
        sql.query(endpoint, text, { values: [name], deadline: deadlineFor() }),
      ),
    ),
  );
}

async function record(inspection: Inspection, sql: Sql, wrong: readonly WrongPage[]): Promise<void> {
  // jobs end in any order, and both checks may find the same page
  const ordered = wrong.toSorted((one, other) => comparePieces(one.piece, other.piece));
  const isKnown = (one: Finding) => inspection.findings.some((other) => isDeepStrictEqual(one, other));
  inspection.findings.push(...(await findingsOf(inspection, sql, ordered)).filter((one) => !isKnown(one)));
}
