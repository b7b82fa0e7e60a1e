/**
 * Puts the passwords of recovered data wherever they are needed. The chosen server may have missed a rotation, its new
 * archive lacks the former passwords and the CA, and the other volumes may be empty.
 */
import { commandName } from '../../../base/commands.mjs';
import { shownName, type Catalog } from '../../../cluster/catalog.js';
import { isClusterRole } from '../../../cluster/settings/catalog.js';
import { answeringObjects } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import { spreadServerRecords } from '../../access/server-records.js';
import { findPassword, isCertificateSecret, unknownRolePassword } from '../../catalog/passwords.js';
import { awaitPrimary, awaitReader, findReader, type Query } from '../../catalog/session.js';
import { InterruptedError, messageOf } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { fitsVerifier } from '../../lib/verifier.js';
import { acceptCertificates } from '../access/client-authorities.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import { storePasswords } from '../backups/stored-passwords.js';
import { declaresCertificate } from '../credentials/deploy-credentials.js';
import {
  isVolumeOf,
  listCredentials,
  readRolePasswords,
  updateRolePassword,
} from '../credentials/write-credentials.js';
import { spreadPasswords } from '../shared/spread-passwords.js';

const deadline = 60_000;

/** A failure is a warning, because the recovery has to go on. */
export async function settlePasswords(live: Live, primary: string, report: Report): Promise<void> {
  const { prefix, docker } = live;
  const rotate = commandName('rotate-password');
  await attempt(
    report,
    `a credentials volume might have a password that does not work, until you run ${rotate}`,
    async () => updateCredentials(live, await awaitPrimary(live), report),
  );
  await attempt(report, 'the archive may lack the passwords', async () => {
    // A server that got the backup settings before it was the primary would take its time. storePasswords() names a failure.
    await runIn(docker, primary, snippets.openArchive, { deadline });
    await storePasswords(prefix, docker, report);
  });
  await attempt(
    report,
    `some servers might lack the records that the commands use, such as the deployed settings, until you run ${commandName('start')}`,
    async () => spreadServerRecords(prefix, docker),
  );
}

/** Call it when the other servers have joined: each has kept its own rules. A failure is a warning. */
export async function settleCertificates(live: Live, report: Report): Promise<void> {
  const risk = `a server might accept other client certificates than the roles have, until you run ${commandName('start')}`;
  await attempt(report, risk, async () => acceptCertificates(live, report));
}

/** A failure is a warning that names the `risk`. */
async function attempt(report: Report, risk: string, work: () => Promise<unknown>): Promise<void> {
  await work().catch((error: unknown) => {
    if (error instanceof InterruptedError) throw error;
    report.note(`warning: ${risk}: ${messageOf(error)}`);
  });
}

/** A source may have rotated a password since the last deploy, or a repair has created a role. A failure is a warning. */
export async function renewCredentials(
  live: Live,
  catalog: Catalog | undefined,
  report: Report,
  { isFollowing = false } = {},
): Promise<void> {
  await attempt(report, 'a credentials volume may have a former password', async () => {
    const volumes = await listCredentials(live.prefix, live.docker);
    if (volumes.length === 0) return;
    // a standby cluster has no election to wait for
    const query = isFollowing ? await findReader(live) : await awaitReader(live);
    if (query === undefined) throw new Error('no server can be asked for its roles');
    await updateCredentials(live, query, report, catalog, volumes);
  });
}

/**
 * Gives each credentials volume the password that its role has in the data, and warns if that is not known and the volume lacks it.
 *
 * @param catalog leaves out the roles that do not log in as it declares yet, since their volumes have the declared files
 * @param volumes leaves out the roles that have none of them
 */
async function updateCredentials(
  live: Live,
  query: Query,
  report: Report,
  catalog?: Catalog,
  volumes?: readonly string[],
): Promise<void> {
  const { prefix, docker } = live;
  const chosen = await spreadPasswords(prefix, { docker, report });
  if (chosen === undefined) throw new Error('no server answered when asked for the passwords and keys of the cluster');
  const stored = Object.values(chosen.history).flat();
  const logins = await query<{ role: string; verifier: string }>(
    "select rolname as role, coalesce(rolpassword, '') as verifier from pg_authid where rolcanlogin or rolpassword is not null",
  );
  const { containers } = await answeringObjects(prefix, docker);
  for (const { role, verifier } of logins.filter(({ role }) => role === 'app' || !isClusterRole(role))) {
    if (volumes?.some((volume) => isVolumeOf(prefix, volume, role)) === false) continue;
    const password = findPassword(stored, role, verifier);
    if (password !== undefined && declaresCertificate(catalog, role) === !isCertificateSecret(password)) continue;
    await attempt(report, `a credentials volume of role ${shownName(role)} may have a former password`, async () => {
      if (password !== undefined) await updateRolePassword({ prefix, containers }, { role, password }, docker);
      else if (
        (await readRolePasswords({ prefix, containers }, role, docker)).some((one) => !fitsVerifier(one, verifier))
      )
        report.note(`warning: the login in a credentials volume might not work: ${unknownRolePassword(role)}`);
    });
  }
}
