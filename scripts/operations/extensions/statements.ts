/** The SQL that updates an extension. Pure. */
import { escapeIdentifier, escapeLiteral } from '../../access/sql.js';
import { withoutDefaultPrivileges } from '../../catalog/extension-sql.js';

/** Begins each transaction. */
export const preamble = [
  // whoever wants a lock that we wait for queues behind us
  "set local lock_timeout = '200ms'",
  // new entries could push out those of the application
  "set local pg_stat_statements.track = 'none'",
];

export function updateSql(name: string, version: string): string[] {
  return withoutDefaultPrivileges(`alter extension ${escapeIdentifier(name)} update to ${escapeLiteral(version)}`);
}
