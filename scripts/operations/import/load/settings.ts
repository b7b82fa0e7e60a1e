/** What no dump of a database's contents has: its settings, those of roles in it, and the grants on it. Pure. */
import { shownName } from '../../../../cluster/catalog.js';
import { escapeIdentifier as quoted } from '../../../access/sql.js';
import { restoring } from '../../backups/database/extensions.js';
import { setClause } from '../../backups/database/load.js';

export interface OldSetting {
  /** `null` for all roles. */
  readonly role: string | null;
  /** As `name=value`. */
  readonly line: string;
}

export const settingsSql = `
  select rolname as role, line
    from pg_db_role_setting join pg_database d on d.oid = setdatabase left join pg_roles r on r.oid = setrole, unnest(setconfig) line
   where datname = current_database()`;

/** The lock-out makes the old database read-only, and the load has its own use for TimescaleDB's setting. */
const isOfMove = ({ role, line }: OldSetting) =>
  line.startsWith(`${restoring}=`) || (role === null && line.startsWith('default_transaction_read_only='));

/** @param roles those of the cluster that are no superusers @returns why the copy does not get the setting */
function objection({ role, line }: OldSetting, roles: readonly string[]): string | undefined {
  if (role !== null && !roles.includes(role)) return 'the cluster has no ordinary role of that name';
  if (/^(default_tablespace|temp_tablespaces)=/.test(line)) return 'the cluster has no tablespaces';
  if (line.startsWith('synchronous_commit=')) return 'the cluster manages it';
  return undefined;
}

export function copySettings(settings: readonly OldSetting[], database: string, roles: readonly string[]) {
  const statements: string[] = [];
  const notes: string[] = [];
  for (const setting of settings.filter((one) => !isOfMove(one))) {
    const { role, line } = setting;
    const why = objection(setting, roles);
    const whose = role === null ? 'the database' : `role ${shownName(role)}`;
    const target = role === null ? `database ${database}` : `role ${quoted(role)} in database ${database}`;
    // a value may be a secret of the application
    if (why !== undefined)
      notes.push(`the setting ${line.slice(0, line.indexOf('='))} of ${whose} was not copied, because ${why}`);
    else statements.push(`alter ${target} ${setClause(line)};`);
  }
  return { sql: statements.join('\n'), notes };
}

export interface DatabaseGrant {
  readonly role: string;
  readonly privilege: string;
  readonly isGrantable: boolean;
}

/**
 * A declared database is closed to PUBLIC. What PUBLIC had goes to the roles that own or may use something in the database,
 * and to their members.
 */
export const databaseGrantsSql = `
  select rolname as role, privilege_type as privilege, bool_or(is_grantable) as "isGrantable"
    from pg_database d, aclexplode(coalesce(datacl, acldefault('d', datdba))), pg_roles r
   where datname = current_database() and not rolsuper and rolname !~ '^(pg|pgraft)_'
     and (r.oid = grantee or grantee = 0 and exists (
           select from (select distinct refobjid from pg_shdepend where dbid = d.oid union select datdba) involved
            where pg_has_role(r.oid, refobjid, 'member')))
   group by 1, 2 order by 1, 2`;

/** @param roles those of the cluster that need grants */
export function grantsSql(grants: readonly DatabaseGrant[], database: string, roles: readonly string[]): string {
  return grants
    .filter(({ role }) => roles.includes(role))
    .map(
      ({ role, privilege, isGrantable }) =>
        `grant ${privilege} on database ${database} to ${quoted(role)}${isGrantable ? ' with grant option' : ''};`,
    )
    .join('\n');
}
