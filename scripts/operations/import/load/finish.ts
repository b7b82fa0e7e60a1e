/** The last changes of a copy that was compared, before it gets its name. */
import { runSql } from '../../../access/programs.js';
import { listSome } from '../../../plan/format.js';
import { stopJobsIn } from '../../backups/copy/stop-jobs.js';
import { restoring } from '../../backups/database/extensions.js';
import { unpinSql } from '../../backups/database/function-paths.js';
import { stopJobsSql } from '../../backups/database/jobs.js';
import type { Import } from '../types.js';
import { functionsSql, type OldFunction } from './functions.js';
import { dropLoaderSql, ordinaryRolesSql } from './loader.js';
import { databaseGrantsSql, grantsSql, type DatabaseGrant } from './settings.js';
import { readOld } from './survey.js';

export interface Finished {
  readonly notes: readonly string[];
  /** The grants on the database, for the transaction that gives it its name. Any earlier, they would let clients in. */
  readonly swapSql: string;
}

/** It can be repeated. No job runs before startJobs(), and none ever in the copy of a trial. */
export async function finishCopy(run: Import): Promise<Finished> {
  const [staging, [old]] = await Promise.all([
    run.primary(run.staging),
    readOld<{ functions: OldFunction[]; grants: DatabaseGrant[] }>(
      run.workspace.old,
      `select array(select to_json(f) from (${functionsSql}) f) as functions, array(select to_json(g) from (${databaseGrantsSql}) g) as grants`,
    ),
  ]);
  if (old === undefined) throw new Error('the old database was not read');
  if (run.way === 'trial') await stopJobsIn(staging);
  const script = `
    begin;
    ${unpinSql(old.functions.filter(({ keepsPath }) => !keepsPath))}
    ${stopJobsSql(run.owner)};
    alter database ${run.staging} reset ${restoring};
    commit;
    ${dropLoaderSql(run)}
    ${ordinaryRolesSql}`;
  const roles = (JSON.parse(await runSql(staging, script)) as string[]).filter((role) => role !== run.owner);
  const kept = old.functions.filter(({ keepsPath }) => keepsPath).map(({ name }) => name);
  const note = `these functions name no schema for what they use, and have got a search_path of their own, because ANALYZE, REINDEX and REFRESH run without one: ${listSome(kept)}`;
  return {
    notes: kept.length === 0 ? [] : [note],
    swapSql: run.way === 'trial' ? '' : grantsSql(old.grants, run.staging, roles),
  };
}
