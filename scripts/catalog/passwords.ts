/**
 * The passwords of declared roles. None is stored: each is derived from the superuser's password of that time and the salt of
 * the role's verifier. So it changes in the transaction that changes the verifier, and comes back wherever the data and the
 * superuser's passwords do. The data alone, which a role with REPLICATION can copy, does not tell it (decision 0035).
 */
import { createHmac, randomBytes } from 'node:crypto';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { UserError } from '../lib/errors.js';
import { singleQuoted } from '../lib/single-quoted.js';
import { matchesPassword, scramRounds, verifierOf } from '../lib/verifier.js';
import type { Live } from '../access/open.js';
import { ofCommand, recoverFromServers } from '../access/recover-secrets.js';
import type { Query } from './session.js';

/**
 * Begins the salt of a role that logs in by a certificate, so that one ALTER ROLE changes the way and the secret together.
 * Its 12 bytes are whole characters of base64.
 */
const certificateMark = Buffer.from('certificate.');

/** SQL: whether the role whose verifier is `rolpassword` logs in by a certificate. */
export const hasCertificateSql = `starts_with(split_part(coalesce(rolpassword, ''), '$', 2), '${scramRounds}:${certificateMark.toString('base64')}')`;

/** Whether `password` is the secret of a certificate. No password that was ever shown is, so no client can derive a CA. */
export function isCertificateSecret(password: string | undefined): password is `certificate.${string}` {
  return password?.startsWith(certificateMark.toString()) === true;
}

/** Every deployed role depends on this exact formula. */
function derived(key: string, role: string, salt: Buffer): string {
  const mark = salt.subarray(0, certificateMark.length).equals(certificateMark) ? certificateMark.toString() : '';
  const hmac = createHmac('sha256', key).update(`pgraft-cluster role password\0${role}\0`).update(salt);
  return `${mark}${hmac.digest('base64url')}`;
}

/**
 * @param key the superuser's password
 * @param forCertificate the password is never shown, and is the secret of the role's certificate
 */
export function newPassword(
  key: string,
  role: string,
  forCertificate = false,
): { readonly password: string; readonly verifier: string } {
  const salt = Buffer.concat([...(forCertificate ? [certificateMark] : []), randomBytes(16)]);
  const password = derived(key, role, salt);
  return { password, verifier: verifierOf(password, salt, scramRounds) };
}

/** Undefined unless newPassword() made `verifier` with `key`. */
export function passwordOf(key: string, role: string, verifier: string): string | undefined {
  const [, salt = ''] = /^SCRAM-SHA-256\$\d+:([^$]+)\$/.exec(verifier) ?? [];
  const password = derived(key, role, Buffer.from(salt, 'base64'));
  return matchesPassword(verifier, password) ? password : undefined;
}

/** @param stored passwords of the superuser, and of roles in a copy that a release before 0.5.0 has restored */
export function findPassword(stored: readonly string[], role: string, verifier: string): string | undefined {
  for (const one of stored) {
    const password = passwordOf(one, role, verifier) ?? (matchesPassword(verifier, one) ? one : undefined);
    if (password !== undefined) return password;
  }
  return undefined;
}

export interface Login {
  readonly mayLogIn: boolean;
  /** Undefined if the role has none, or one that was not made here. */
  readonly password: string | undefined;
  /** It logs in by a certificate, and `password` is the secret of that. @default false */
  readonly hasCertificate?: boolean;
}

/** Those of `roles` that exist, by name. */
export async function readLogins(roles: readonly string[], live: Live, query: Query): Promise<Map<string, Login>> {
  const rows = await query<{ role: string; mayLogIn: boolean; hasCertificate: boolean; verifier: string }>(
    `select rolname as role, rolcanlogin as "mayLogIn", coalesce(rolpassword, '') as verifier,
            ${hasCertificateSql} as "hasCertificate"
       from pg_authid where rolname::text = any ($1::text[])`,
    { values: [roles] },
  );
  const known = (stored: readonly string[]) => rows.map(({ role, verifier }) => findPassword(stored, role, verifier));
  const own = known(live.secrets === undefined ? [] : [live.secrets.superuser_password]);
  // a role keeps its password when the superuser's is rotated
  const chosen = own.includes(undefined) ? await recoverFromServers(live.docker, live.prefix, ofCommand) : undefined;
  const former = known(chosen === undefined ? [] : [...chosen.history.postgres, ...chosen.history.others]);
  return new Map(
    rows.map(({ role, mayLogIn, hasCertificate }, index) => [
      role,
      { mayLogIn, hasCertificate, password: own[index] ?? former[index] },
    ]),
  );
}

/** @throws UserError unless `role` is among `logins`, and may log in */
export function expectLogin(role: string, logins: ReadonlyMap<string, Login>): Login {
  const login = logins.get(role);
  if (login === undefined) throw new UserError(`there is no role ${shownName(role)}; declare it in roles, and deploy`);
  if (!login.mayLogIn)
    throw new UserError(
      `role ${shownName(role)} may not log in, as is the case with login: false and after a role is removed from the code; choose one of its members, or declare the role with login: true, and deploy`,
    );
  return login;
}

/** Cause and fix for a role whose password is not known. */
export function unknownRolePassword(role: string): string {
  const word = /^\w[\w.-]*$/.test(role) ? role : singleQuoted(role);
  return (
    `the password of role ${shownName(role)} is not known here, because this cluster did not generate it. ` +
    `It stays valid; ${commandName('rotate-password', word)} replaces it with a generated one`
  );
}
