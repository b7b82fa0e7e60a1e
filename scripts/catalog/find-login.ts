/** The database and the password for a role's URL. It asks a server: the commands do not know the props of a construct. */
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { isClusterRole } from '../../cluster/settings/catalog.js';
import { UserError } from '../lib/errors.js';
import type { Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import { answeringServers, primaryOf } from '../access/view.js';
import { expectLogin, readLogins } from './passwords.js';
import { queryOf } from './session.js';

export interface Access {
  readonly name: string;
  readonly mayConnect: boolean;
  /** Not only as everybody may. */
  readonly isGiven: boolean;
}

const accessSql = `
  select datname as name, has_database_privilege($1::name, oid, 'connect') as "mayConnect",
         exists (select from aclexplode(coalesce(datacl, acldefault('d', datdba)))
                  where privilege_type = 'CONNECT'
                    and case when grantee <> 0 then pg_has_role($1::name, grantee, 'usage') end) as "isGiven"
    from pg_database where datallowconn order by datname`;

/** @param wanted @default - chosen by chooseDatabase() @throws UserError when no URL would work */
export async function findLogin(role: string, wanted: string | undefined, live: Live) {
  if (isClusterRole(role))
    throw new UserError(
      `role ${shownName(role)} belongs to the cluster, and this command gives no login for it; ${commandName('psql')} opens a session as the superuser`,
    );
  const view = await readExistingCluster(live, { askEntryPoint: false });
  const primary = primaryOf(view)?.endpoint;
  const endpoint = primary ?? answeringServers(view)[0]?.endpoint;
  if (endpoint === undefined)
    throw new UserError(`no server answers, so the role cannot be looked up; ${commandName('status')} tells why`);
  const query = queryOf(live, endpoint);
  const { password, hasCertificate } = expectLogin(role, await readLogins([role], live, query));
  const database = chooseDatabase(role, wanted, await query<Access>(accessSql, { values: [role] }));
  return { database, password, hasCertificate, isFromStandby: primary === undefined };
}

/** `wanted`, or else the role's namesake, or else the only database that it was given. @throws UserError */
export function chooseDatabase(role: string, wanted: string | undefined, all: readonly Access[]): string {
  const given = all.filter(({ isGiven }) => isGiven).map(({ name }) => name);
  const choices = given.length === 0 ? '' : `: ${given.map(shownName).join(', ')}`;
  if (wanted === undefined) {
    if (all.some(({ name, mayConnect }) => name === role && mayConnect)) return role;
    if (given.length === 1 && given[0] !== undefined) return given[0];
    throw new UserError(`role ${shownName(role)} has ${given.length} databases${choices}; choose one with --database`);
  }
  const found = all.find(({ name }) => name === wanted);
  if (found === undefined)
    throw new UserError(`there is no database ${shownName(wanted)}; declare it in databases, and deploy`);
  if (found.mayConnect) return wanted;
  throw new UserError(
    `role ${shownName(role)} may not connect to database ${shownName(wanted)}; if the role only needs to connect, have the database's owner run GRANT CONNECT. For more rights, add the database to the role's readOnly or readWrite, or declare the role as the owner or an inheriting member of the owner`,
  );
}
