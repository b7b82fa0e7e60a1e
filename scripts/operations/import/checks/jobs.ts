/** Whether the jobs of the old database would run in the cluster as they did. Pure. */
import { shownName } from '../../../../cluster/catalog.js';
import { someOf } from '../../../preflight/findings.js';
import { findDeclared, proposedOwner } from './database.js';
import type { Finding } from './findings.js';
import type { OldDatabase } from './read-old.js';
import type { Target } from './read-target.js';

export function jobFindings(old: OldDatabase, target: Target): Finding[] {
  const findings = [...(old.usesCron ? cronFindings(old, target) : []), ...partmanFindings(old, target)];
  if (old.onCron.length > 0)
    findings.push({
      text: `pg_cron is created only after the copy, and ${someOf(old.onCron)} cannot be loaded without it; drop these in the old database, and create them again after the import`,
    });
  return findings;
}

function settingsFinding(cause: string, wanted: Readonly<Record<string, string>>, target: Target): Finding[] {
  const differing = Object.entries(wanted).filter(([name, value]) => target.librarySettings[name] !== value);
  if (differing.length === 0) return [];
  const text = `${cause}; set ${differing.map(([name]) => name).join(', ')} in postgresSettings`;
  return [{ text, edit: { postgresSettings: Object.fromEntries(differing) } }];
}

/** pg_cron keeps all jobs of a server in one database, and cannot connect without a password. */
function cronFindings(old: OldDatabase, target: Target): Finding[] {
  const { database, databases, librarySettings } = target;
  const keeper = librarySettings['cron.database_name'];
  const zoneOf = ({ librarySettings: settings }: OldDatabase | Target) => settings['cron.timezone'] ?? 'GMT';
  const isSameZone =
    [zoneOf(old), zoneOf(target)].every((zone) => /^(Etc\/)?(GMT|UTC)$/i.test(zone)) || zoneOf(old) === zoneOf(target);
  const wanted = {
    ...(!databases.some((name) => name === keeper) && { 'cron.database_name': database }),
    'cron.use_background_workers': 'on',
    ...(!isSameZone && { 'cron.timezone': zoneOf(old) }),
  };
  return settingsFinding(
    `pg_cron would not run the jobs of ${shownName(database)} as the old server does`,
    wanted,
    target,
  );
}

/** Without its worker, pg_partman creates no further partitions. */
function partmanFindings(old: OldDatabase, target: Target): Finding[] {
  const served = ({ librarySettings: settings }: OldDatabase | Target) =>
    (settings['pg_partman_bgw.dbname'] ?? '').split(',').flatMap((name) => name.trim() || []);
  if (!served(old).includes(old.name) || served(target).includes(target.database)) return [];
  const owner = findDeclared(target)?.owner ?? proposedOwner(old, target);
  const wanted = {
    'pg_partman_bgw.dbname': [...served(target), target.database].join(),
    // its default is the superuser, who would run what the owner has configured
    ...(served(target).length === 0 && owner !== undefined && { 'pg_partman_bgw.role': owner }),
  };
  return settingsFinding(`pg_partman's worker would not maintain ${shownName(target.database)}`, wanted, target);
}
