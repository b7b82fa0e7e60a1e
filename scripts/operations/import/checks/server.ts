/** Whether the old server can be read at all, and whether both servers have locks enough. Pure. */
import { newestVersion } from '../../../../cluster/postgres-version.js';
import { shortageText } from '../../backups/database/lock-table.js';
import type { Finding } from './findings.js';
import type { OldDatabase, OldServer } from './read-old.js';
import type { Target } from './read-target.js';

/** An older one cannot wait for the end of a session, which the lock-out needs. */
const oldestSource = 14;

/** With one of these, the other checks cannot be made. */
export function unreadableFindings({ version }: OldServer): Finding[] {
  const findings: Finding[] = [];
  if (version < oldestSource)
    findings.push({
      text: `the old server has PostgreSQL ${version}, and an import needs ${oldestSource} or later; upgrade it with pg_upgrade first`,
    });
  if (version > newestVersion)
    findings.push({
      text: `the old server has PostgreSQL ${version}, and a cluster can have at most ${newestVersion}; a database cannot move to an older version`,
    });
  return findings;
}

export function serverFindings({ version, isStandby }: OldServer, target: Target): Finding[] {
  const findings: Finding[] = [];
  if (isStandby)
    findings.push({ text: 'the old server is a standby, which cannot stop the writes; give the URL of its primary' });
  if (version > target.version)
    findings.push({
      text: `the old server has PostgreSQL ${version} and the cluster has ${target.version}, and a database cannot move to an older version; raise postgresVersion`,
      edit: { postgresVersion: version },
    });
  return findings;
}

export function lockFindings({ tables, lockTable, wide }: OldDatabase, target: Target): Finding[] {
  const findings: Finding[] = [];
  // as many again for the clients
  const enough = (locks: number, processes: number) => Math.ceil((2 * locks) / processes);
  const places = lockTable.perProcess * lockTable.processes;
  if (tables > places)
    findings.push({
      text:
        `a dump locks all ${tables} tables at once, and the old server is sure to have only ${places} locks for all its clients; ` +
        `set its max_locks_per_transaction to ${enough(tables, lockTable.processes)}, and restart it`,
      // the table of locks grows into the spare shared memory, which often suffices for a few more
      isNote: tables <= 2 * places,
    });
  const [widest] = wide;
  if (widest !== undefined)
    findings.push({
      text: shortageText(widest, target.lockTable),
      edit: { postgresSettings: { max_locks_per_transaction: enough(widest.locks, target.lockTable.processes) } },
    });
  return findings;
}
