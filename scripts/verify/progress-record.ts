/** Keeps the progress of a verification on the primary's volume. It counts for one term, so no other server needs it. */
import type { Docker } from '../access/docker.js';
import { verificationProgressFile as path } from '../access/image/paths.js';
import type { Sql } from '../access/sql.js';
import { writeOnVolume } from '../access/verification-record.js';
import { deadlineFor } from './inspection.js';
import { progressSchema, type Progress } from './progress.js';
import type { Server } from './replay.js';
import { orUndefined } from '../lib/errors.js';

/** @returns undefined if there is none */
export async function readProgress(sql: Sql, { endpoint }: Server): Promise<Progress | 'unreadable' | undefined> {
  const text = "select encode(pg_read_binary_file($1, true), 'base64') as bytes";
  const [row] = await sql.query(endpoint, text, { values: [path], deadline: deadlineFor() });
  if (typeof row?.['bytes'] !== 'string' || row['bytes'] === '') return undefined;
  const json = Buffer.from(row['bytes'], 'base64').toString();
  return orUndefined(() => progressSchema.parse(JSON.parse(json))) ?? 'unreadable';
}

/** @param progress undefined to discard it @returns why that failed; undefined if it did not */
export async function writeProgress(docker: Docker, { container }: Server, progress: Progress | undefined) {
  return writeOnVolume(docker, container, path, progress === undefined ? '' : JSON.stringify(progress));
}
