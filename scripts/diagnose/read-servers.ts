/** Makes all checks on all servers. A check that fails is noted, and costs no other check its result. */
import { inEachDatabase } from '../catalog/session.js';
import { cut } from '../lib/command-line.js';
import { codeOf, messageOf, UserError } from '../lib/errors.js';
import { readActivity, type Ask } from './read-activity.js';
import { readCounters } from './read-counters.js';
import { readStatements } from './read-statements.js';
import { readIdleIndexes, readIndexUse, readInvalidIndexes, readTables } from './read-tables.js';
import type { IdleIndex, IndexUse } from './read-tables.js';
import type { Check, DatabaseReading, Readings, ServerReading, Unchecked, UnusedIndex } from './readings.js';

export interface Server extends Pick<ServerReading, 'id' | 'name' | 'isPrimary' | 'isReportReplica'> {
  /** Runs `work` in a session of its own. */
  readonly inSession: <T>(database: string, work: (ask: Ask) => Promise<T>) => Promise<T>;
}

const databaseChecks = ['tables', 'keys', 'invalid-indexes', 'unused-indexes'] as const;
const databaseIsGone = '3D000';
const isLocked = 'a statement has locked the database or its catalogs';

/** @param database the only one to check @throws UserError when there is no such database */
export async function readServers(
  all: readonly Server[],
  database?: string,
): Promise<Pick<Readings, 'servers' | 'databases' | 'unchecked'>> {
  const unchecked: Unchecked[] = [];
  const note = (check: Check, where: Pick<Unchecked, 'server' | 'database'>) => (error: unknown) => {
    if (codeOf(error) !== databaseIsGone) unchecked.push({ check, ...where, problem: messageOf(error) });
    return undefined;
  };
  const readings = new Map<Server, ServerReading>();
  await Promise.all(all.map(readServer));
  const servers = all.flatMap((server) => readings.get(server) ?? []);
  const names = servers[0]?.databases.map(({ name }) => name) ?? [];
  if (database !== undefined && servers.length > 0 && !servers.some((server) => databaseOn(server, database)))
    throw new UserError(`there is no database "${cut(database)}"; choose one of ${names.map(cut).join(', ')}`);

  const databases: DatabaseReading[] = [];
  const primary = all.find((server) => server.isPrimary && readings.has(server));
  if (primary === undefined) {
    const problem = 'no primary answers; for a standby cluster, diagnose the cluster that it copies';
    return { servers, databases, unchecked: [...unchecked, ...databaseChecks.map((check) => ({ check, problem }))] };
  }
  // a session in a template would hold up CREATE DATABASE
  const chosen = (readings.get(primary)?.databases ?? [])
    .filter(({ name, isTemplate }) => (database === undefined ? !isTemplate : name === database))
    .map(({ name }) => name);
  await inEachDatabase(chosen, async (name) => {
    databases.push(await readDatabase(primary, name));
  });
  return { servers, databases: databases.sort((a, b) => chosen.indexOf(a.name) - chosen.indexOf(b.name)), unchecked };

  async function readServer(server: Server): Promise<void> {
    const { inSession, ...identity } = server;
    const where = { server: server.name };
    await inSession('postgres', async (ask) => {
      const activity = await readActivity(ask);
      const statements = await readStatements(ask, activity.statementsSchema, database).catch(
        note('statements', where),
      );
      readings.set(server, { ...identity, ...activity, statements: statements ?? [] });
    }).catch((error: unknown) => {
      for (const check of ['sessions', 'statements'] as const)
        unchecked.push({ check, ...where, problem: messageOf(error) });
    });
  }

  async function inDatabase<T>(server: Server, name: string, work: (ask: Ask) => Promise<T>): Promise<T> {
    const reading = readings.get(server);
    if (reading === undefined) throw new Error('it does not answer, and may have used any index');
    const found = databaseOn(reading, name);
    if (found?.isOpen === false) throw new Error('the database allows no connections');
    if (found?.isLocked === true) throw new Error(isLocked);
    return server.inSession(name, work);
  }

  async function readDatabase(server: Server, name: string): Promise<DatabaseReading> {
    const where = { database: name };
    const [tables = [], keys, invalidIndexes = [], idle = [], use] = await inDatabase(server, name, async (ask) =>
      Promise.all([
        readTables(ask).catch(note('tables', where)),
        readCounters(ask).catch(note('keys', where)),
        readInvalidIndexes(ask).catch(note('invalid-indexes', where)),
        readIdleIndexes(ask).catch(note('unused-indexes', where)),
        readIndexUse(ask, []).catch(note('unused-indexes', where)),
      ]),
    ).catch((error: unknown) => {
      for (const check of databaseChecks) note(check, where)(error);
      return [] as const;
    });
    const [first, ...others] = keys?.locked ?? [];
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    if (first !== undefined) note('keys', where)(`a transaction has locked the sequence ${first}${more}`);
    const unusedIndexes = use === undefined || idle.length === 0 ? [] : await unusedOf(name, idle, use);
    return { name, tables, counters: keys?.counters ?? [], invalidIndexes, unusedIndexes };
  }

  /** Each server counts only its own scans, so an index is unused only if all of them say so. */
  async function unusedOf(name: string, idle: readonly IdleIndex[], ofPrimary: IndexUse): Promise<UnusedIndex[]> {
    const answers = await Promise.all(
      all
        .filter((server) => server !== primary)
        .map(async (server) =>
          inDatabase(server, name, async (ask) => readIndexUse(ask, idle)).catch(
            note('unused-indexes', { server: server.name, database: name }),
          ),
        ),
    );
    const uses = answers.filter((answer) => answer !== undefined);
    if (uses.length < answers.length) return [];
    const used = new Set(uses.flatMap((use) => use.used));
    const seconds = Math.min(...[ofPrimary, ...uses].map((use) => use.seconds));
    return idle.flatMap(({ parts, ...index }) => (parts.some((part) => used.has(part)) ? [] : [{ ...index, seconds }]));
  }
}

function databaseOn({ databases }: ServerReading, name: string) {
  return databases.find((one) => one.name === name);
}
