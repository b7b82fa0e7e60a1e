/**
 * Turns restored data into a copy that opens nothing of its original, and runs none of its jobs. This happens on a server
 * without a network or background workers. No cluster takes the data until `pgraft-node finish-copy` has released it,
 * so an interruption at any point leaves nothing that could serve.
 */
import { hasRules, noRules } from '../../../../cluster/access.js';
import { shownRanges } from '../../../../cluster/address-ranges.js';
import { shownName } from '../../../../cluster/catalog.js';
import type { ClusterSettings } from '../../../../cluster/settings/schema.js';
import { ofNode } from '../../../access/image/client.js';
import { runProgram, runSql, type Session } from '../../../access/programs.js';
import { storedAccessIn } from '../../../access/server-access.js';
import { mostNames } from '../../../catalog/found-names.js';
import type { Report } from '../../../lib/report.js';
import { someOf } from '../../../preflight/findings.js';
import { generateSecrets, type Secrets } from '../../../state/secrets.js';
import { serverText } from '../../access/send.js';
import { withFittingPasswords } from '../stored-passwords.js';
import { narrowedSettings, policyOf, type Original } from './admission.js';
import { changeLogins, readRoles, uncheckedLogins } from './logins.js';
import { stopJobs, withJobSettings, type StoppedJobs } from './stop-jobs.js';

export interface Copying {
  readonly original: Original;
  /** Those of the copy. */
  readonly settings: ClusterSettings;
  /** The passwords in the archive, if the copy is to keep them. @default - it gets new ones */
  readonly kept?: readonly string[] | undefined;
  /** Stores what the copy's first deploy needs. It is called before the data is released. */
  readonly save: (settings: Partial<ClusterSettings>, secrets: Secrets) => void;
  readonly report: Report;
}

/** @throws UserError; InterruptedError */
export async function makeHarmless(server: Session, copying: Copying): Promise<StoppedJobs[]> {
  const { original, settings, kept, save, report } = copying;
  const ofBackup = storedAccessIn(await runSql(server, "select pg_read_file('pgraft_access', true)"));
  const policy = policyOf(original, ofBackup?.policy ?? noRules);
  const roles = await readRoles(server);
  const verifierOf = (role: string) => roles.find(({ name }) => name === role)?.verifier ?? '';
  const fresh = generateSecrets();
  const secrets = kept ? withFittingPasswords(verifierOf, { secrets: fresh, stored: kept }, report) : fresh;
  const locked = await changeLogins(server, roles, {
    original,
    policy,
    key: kept ? undefined : fresh.superuser_password,
  });
  const jobs = await stopJobs(server);

  const postgresSettings = withJobSettings(settings, original.postgresSettings);
  const narrowed = narrowedSettings(
    settings,
    original,
    policy,
    roles.map(({ name }) => name),
  );
  save({ ...narrowed, ...(postgresSettings && { postgresSettings }) }, secrets);
  const rules = hasRules(policy) ? serverText({ revision: Date.now(), policy }, undefined) : '';
  const command = ofNode('finish-copy', kept ? 'keep-passwords' : 'new-passwords').words;
  await runProgram({ session: server, command }, rules);

  if (original.inForce === undefined && !original.isDeclared)
    report.note(
      "no server tells whom the original admits, so the copy has the rules of the backup and of this command's settings",
    );
  if (policy.allowFrom !== undefined)
    report.note(`like the original, the copy admits no client outside allowFrom: ${shownRanges(policy.allowFrom)}`);
  if (locked.length > 0)
    report.note(
      `these roles cannot log in to the original now, so the copy has them as NOLOGIN: ${someOf(locked.map(shownName), mostNames)}`,
    );
  const unchecked = kept ? uncheckedLogins(original, roles) : [];
  if (unchecked.length > 0)
    report.note(
      `warning: no server of the original tells whether these undeclared roles may still log in, and the copy admits them with their former passwords: ${someOf(unchecked.map(shownName), mostNames)}; ALTER ROLE with NOLOGIN locks one out`,
    );
  return jobs;
}
