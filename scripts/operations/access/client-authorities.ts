/** Makes the servers accept the present client certificates, and no others. It can be interrupted and repeated. */
import { commandName } from '../../../base/commands.mjs';
import type { AccessPolicy } from '../../../cluster/access.js';
import { shownName } from '../../../cluster/catalog.js';
import type { Live } from '../../access/open.js';
import { readAccess } from '../../access/server-access.js';
import { clientAuthority, findAuthority } from '../../catalog/client-certificate.js';
import { hasCertificateSql, isCertificateSecret, readLogins } from '../../catalog/passwords.js';
import { awaitPrimary, findReader, type Query } from '../../catalog/session.js';
import type { Report } from '../../lib/report.js';
import type { Run } from '../shared/step.js';
import { changeAccess, type AccessOptions } from './apply.js';

/** The step of the reconciler. */
export async function enforceCertificates({ cluster, hook, site, report, withLive }: Run): Promise<void> {
  if (cluster.tls === undefined) return;
  const options = { servers: cluster.nodes.map(({ container }) => container), mayBeReplaced: hook !== undefined };
  const isFollowing = site?.following !== undefined;
  await withLive(async (live) => acceptCertificates(live, report, { ...options, isFollowing }));
}

/**
 * Returns when every server has the CAs in force. Call it under the cluster's lock.
 *
 * @throws UserError, after it has changed the servers that answer
 */
export async function acceptCertificates(
  live: Live,
  report: Pick<Report, 'note'>,
  { isFollowing = false, ...options }: AccessOptions & { readonly isFollowing?: boolean } = {},
): Promise<void> {
  if (!usesCertificates(await readAccess(live.prefix, live.docker))) return;
  const reader = isFollowing ? await findReader(live) : undefined;
  // the deploy may be what its servers need to be restored again
  if (isFollowing && reader === undefined) {
    report.note(
      `warning: no server can be asked for its roles, so client certificates wait for ${commandName('follow')}`,
    );
    return;
  }
  const update = async ({ clientAuthority: former, ...policy }: AccessPolicy): Promise<AccessPolicy> => {
    const query = reader ?? (await awaitPrimary(live));
    const rows = await readHolders(policy, query);
    const lacking = rows.filter(({ holder }) => findAuthority(former, holder) === undefined);
    const logins = await readLogins(
      lacking.map(({ role }) => role),
      live,
      query,
    );
    const newAuthority = async (role: string, holder: string) => {
      const password = logins.get(role)?.password;
      if (isCertificateSecret(password)) return clientAuthority(password, holder);
      const fix = isFollowing
        ? `${commandName('follow')} takes the secrets of the source`
        : `${commandName('rotate-password')} with that role gives it a new one`;
      report.note(`warning: role ${shownName(role)} cannot log in, because its certificate is not known here; ${fix}`);
      return '';
    };
    const authorities = await Promise.all(
      rows.map(async ({ role, holder }) => findAuthority(former, holder) ?? newAuthority(role, holder)),
    );
    const all = authorities.join('');
    return { ...policy, ...(all !== '' && { clientAuthority: all }) };
  };
  await changeAccess(live, update, options);
}

/** `policy` without the CAs that no role has any longer. The rules of a restored backup may be older than its roles. */
export async function withoutWithdrawn(
  { clientAuthority: former, ...policy }: AccessPolicy,
  live: Live,
): Promise<AccessPolicy> {
  const rows = await readHolders(policy, await awaitPrimary(live));
  const kept = rows.map(({ holder }) => findAuthority(former, holder) ?? '').join('');
  return { ...policy, ...(kept !== '' && { clientAuthority: kept }) };
}

/**
 * The roles of `policy` that have a certificate. `holder` identifies the CA. It has the name, because a renamed role keeps
 * its verifier, and its certificate would admit the next role of the former name.
 */
async function readHolders(policy: AccessPolicy, query: Query): Promise<{ role: string; holder: string }[]> {
  const rows = await query<{ role: string; verifier: string }>(
    `select rolname as role, rolpassword as verifier from pg_authid
      where rolname::text = any ($1::text[]) and ${hasCertificateSql} order by rolname`,
    { values: [rolesOf(policy)] },
  );
  return rows.map(({ role, verifier }) => ({ role, holder: `${role}\0${verifier}` }));
}

/** Whether the servers demand a certificate of `role`, whatever password it has set for itself. @throws UserError */
export async function needsCertificate(role: string, { prefix, docker }: Live): Promise<boolean> {
  return rolesOf(await readAccess(prefix, docker)).includes(role);
}

/** Whether acceptCertificates() has anything to do under `policy`. */
export function usesCertificates(policy: AccessPolicy): boolean {
  return policy.clientAuthority !== undefined || rolesOf(policy).length > 0;
}

function rolesOf({ roles }: AccessPolicy): string[] {
  return roles.filter(({ clientCertificate }) => clientCertificate).map(({ name }) => name);
}
