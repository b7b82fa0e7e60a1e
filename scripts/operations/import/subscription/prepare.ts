/** The temporary login by which the cluster reads the old database. The old server's own password never reaches the cluster. */
import { randomBytes } from 'node:crypto';
import { readRows, runSql } from '../../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { unrecordedSql } from '../../../catalog/session.js';
import { UserError } from '../../../lib/errors.js';
import { verifierOf } from '../../../lib/verifier.js';
import { serverText } from '../address.js';
import { changeOld } from '../old-changes.js';
import type { Import, OldChange } from '../types.js';
import { readerName } from './names.js';
import { loginProblems, readCandidates, tryLogins } from './reach.js';
import { noteSchema } from './schema.js';

/**
 * They override those of the server and of the database. A table's copy is one long statement, and prints money.
 * The subscription's log repeats the old server's errors without their SQLSTATE, so they are recognized by their words.
 */
const readerSettings = {
  statement_timeout: '0',
  transaction_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  idle_session_timeout: '0',
  event_triggers: 'off',
  row_security: 'off',
  lc_monetary: 'C',
  lc_messages: 'C',
};

/** The first release of each major version in which a database's connection limit does not apply to senders. */
const sendersAreExempt: Readonly<Record<number, number>> = { 14: 16, 15: 11, 16: 7, 17: 3 };

/** Whether only a superuser could read all tables, or connect again after the lock-out. @param version as server_version_num */
export function needsSuperuser(version: number): boolean {
  const [major, minor] = [Math.floor(version / 10_000), version % 10_000];
  return major < 14 || minor < (sendersAreExempt[major] ?? 0);
}

function readerChange(run: Import, version: number, publicMayConnect: boolean): OldChange {
  const role = readerName(run);
  const rights = needsSuperuser(version) ? 'superuser' : 'bypassrls in role pg_read_all_data';
  const settings = Object.entries(readerSettings).filter(
    ([name]) => run.workspace.old.unknownSettings?.includes(name) !== true,
  );
  return {
    sql: [
      `create role ${role} login replication ${rights}`,
      ...settings.map(([name, value]) => `alter role ${role} set ${name} = ${literal(value)}`),
      // a grant would turn default privileges into a list for good
      ...(publicMayConnect ? [] : [`grant connect on database ${quoted(run.address.database)} to ${role}`]),
    ].join(';\n'),
    undo: `do $$ begin if to_regrole('${role}') is not null then drop owned by ${role}; drop role ${role}; end if; end $$`,
  };
}

/** The old server gets only its verifier. @returns the password */
export async function renewPassword(run: Import): Promise<string> {
  const password = randomBytes(32).toString('hex');
  await runSql(run.workspace.old, `${unrecordedSql} alter role ${readerName(run)} password '${verifierOf(password)}'`);
  return password;
}

/**
 * Comes before the schema is copied, so that no migration falls between the two. It can be repeated until there is a
 * subscription.
 *
 * @throws UserError unless the login works from every running server
 */
export async function prepareSubscription(run: Import): Promise<void> {
  await run.report.step('the servers log in to the old server with a temporary role', async () => {
    const [old] = await readRows<{ version: number; system: string; exists: boolean; publicMayConnect: boolean }>(
      run.workspace.old,
      `select current_setting('server_version_num')::int as version, system_identifier::text as system,
              to_regrole('${readerName(run)}') is not null as exists,
              has_database_privilege('public', current_database(), 'connect') as "publicMayConnect" from pg_control_system()`,
    );
    if (old === undefined) throw new Error("the old server's version was not read");
    if (!old.exists) await changeOld(run, [readerChange(run, old.version, old.publicMayConnect)]);
    const attempts = await tryLogins(run, await readCandidates(run), await renewPassword(run));
    const problems = loginProblems(
      run,
      attempts.filter(({ error }) => error !== undefined),
    );
    if (problems.length > 0) throw new UserError(problems.join('\n'));
    const misled = attempts.filter(({ system }) => system !== old.system).map(({ server }) => server);
    if (misled.length > 0)
      throw new UserError(
        `from ${misled.join(', ')}, the address ${serverText(run.address)} leads to another server; name the old server by its IP address`,
      );
    await noteSchema(run);
  });
}
