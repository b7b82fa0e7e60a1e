/** All that speaks against an import and shows in the two catalogs. Pure. */
import { someOf } from '../../../preflight/findings.js';
import { collationFindings, databaseFindings, proposedOwner } from './database.js';
import { extensionFindings, sharingNotes } from './extensions.js';
import type { Finding } from './findings.js';
import { jobFindings } from './jobs.js';
import type { OldDatabase, OldServer } from './read-old.js';
import type { Target } from './read-target.js';
import { roleFindings } from './roles.js';
import { lockFindings, serverFindings } from './server.js';

export function judge(server: OldServer, old: OldDatabase, target: Target, asSuperuser: boolean): Finding[] {
  const findings = [
    ...serverFindings(server, target),
    ...roleFindings(old, target, proposedOwner(old, target)),
    ...databaseFindings(old, target),
    ...collationFindings(old, target),
    ...extensionFindings(old, target, Math.max(server.version, target.version)),
    ...jobFindings(old, target),
    ...sharingNotes(old, target),
    ...lockFindings(old, target),
  ];
  if (old.needsSuperuser.length > 0 && !asSuperuser)
    findings.push({
      text: `only a superuser can create ${someOf(old.needsSuperuser)}; drop these in the old database, or add --as-superuser if you trust every role that owns a function, because its code then runs as the superuser`,
    });
  if (old.unlogged.length > 0)
    findings.push({
      text: `a failover empties the unlogged tables ${someOf(old.unlogged)}; run ALTER TABLE … SET LOGGED on those whose rows matter`,
      isNote: true,
    });
  return findings;
}
