/** The passwords and the right to log in of the roles in a copy, before any server runs with its data. */
import type { AccessPolicy } from '../../../../cluster/access.js';
import { isClusterRole } from '../../../../cluster/settings/catalog.js';
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeIdentifier as quoted } from '../../../access/sql.js';
import { newPassword } from '../../../catalog/passwords.js';
import { passwordSql } from '../../../catalog/statements.js';
import { refusesLogin, type Original } from './admission.js';

export interface CopiedRole {
  readonly name: string;
  readonly mayLogIn: boolean;
  readonly verifier: string | null;
}

export async function readRoles(server: Session): Promise<CopiedRole[]> {
  const select = 'select rolname as name, rolcanlogin as "mayLogIn", rolpassword as verifier from pg_authid order by 1';
  return readRows<CopiedRole>(server, select);
}

export interface LoginChange {
  readonly original: Original;
  readonly policy: AccessPolicy;
  /** The password of the copy's superuser, from which the new ones are derived. Undefined keeps those of the clients. */
  readonly key: string | undefined;
}

/**
 * Also replaces a password that was set by hand, which the original may have withdrawn since. The first start gives app,
 * postgres and the replication role their passwords, and the poolers and the exporter get theirs when they are set up.
 *
 * @returns the roles that have lost their login
 */
export async function changeLogins(
  server: Session,
  roles: readonly CopiedRole[],
  { original, policy, key }: LoginChange,
): Promise<string[]> {
  const locked = roles
    .filter(({ name, mayLogIn }) => mayLogIn && !isClusterRole(name) && refusesLogin(original, name))
    .map(({ name }) => name);
  const passwords = roles.flatMap(({ name, verifier }) => {
    if (verifier === null || name === 'postgres' || name === 'app') return [];
    if (isClusterRole(name)) return `alter role ${quoted(name)} password null`;
    if (key === undefined) return [];
    const hasCertificate = policy.roles.some((rule) => rule.name === name && rule.clientCertificate);
    return passwordSql(name, newPassword(key, name, hasCertificate).verifier);
  });
  await runSql(server, [...passwords, ...locked.map((name) => `alter role ${quoted(name)} nologin`)].join(';\n'));
  return locked;
}

/** The roles that can log in to the copy, and of which it is not known whether the original has locked them out since. */
export function uncheckedLogins({ logins, catalog }: Original, roles: readonly CopiedRole[]): string[] {
  if (logins !== undefined) return [];
  const isDeclared = (role: string) => role === 'app' || catalog?.roles.some(({ name }) => name === role) === true;
  return roles
    .filter(({ name, mayLogIn }) => mayLogIn && !isClusterRole(name) && !isDeclared(name))
    .map(({ name }) => name);
}
