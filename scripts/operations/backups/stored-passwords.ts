/** The passwords that an archive keeps (images/server/node/passwords.sh), and those that restored data has. */
import { currentArchive } from '../../lib/archives.js';
import type { Report } from '../../lib/report.js';
import { isPlaceholder, placeholder, readSecrets, secretsPath, type Secrets } from '../../lib/secrets.js';
import { required } from '../../lib/shell.js';
import { readTls } from '../../lib/tls-state.js';
import { fitsVerifier } from '../../lib/verifier.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { authorityLines, isAuthorityLine } from '../tls/stored-authority.js';

const deadlines = { store: 30_000, verifiers: 120_000 };

/**
 * Adds the passwords of secrets.json and of a server to the archive in use, and the cluster's CA. The primary stores its
 * own passwords within a minute, but does not know one that was put into secrets.json only. A failure is a warning: the
 * data is not affected.
 */
export async function storePasswords(prefix: string, docker: Docker, report: Report): Promise<void> {
  if (currentArchive(prefix) === undefined) return;
  const server = (await answeringObjects(prefix, docker)).containers.find(({ status }) => status === 'running');
  if (server === undefined) return;
  const secrets = readSecrets(secretsPath(prefix));
  const passwords = secrets === undefined ? [] : [secrets.application_password, secrets.superuser_password];
  const input = [...passwords, ...authorityLines(readTls(prefix))].map((line) => `${line}\n`).join('');
  const command = ['pgraft-node', 'store-passwords'];
  const { ok, problem } = await docker.exec(server.container, command, { input, deadline: deadlines.store });
  if (!ok) report.note(`warning: the archive may lack the passwords: ${problem.replace(/^.*pgraft-node: /, '')}`);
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
  { docker, report }: { readonly docker: Docker; readonly report: Report },
): Promise<Secrets> {
  const outcome = await docker.exec(container, ['pgraft-node', 'keep-passwords'], { deadline: deadlines.verifiers });
  const lines = required(outcome, `${container}, pgraft-node keep-passwords`, 'run this again').split('\n');
  const candidates = [
    ...stored.filter((line) => !isAuthorityLine(line)),
    secrets.application_password,
    secrets.superuser_password,
  ];
  const passwordOf = (role: string) => {
    const verifier = lines.find((line) => line.startsWith(`${role}\t`))?.slice(role.length + 1) ?? '';
    const password = candidates.find((candidate) => fitsVerifier(candidate, verifier));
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
