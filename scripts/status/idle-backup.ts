/** Finds a primary that archives nothing, although the applied declaration has `backup`. */
import { commandName } from '../../base/commands.mjs';
import { declarationRecord } from '../access/declaration-record.js';
import { recordFile, storeFile } from '../access/image/paths.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, primaryOf, type ClusterView } from '../access/view.js';

/** The servers of a release before the records have no declaration, and a damaged copy counts as none. */
const query = `
  select coalesce(jsonb_path_exists(case when file is json then file::jsonb end, '$.value.cluster.backup'), false)
         and (pg_stat_file('${storeFile}', true)).size is null as "isIdle"
    from pg_read_file('${recordFile(declarationRecord.name)}', true) file`;

/** Undefined without a primary, or after calling `onUnknown`. */
export async function readIdleBackup(
  sql: Sql,
  view: ClusterView,
  deadline: number,
  onUnknown: OnUnknown,
): Promise<boolean | undefined> {
  const [isIdle] = await readEach(
    answeringServers(view).filter(({ id }) => id === primaryOf(view)?.id),
    async ({ endpoint }) => (await sql.query(endpoint, query, { deadline }))[0]?.['isIdle'] === true,
    onUnknown,
  );
  return isIdle;
}

/** Pure. */
export function idleBackupProblems({ isBackupIdle }: ClusterView): string[] {
  if (isBackupIdle !== true) return [];
  return [
    `backup is declared, but the primary archives nothing, so its commits cannot be restored; ${commandName('start')} begins the backups, or says what they lack`,
  ];
}
