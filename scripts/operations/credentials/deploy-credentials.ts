/**
 * What a deploy writes into the credentials volumes. A cluster that is demoted or follows another may not know a secret
 * or its CA, and needs the deploy to get them. So it gets all other files, and the reconciler adds the rest later.
 */
import { commandName } from '../../../base/commands.mjs';
import { shownName, type Catalog } from '../../../cluster/catalog.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { roleVolume, type RoleLogin } from '../../../cluster/role-credentials.js';
import { credentialsVolume } from '../../../cluster/topology.js';
import { declarationRecord } from '../../access/declaration-record.js';
import type { Live } from '../../access/open.js';
import { ofCommand, recoverFromServers } from '../../access/recover-secrets.js';
import { readServerRecords } from '../../access/server-records.js';
import { isPassive, readSiteIfKnown, type Site } from '../../access/site.js';
import { isCertificateSecret, readLogins, unknownRolePassword, type Login } from '../../catalog/passwords.js';
import { awaitReader } from '../../catalog/session.js';
import { InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { fitsVerifier } from '../../lib/verifier.js';
import { changedPassword, isPlaceholder, unknownPassword } from '../../state/secrets.js';
import { writeLogins, type VolumeLogin } from './write-credentials.js';

/** Those of role `app`. @throws UserError */
export async function deployCredentials(cluster: HookCluster, live: Live, report: Report): Promise<void> {
  const { prefix } = cluster;
  if (live.secrets === undefined)
    throw new UserError(
      `no server of ${prefix} answered when asked for the cluster's passwords and keys; start the servers, then deploy again`,
    );
  const password = live.secrets.application_password;
  const login = { volume: credentialsVolume(prefix), role: 'app', database: 'app', password };
  const site = await siteOf(cluster, live);
  if (isPassive(site)) {
    const own = isPlaceholder(password) ? undefined : password;
    // a demoted cluster answers no SQL, and its passwords do not change
    const known = site.following === undefined ? own : await followedPassword(own, live).catch(warnUnasked(report));
    return writeKnown(cluster, [{ ...login, password: known }], live, report);
  }
  if (isPlaceholder(password))
    throw new UserError(`the credentials were not written: ${unknownPassword(prefix)}, then deploy again`);
  const verifier = await readAppVerifier(live);
  if (verifier !== undefined && !fitsVerifier(password, verifier))
    throw new UserError(`the credentials were not written: ${changedPassword(prefix)}, then deploy again`);
  return writeLogins(cluster, [login], live.docker);
}

/** A check by a login would also fail while the role or its database is closed on purpose. */
async function readAppVerifier(live: Live): Promise<string | undefined> {
  const query = await awaitReader(live);
  const [app] = await query<{ verifier: string }>(
    "select coalesce(rolpassword, '') as verifier from pg_authid where rolname = 'app'",
  );
  return app?.verifier;
}

/** That of role `app` in the replayed data, if it is known. The source may have replaced `own`. */
async function followedPassword(own: string | undefined, live: Live): Promise<string | undefined> {
  const verifier = await readAppVerifier(live);
  if (verifier === undefined || (own !== undefined && fitsVerifier(own, verifier))) return own;
  const chosen = await recoverFromServers(live.docker, live.prefix, ofCommand);
  return (
    chosen &&
    Object.values(chosen.history)
      .flat()
      .find((one) => fitsVerifier(one, verifier))
  );
}

function warnUnasked(report: Report) {
  return (error: unknown) => {
    if (error instanceof InterruptedError) throw error;
    report.note(`warning: no server can be asked for its roles: ${messageOf(error)}`);
    return undefined;
  };
}

/** Those of declared roles. Call it after the hook Catalog. @throws UserError */
export async function deployRoleCredentials(
  cluster: HookCluster,
  wanted: readonly RoleLogin[],
  live: Live,
  report: Report,
): Promise<void> {
  const { prefix } = cluster;
  const site = await siteOf(cluster, live);
  const roles = wanted.map(({ role }) => role);
  const read = async () => readLogins(roles, live, await awaitReader(live));
  const loginsWith = (known: ReadonlyMap<string, Login> | undefined) =>
    wanted.map((login) => ({
      ...login,
      volume: roleVolume(prefix, login),
      password: known?.get(login.role)?.password,
    }));
  if (!isPassive(site)) {
    const logins = loginsWith(await read());
    const unknown = logins.find(({ password }) => password === undefined);
    if (unknown !== undefined)
      throw new UserError(`the credentials were not written: ${unknownRolePassword(unknown.role)}; then deploy again`);
    return writeLogins(cluster, logins, live.docker);
  }
  // a demoted cluster answers no SQL
  const known = site.following === undefined ? undefined : await read().catch(warnUnasked(report));
  const catalog = (await readServerRecords(prefix, live.docker)).get(declarationRecord)?.catalog;
  const logins = loginsWith(known).map(({ password, ...login }) => {
    // the source's role may log in another way than it will after a promotion
    const hasCertificate = declaresCertificate(catalog, login.role) ?? false;
    return {
      ...login,
      hasCertificate,
      password: isCertificateSecret(password) === hasCertificate ? password : undefined,
    };
  });
  const withSecret = roles.filter((role) => known?.get(role)?.password !== undefined);
  return writeKnown(cluster, logins, live, report, withSecret);
}

/** Undefined unless `role` is declared. */
export function declaresCertificate(catalog: Catalog | undefined, role: string): boolean | undefined {
  const declared = catalog?.roles.find(({ name }) => name === role);
  return declared && declared.clientCertificate === true;
}

/** No deploy of a passive cluster comes this far without `standbyOf`. */
async function siteOf({ prefix, standbyOf }: HookCluster, { docker }: Live): Promise<Site> {
  return standbyOf === undefined ? {} : readSiteIfKnown(prefix, docker);
}

/** @param withSecret roles whose secret is known, so that a login lacks it only if it is declared to log in another way */
async function writeKnown(
  cluster: HookCluster,
  logins: readonly VolumeLogin[],
  live: Live,
  report: Report,
  withSecret: readonly string[] = [],
) {
  await writeLogins(cluster, logins, live.docker, { mayLackAuthority: true });
  for (const role of new Set(logins.filter(({ password }) => password === undefined).map(({ role }) => role))) {
    report.note(
      withSecret.includes(role)
        ? `warning: clientCertificate of role ${shownName(role)} differs from the source's data, so its credentials do not work; ` +
            `deploy the source with the same setting, then run ${commandName('follow')}`
        : `warning: the secret of role ${shownName(role)} is not known here, so its credentials might not work until ` +
            `${commandName('follow')} or ${commandName('promote')} finds or creates the role`,
    );
  }
}
