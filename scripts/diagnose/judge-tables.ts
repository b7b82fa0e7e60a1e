/** Findings about dead rows, and about indexes that are invalid or unused. Pure. */
import { shownName } from '../../cluster/catalog.js';
import { psqlCommand } from '../lib/pasted-sql.js';
import { sizeText } from '../status/format.js';
import { limits, numberText, timeText, type Weighed } from './finding.js';
import type { VacuumHolder } from './judge-transactions.js';
import type { Table } from './read-tables.js';
import type { DatabaseReading } from './readings.js';

/** @param holder what has held vacuum back the longest in this database */
export function deadRowFindings(server: string, reading: DatabaseReading, holder?: VacuumHolder): Weighed[] {
  const { name: database, tables } = reading;
  // a busy queue has more dead rows than live ones before each visit of autovacuum
  const keepsUp = ({ wasVacuumed, hasAutovacuum }: Table) => wasVacuumed && hasAutovacuum && holder === undefined;
  return tables
    .filter(({ rows, deadRows, isVacuumed }) => deadRows >= limits.deadRows && deadRows > rows && !isVacuumed)
    .filter((table) => !keepsUp(table))
    .map(({ name, rows, deadRows, hasAutovacuum }) => {
      const held = holder === undefined ? [] : [`vacuum is held back by ${holder.who} on ${holder.server}`];
      const causes = [...(hasAutovacuum ? [] : ['autovacuum is turned off for it']), ...held];
      return {
        ...{ kind: 'dead-rows', server, database, weight: deadRows },
        problem: `The table ${name} in ${shownName(database)} has ${numberText(deadRows)} dead rows, and ${numberText(rows)} live ones`,
        cause: causes.join(', and ') || 'autovacuum has not come to it yet',
        remedy: `${holder === undefined ? 'Vacuum' : 'End what holds vacuum back, and then vacuum'} the table. Clients can go on using it`,
        command: psqlCommand('', database, `vacuum (analyze) ${name}`),
      };
    });
}

export function indexFindings(server: string, reading: DatabaseReading): Weighed[] {
  const { name: database, invalidIndexes, unusedIndexes } = reading;
  const about = ({ name, bytes }: { readonly name: string; readonly bytes: number }, state: string) => ({
    ...{ server, database, weight: bytes },
    problem: `The index ${name} in ${shownName(database)} (${sizeText(bytes)}) is ${state}`,
  });
  const invalid = invalidIndexes.map((index): Weighed => ({
    kind: 'invalid-index',
    ...about(index, 'invalid, so no query uses it'),
    cause: 'a concurrent build has failed or was interrupted',
    remedy: index.isNeeded
      ? 'Build it again. If that names a duplicate key, correct those rows first'
      : 'Drop it. If you had meant to add it, create it again',
    command: psqlCommand('', database, `${index.isNeeded ? 'reindex' : 'drop'} index concurrently ${index.name}`),
  }));
  const unused = unusedIndexes
    .filter(({ seconds, bytes }) => seconds >= limits.unusedFor && bytes >= limits.unusedBytes)
    .map((index): Weighed => {
      // PostgreSQL cannot drop a partitioned index concurrently
      const drop = index.isPartitioned ? "set lock_timeout = '5s'; drop index" : 'drop index concurrently';
      return {
        kind: 'unused-index',
        ...about(index, 'unused, and slows writes down'),
        cause: `no server has used it in the last ${timeText(index.seconds)}, which is as far back as all of them have counted`,
        remedy: 'Drop it, unless it is new, or a rare job or a standby cluster needs it',
        command: psqlCommand('', database, `${drop} ${index.name}`),
      };
    });
  return [...invalid, ...unused];
}
