/**
 * Checks the page checksums on each server's disk. SQL would read cached pages instead, and pg_checksums needs a
 * stopped server. So this takes a base backup that is sent nowhere, which verifies them as it reads.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../lib/errors.js';
import type { Sql } from '../status/sql.js';
import { deadlineFor, type Inspection } from './inspection.js';
import type { Server } from './replay.js';

/** Without WAIT false it would wait for the archive, which may be unreachable. */
const backupCommand = "BASE_BACKUP (LABEL 'pgraft verify', TARGET 'blackhole', CHECKPOINT 'fast', WAIT false)";
const dataCorrupted = 'XX001';
const subject = { check: 'pages' } as const;
const progressEvery = 1_000;

/** @param bytes the size of the databases */
export async function checkPages(inspection: Inspection, bytes: number, progress: (line: string) => void) {
  // A backup skips the pages that changed after its checkpoint, and a standby can only repeat the primary's.
  await checkOn([inspection.primary]);
  await inspection.catchUp();
  await checkOn(inspection.standbys);

  async function checkOn(servers: readonly Server[]): Promise<void> {
    const reading = inspection.ask(servers, subject, async (server) => damagedFiles(inspection, server, bytes));
    await inspection.withSessions({}, async (sql) => {
      await showProgress(sql, servers, { bytes, until: reading }, progress);
      for (const [server, files] of await reading) {
        for (const [path, block] of files) {
          const place = await placeOf(inspection, sql, path);
          const problem = `wrong page checksum in ${path}, first in block ${block}`;
          inspection.findings.push(inspection.about(server, { ...subject, ...place }, problem));
        }
      }
    });
  }
}

/** @returns the first damaged block of each file that has one */
async function damagedFiles(inspection: Inspection, { endpoint }: Server, bytes: number) {
  const files = new Map<string, string>();
  const onWarning = (message: string) => {
    const [, path, block] = /^checksum verification failed in file "(?:\.\/)?(.+)", block (\d+)/.exec(message) ?? [];
    if (path !== undefined && block !== undefined && !files.has(path)) files.set(path, block);
  };
  await inspection.withSessions({ replication: true, onWarning }, async (sql) => {
    const [row] = await sql.query(endpoint, 'SHOW data_checksums', { deadline: deadlineFor() });
    if (row?.['data_checksums'] !== 'on') throw new Error('its data has no page checksums');
    await sql.query(endpoint, backupCommand, { deadline: deadlineFor(2 * bytes) }).catch((error: unknown) => {
      if (codeOf(error) !== dataCorrupted || files.size === 0) throw error;
    });
  });
  return files;
}

async function showProgress(
  sql: Sql,
  servers: readonly Server[],
  { bytes, until }: { readonly bytes: number; readonly until: Promise<unknown> },
  progress: (line: string) => void,
): Promise<void> {
  const text = `select max(backup_streamed) as bytes from pg_stat_progress_basebackup join pg_stat_activity using (pid)
                 where application_name = current_setting('application_name')`;
  const ended = until.then(
    () => true,
    () => true,
  );
  const shareOn = async ({ container, endpoint }: Server) => {
    const [row] = await sql.query(endpoint, text, { deadline: progressEvery }).catch(() => []);
    return row?.['bytes'] === null
      ? []
      : [`${container} ${Math.min(99, Math.floor((100 * Number(row?.['bytes'] ?? 0)) / bytes))}%`];
  };
  while (!(await Promise.race([ended, sleep(progressEvery, false, { ref: false })]))) {
    progress((await Promise.all(servers.map(shareOn))).flat().join(', '));
  }
}

/** The database and relation that a file belongs to, as far as the primary can tell. */
async function placeOf(
  inspection: Inspection,
  sql: Sql,
  path: string,
): Promise<{ database?: string; relation?: string }> {
  const [, tablespace = '0', oid, file] = /^(?:base|pg_tblspc\/(\d+)\/[^/]+)\/(\d+)\/(\d+)/.exec(path) ?? [];
  const ask = async (session: Sql, text: string, values: readonly unknown[]) => {
    const options = { values, deadline: deadlineFor() };
    const [row] = await session.query(inspection.primary.endpoint, text, options).catch(() => []);
    return typeof row?.['name'] === 'string' ? row['name'] : undefined;
  };
  const database = await ask(sql, 'select datname as name from pg_database where oid = $1', [oid]);
  if (database === undefined) return {};
  const relation = await inspection.withSessions({ database }, async (session) =>
    ask(session, 'select pg_filenode_relation($1, $2)::text as name', [tablespace, file]),
  );
  return { database, ...(relation !== undefined && { relation }) };
}
