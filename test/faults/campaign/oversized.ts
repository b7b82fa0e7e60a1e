/** Statements that do not fit on the disks, and how much room each server is left for them. Pure. */

export const oversizedNames = [
  'CREATE TABLE AS',
  'CREATE INDEX',
  'CREATE INDEX CONCURRENTLY',
  'ALTER TABLE',
  'INSERT',
  'temporary files',
] as const;

export type OversizedName = (typeof oversizedNames)[number];

/** What fills the disks in small steps. */
export const fillNames = ['small transactions', 'large objects', 'a subscription'] as const;

export type FillName = (typeof fillNames)[number];

export function isFill(name: OversizedName | FillName): name is FillName {
  return fillNames.some((fill) => fill === name);
}

/** A statement that is too large, or many small ones, on disks with unequal room. */
export interface Overflow<Name = OversizedName | FillName> {
  readonly statement: Name;
  /** Positions of the servers with the least room. Temporary files are written on the first of them. */
  readonly tight: readonly number[];
  /** Megabytes that those servers have above their reserve, unless a clone needs more. */
  readonly room: number;
  /** Megabytes by which the others have more. */
  readonly more: number;
}

export interface Oversized {
  /** Before the disks are filled. */
  readonly prepare: readonly string[];
  /** In the session of the statement. */
  readonly settings: readonly string[];
  readonly text: string;
  /** Removes what PostgreSQL itself keeps of the failed statement. */
  readonly remedy: readonly string[];
}

export const dropOversized = 'DROP TABLE IF EXISTS oversized';

/** Four rows, or four entries of the index, fill a page. All values are just too short to be compressed. */
const rowsPerMegabyte = 512;
const line = 'lpad(id::text, 1900)';
const keys = ['id', ...['a', 'b', 'c', 'd'].map((letter) => `lpad(id::text, 440, '${letter}')`)].join(', ');

/** Megabytes by which WAL may grow, and for the small table that an index or a rewrite begins with. */
const growth = 80;

/** @param megabytes that the statement would write */
export function oversized(name: OversizedName, megabytes: number): Oversized {
  // in the select list, the series is not stored in a temporary file first
  const ids = `SELECT generate_series(1, ${megabytes * rowsPerMegabyte}) AS id`;
  const lines = `SELECT ${line} AS line FROM (${ids}) AS ids`;
  const plain = { prepare: [], settings: [], remedy: [] };
  const ofIds = { ...plain, prepare: [`CREATE TABLE oversized AS ${ids}`] };
  // A sort that spills would fill the primary alone, before the first page of the index is written.
  const inMemory = [`SET maintenance_work_mem = '${2 * megabytes}MB'`, 'SET max_parallel_maintenance_workers = 0'];
  const index = `oversized_keys ON oversized (${keys})`;
  switch (name) {
    case 'CREATE TABLE AS':
      return { ...plain, text: `CREATE TABLE oversized AS ${lines}` };
    case 'CREATE INDEX':
      return { ...ofIds, settings: inMemory, text: `CREATE INDEX ${index}` };
    case 'CREATE INDEX CONCURRENTLY': {
      const remedy = ['DROP INDEX IF EXISTS oversized_keys'];
      return { ...ofIds, settings: inMemory, text: `CREATE INDEX CONCURRENTLY ${index}`, remedy };
    }
    case 'ALTER TABLE':
      return { ...ofIds, text: `ALTER TABLE oversized ADD line text GENERATED ALWAYS AS (${line}) STORED` };
    case 'INSERT': {
      const prepare = ['CREATE TABLE oversized (line text)'];
      return { ...plain, prepare, text: `INSERT INTO oversized ${lines}`, remedy: ['TRUNCATE oversized'] };
    }
    case 'temporary files':
      return { ...plain, text: `WITH spilled AS MATERIALIZED (${lines}) SELECT count(line) FROM spilled` };
  }
}

/** Whether a crash of the primary during the statement leaves files that belong to no relation, as in any PostgreSQL. */
export function leavesFilesInCrash(name: OversizedName | FillName): boolean {
  return name === 'CREATE TABLE AS' || name === 'CREATE INDEX' || name === 'ALTER TABLE';
}

/**
 * The megabytes that the server at `position` is to have free. A clone of the real data always fits, so the servers
 * have no excuse for staying away.
 *
 * @param disk its size in megabytes
 * @param data megabytes of the cluster's tables and indexes
 */
export function freeSpaceFor({ tight, room, more }: Overflow, position: number, disk: number, data: number): number {
  const reserve = Math.min(Math.max(disk / 20, 128), 512);
  const least = Math.max(room, 1.1 * data + growth);
  return Math.ceil(reserve + least + (tight.includes(position) ? 0 : more));
}
