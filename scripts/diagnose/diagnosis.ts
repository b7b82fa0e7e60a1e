/** Judges what was read. The result is what `diagnose --json` prints. Pure. */
import { queuesOf } from './blocking.js';
import { isOwn, kinds, limits, type Finding, type Weighed } from './finding.js';
import { keyFindings } from './judge-keys.js';
import { deadRowFindings, indexFindings } from './judge-tables.js';
import { slotFindings, transactionFindings, vacuumHolders, type VacuumHolder } from './judge-transactions.js';
import { connectionFindings, isLasting, lockFinding, poolFinding } from './judge-waits.js';
import type { Session } from './read-activity.js';
import type { Statement } from './read-statements.js';
import type { Table } from './read-tables.js';
import type { Readings, Unchecked } from './readings.js';

type OpenTransaction = Pick<Session, 'pid' | 'role' | 'database' | 'application' | 'state' | 'statement'> & {
  readonly server: string;
  readonly seconds: number;
};

export interface Diagnosis {
  /** `incomplete` if nothing was found, and a check could not be made. */
  readonly outcome: 'clear' | 'findings' | 'incomplete';
  /** ISO 8601. */
  readonly takenAt: string;
  /** The worst first. */
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
  /** The names of the servers that have answered, and of the databases that were looked at. */
  readonly servers: readonly string[];
  readonly databases: readonly string[];
  /** The rest is shown whether or not it is a finding. Each list begins with its largest entry. */
  readonly transactions: readonly OpenTransaction[];
  readonly vacuumHolders: readonly VacuumHolder[];
  readonly statements: readonly (Statement & { readonly server: string })[];
  readonly tables: readonly (Pick<Table, 'name' | 'bytes' | 'rows' | 'deadRows'> & { readonly database: string })[];
  readonly unusedIndexes: readonly {
    readonly database: string;
    readonly name: string;
    readonly bytes: number;
    /** No server has used it since then (ISO 8601). Of the time before, nothing is known. */
    readonly since: string;
  }[];
}

/** Of the costliest statements and the largest tables. */
const listed = 10;

export function diagnosisOf(readings: Readings): Diagnosis {
  const { takenAt, servers, databases, unchecked } = readings;
  const findings = findingsOf(readings)
    .map(({ weight, ...finding }) => ({ weight, finding }))
    .sort((a, b) => kinds.indexOf(a.finding.kind) - kinds.indexOf(b.finding.kind) || b.weight - a.weight)
    .map(({ finding }) => finding);
  const transactions = servers.flatMap(({ name: server, sessions, waits }) =>
    sessions
      .filter((one) => !isOwn(one) && concerns(readings.database, one) && !waits.some(({ pid }) => pid === one.pid))
      .flatMap(({ pid, role, database, application, state, seconds, statement }) =>
        seconds !== null && seconds >= limits.wait
          ? [{ server, pid, role, database, application, state, seconds, statement }]
          : [],
      ),
  );
  const statements = servers.flatMap(({ name, statements: own }) => own.map((one) => ({ server: name, ...one })));
  const tables = databases.flatMap(({ name: database, tables: own }) =>
    own.map(({ name, bytes, rows, deadRows }) => ({ database, name, bytes, rows, deadRows })),
  );
  const before = (seconds: number) => new Date(Date.parse(takenAt) - seconds * 1000).toISOString();
  const unusedIndexes = databases.flatMap(({ name: database, unusedIndexes: own }) =>
    own.map(({ name, bytes, seconds }) => ({ database, name, bytes, since: before(seconds) })),
  );
  return {
    outcome: findings.length > 0 ? 'findings' : unchecked.length > 0 ? 'incomplete' : 'clear',
    ...{ takenAt, findings, unchecked },
    servers: servers.map(({ name }) => name),
    databases: databases.map(({ name }) => name),
    transactions: transactions.sort((a, b) => b.seconds - a.seconds),
    vacuumHolders: vacuumHolders(servers).filter((holder) => concerns(readings.database, holder)),
    statements: statements.sort((a, b) => b.seconds - a.seconds).slice(0, listed),
    tables: tables.sort((a, b) => b.bytes - a.bytes).slice(0, listed),
    unusedIndexes: unusedIndexes.sort((a, b) => b.bytes - a.bytes),
  };
}

function concerns(chosen: string | undefined, { database }: { readonly database: string | null }): boolean {
  return chosen === undefined || database === null || database === chosen;
}

function findingsOf({ database: chosen, servers, pools, databases }: Readings): Weighed[] {
  const queues = queuesOf(servers).filter(isLasting);
  const partiesOf = ({ root, waiting }: (typeof queues)[number]) => [root, ...waiting].map(({ holder }) => holder);
  const shown = queues.filter((queue) =>
    partiesOf(queue).some(({ database }) => chosen === undefined || database === chosen),
  );
  const explained = new Set(shown.flatMap(partiesOf));
  const primary = servers.find(({ isPrimary }) => isPrimary);
  const ofServers = [
    ...servers.flatMap((server) => [...connectionFindings(server), ...transactionFindings(server, explained)]),
    ...pools.filter(({ longestWait }) => longestWait >= limits.wait).map((pool) => poolFinding(pool, servers, queues)),
  ];
  const now = [...shown.map(lockFinding), ...ofServers.filter((finding) => concerns(chosen, finding))];
  if (primary === undefined) return now;
  // a slot that holds back only the catalogs is no reason for a table's dead rows
  const holders = vacuumHolders(
    servers.map((server) => ({ ...server, slots: server.slots.filter(({ heldBack }) => heldBack !== null) })),
  );
  const ofDatabases = databases.flatMap((reading) => [
    ...reading.counters.flatMap((counter) => keyFindings(primary.name, reading.name, counter)),
    ...deadRowFindings(
      primary.name,
      reading,
      holders.find((holder) => concerns(reading.name, holder)),
    ),
    ...indexFindings(primary.name, reading),
  ]);
  return [...now, ...slotFindings(primary, servers), ...ofDatabases];
}
