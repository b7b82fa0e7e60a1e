/** The passwords that an archive keeps (images/server/node/backups/passwords.sh), and those that restored data has. */
import { commandName } from '../../../base/commands.mjs';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { isPlaceholder, placeholder, type Secrets } from '../../state/secrets.js';
import { required } from '../../lib/shell.js';
import { fitsVerifier } from '../../lib/verifier.js';
import type { Docker } from '../../access/docker.js';
import { recoverFromServers } from '../../access/recover-secrets.js';
import type { Observation } from '../../access/observation.js';
import { findTls, tlsIn } from '../../access/server-tls.js';
import { ofNode, runIn } from '../../access/image/client.js';
import { recordPasswords } from '../shared/spread-passwords.js';
import { authorityLines, isAuthorityLine } from './stored-authority.js';
import type { Tools } from '../shared/tools.js';

const deadlines = { store: 30_000, verifiers: 120_000 };

/**
 * Adds the present and the former passwords to the archive in use, and the cluster's CA. The primary stores those in its
 * own files within a minute, and no others, so call this whenever an archive has begun. A failure is a warning: the data
 * is not affected.
 *
 * @param seen spares the requests for them. Nothing in the archive is overwritten, so it may be old
 */
export async function storePasswords(
  prefix: string,
  docker: Docker,
  report: Report,
  seen?: Observation<'secrets' | 'tls'>,
): Promise<void> {
  const problem = await storeAll(prefix, docker, seen).catch((error: unknown) => {
    if (error instanceof UserError) return error.message;
    throw error;
  });
  if (problem !== undefined)
    report.note(`warning: the archive may lack the passwords: ${problem}; ${commandName('backup')} stores them`);
}

async function storeAll(
  prefix: string,
  docker: Docker,
  seen?: Observation<'secrets' | 'tls'>,
): Promise<string | undefined> {
  const chosen = await recoverFromServers(docker, prefix, { deadline: deadlines.store, seen });
  const server =
    chosen?.servers.find(({ isPrimary }) => isPrimary) ??
    chosen?.servers.find(({ formation }) => formation === 'consumed');
  if (chosen === undefined || server === undefined) return undefined;
  const { secrets, history } = chosen;
  const passwords = [secrets.application_password, secrets.superuser_password, ...Object.values(history).flat()];
  const servers = [server.container];
  const known = seen && tlsIn(seen, servers);
  const { state, silent } = known?.silent.length === 0 ? known : await findTls(prefix, docker, { servers });
  return (await archivePasswords(server.container, [...passwords, ...authorityLines(state)], docker)) ?? silent[0];
}

/** @returns why they are not in the archive of server `container`; undefined if they are, or if it makes no backups */
export async function archivePasswords(
  container: string,
  lines: readonly string[],
  docker: Docker,
): Promise<string | undefined> {
  const input = [...new Set(lines)].map((line) => `${line}\n`).join('');
  const options = { input, deadline: deadlines.store };
  const { ok, cause, code } = await runIn(docker, container, ofNode('store-passwords'), options);
  return ok || code === 'no-backups' ? undefined : cause;
}

/**
 * Gives the servers of a restored cluster the other passwords of its archive. Those of its roles may be derived from one.
 *
 * @param secrets the result of keepPasswords()
 */
export async function keepFormerPasswords(
  prefix: string,
  { secrets, stored }: { readonly secrets: Secrets; readonly stored: readonly string[] },
  docker: Docker,
): Promise<void> {
  const { application_password: app, superuser_password: postgres } = secrets;
  const others = passwordsAmong(stored).filter((line) => ![app, postgres].includes(line));
  if (others.length > 0) await recordPasswords(prefix, docker, { others });
}

/** A damaged file gives other text. */
export function passwordsAmong(stored: readonly string[]): string[] {
  return stored.filter((line) => /^[^\p{Cc}\uFFFD]+$/u.test(line) && !isAuthorityLine(line));
}

/**
 * Has the restored data of server `container` keep its passwords.
 *
 * @param stored the passwords in the archive
 * @returns `secrets` with the passwords that fit that data. A role that none fits gets a placeholder
 */
export async function keepPasswords(
  container: string,
  { secrets, stored }: { readonly secrets: Secrets; readonly stored: readonly string[] },
  { docker, report }: Tools,
): Promise<Secrets> {
  const outcome = await runIn(docker, container, ofNode('keep-passwords'), { deadline: deadlines.verifiers });
  const lines = required(outcome, `${container}, pgraft-node keep-passwords`, 'run this again').split('\n');
  const verifierOf = (role: string) => lines.find((line) => line.startsWith(`${role}\t`))?.slice(role.length + 1) ?? '';
  return withFittingPasswords(verifierOf, { secrets, stored }, report);
}

/** The result of keepPasswords() for data with these verifiers. */
export function withFittingPasswords(
  verifierOf: (role: string) => string,
  { secrets, stored }: { readonly secrets: Secrets; readonly stored: readonly string[] },
  report: Report,
): Secrets {
  const candidates = [
    ...stored.filter((line) => !isAuthorityLine(line)),
    secrets.application_password,
    secrets.superuser_password,
  ];
  const passwordOf = (role: string) => {
    const password = candidates.find((candidate) => fitsVerifier(candidate, verifierOf(role)));
    if (password === undefined)
      report.note(`warning: the archive does not have the password of role ${role}; that password stays valid`);
    return password;
  };
  // the servers may have the placeholder of an interrupted attempt
  const unknown = (present: string) => (isPlaceholder(present) ? present : placeholder());
  return {
    ...secrets,
    application_password: passwordOf('app') ?? unknown(secrets.application_password),
    superuser_password: passwordOf('postgres') ?? unknown(secrets.superuser_password),
  };
}
