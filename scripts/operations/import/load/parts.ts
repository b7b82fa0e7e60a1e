/** The parts of a load that the whole copy and the cut-over of a subscription share. */
import { shownName } from '../../../../cluster/catalog.js';
import { runSql } from '../../../access/programs.js';
import { unrecordedSql } from '../../../catalog/session.js';
import { UserError } from '../../../lib/errors.js';
import { listSome } from '../../../plan/format.js';
import type { Import } from '../types.js';
import { restore, tryEach } from './archive.js';
import type { Sessions } from './loader.js';
import { analyze, lendMaintenanceSql, refresh } from './maintain.js';
import type { Plan } from './plan.js';
import { copySettings } from './settings.js';
import { readOld, type OldTable, type Survey } from './survey.js';

/** A commit waits for a standby, so small entries share one. Each may take a lock, and a transaction's usual share is 64. */
export const batched = '--transaction-size=50';

/** Removes the rows of `tables` that a dump brings. An extension may have put some in. */
export function emptyingSql(tables: readonly OldTable[]): string {
  const unlogged = tables.filter(({ isUnlogged, condition }) => isUnlogged && condition === null);
  const deletions = tables
    .filter((table) => !unlogged.includes(table))
    .map(({ name, condition }) => `delete from only ${name} ${condition ?? ''}\n;`);
  // they may refer to each other
  const truncation = unlogged.length === 0 ? '' : `truncate ${unlogged.map(({ name }) => `only ${name}`).join(', ')};`;
  return [truncation, ...deletions].join('\n');
}

/** Each is created by its owner, because there may be too many to hand over one by one. */
export async function loadLargeObjects(
  run: Import,
  { superuser, roles }: Sessions,
  plan: Plan,
  snapshot?: string,
): Promise<void> {
  if (plan.largeObjects.length === 0) return;
  const idOf = ({ object }: { object: string }) => object.slice(object.indexOf(' ') + 1);
  const owners = await readOld<{ id: string; owner: string }>(
    run.workspace.old,
    `select o.oid::text as id, rolname as owner from pg_largeobject_metadata o join pg_roles r on r.oid = lomowner
      where not rolsuper and o.oid = any ('{${plan.largeObjects.map(idOf).join(',')}}')`,
    snapshot,
  );
  const kept = new Map(owners.filter(({ owner }) => roles.includes(owner)).map(({ id, owner }) => [id, owner]));
  for (const owner of new Set([run.owner, ...kept.values()])) {
    const entries = plan.largeObjects.filter((entry) => (kept.get(idOf(entry)) ?? run.owner) === owner);
    await restore(run, superuser, entries, `--role=${owner}`, '--transaction-size=1000');
  }
  await restore(run, superuser, plan.largeObjectData, `--jobs=${run.jobs}`);
}

/**
 * Judges the errors of grants and comments. One about something that the copy lacks leaves no right open, such as a grant
 * on a function that the extension's newer version has dropped.
 *
 * @param superusers of the old server. They need no grants
 * @returns notes @throws UserError for any other error
 */
export function grantNotes(errors: readonly string[], superusers: readonly string[]): string[] {
  const serious = errors.filter((error) => !error.endsWith(' does not exist'));
  if (serious.length > 0) throw new UserError(`the copy cannot get its grants and comments: ${listSome(serious)}`);
  return errors.flatMap((error) => {
    const role = /^role "(.*)" does not exist$/.exec(error)?.[1];
    if (role === undefined) return `a grant or a comment was not copied, because ${error}`;
    if (superusers.includes(role) || role.startsWith('pgraft_')) return [];
    return `the grants to ${shownName(role)} were not copied, because the cluster has no such role`;
  });
}

/**
 * Gives the loaded copy its settings, its statistics and the rows of its materialized views, which can depend on the
 * settings. Those come no earlier, because a limit among them could fail the load.
 *
 * @param condition on a row of pg_class: the tables to analyze
 * @returns notes
 */
export async function complete(run: Import, sessions: Sessions, survey: Survey, condition: string): Promise<string[]> {
  await runSql(sessions.superuser, lendMaintenanceSql(run));
  const ofTables = await run.report.step('the copy is analyzed', async () => analyze(run, sessions, condition));
  const settings = copySettings(survey.settings, run.staging, sessions.roles);
  const refused = await tryEach(sessions.superuser, settings.sql && unrecordedSql + settings.sql);
  return [
    ...ofTables,
    ...settings.notes,
    ...refused.map((error) => `a setting of the old database was not copied: ${error}`),
    ...(await refresh(run, sessions, survey.views)),
  ];
}
