/**
 * Analyzes the copy and refreshes its materialized views. PostgreSQL runs the code of both with the rights of each
 * relation's owner, so the loader needs no right but MAINTAIN.
 */
import { runSql } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { isRefusal, UserError } from '../../../lib/errors.js';
import { analyzeSql } from '../../backups/database/lock-table.js';
import type { Import } from '../types.js';
import { tryEach } from './archive.js';
import { loaderName, type Sessions } from './loader.js';

export const relationsSql = (names: readonly string[]) => `array[${names.map(literal).join(', ')}]::regclass[]`;

/** Lets the loader name the objects of every schema. */
export const lendSchemasSql = (run: Import) => `
  select format('grant usage on schema %I to ${loaderName(run)}', nspname) from pg_namespace
   where nspname !~ '^pg_' and nspname <> 'information_schema' \\gexec\n`;

/** pg_maintain holds in every database, so the loader gets it only when no code runs with the loader's rights any more. */
export const lendMaintenanceSql = (run: Import) => `${lendSchemasSql(run)} grant pg_maintain to ${loaderName(run)};`;

/** Without statistics a table is only slower, so a failure is a note. @param condition on a row of pg_class */
export async function analyze(run: Import, { loader }: Sessions, condition: string): Promise<string[]> {
  const shares = Array.from(
    { length: run.jobs },
    (_, job) => `c.oid >= 16384 and ${condition} and abs(hashoid(c.oid) % ${run.jobs}) = ${job}`,
  );
  const errors = await Promise.all(shares.map(async (share) => tryEach(loader, analyzeSql(share))));
  return errors
    .flat()
    .map((error) => `a table has no statistics for the planner, because its ANALYZE failed: ${error}`);
}

/**
 * A view can read another one through a function, of which PostgreSQL keeps no record. So all are emptied first, and a view
 * that fails at an empty one is tried again after the rest.
 */
function refreshSql(views: readonly string[]): string {
  return `do ${literal(`
    declare pending regclass[] := ${relationsSql(views)}; later regclass[]; one regclass; problem text;
    begin
      for one in select oid from pg_class where oid = any (pending) and relispopulated loop
        execute format('refresh materialized view %s with no data', one);
        commit;
      end loop;
      while pending <> '{}' loop
        later := '{}';
        foreach one in array pending loop
          begin
            execute format('refresh materialized view %s', one);
          exception when object_not_in_prerequisite_state then
            later := later || one;
            problem := format('%s: %s', one, sqlerrm);
          end;
          commit;
        end loop;
        if later = pending then raise '%', problem; end if;
        pending := later;
      end loop;
    end`)}`;
}

/** @returns notes @throws UserError: an application cannot read a view that was not refreshed */
export async function refresh(run: Import, sessions: Sessions, views: readonly string[]): Promise<string[]> {
  if (views.length === 0) return [];
  return run.report.step('the materialized views are refreshed', async () => {
    await runSql({ ...sessions.loader, hasOwnFormats: true }, refreshSql(views)).catch((error: unknown) => {
      if (!isRefusal(error)) throw error;
      throw new UserError(
        `a materialized view of the copy cannot be refreshed: ${error.message}\n` +
          "It is refreshed with the rights of its owner, and the database's owner takes the place of a superuser. " +
          'On the old server, correct the view or grant the missing right, or empty the view by REFRESH … WITH NO DATA. Then run this again.',
      );
    });
    return analyze(run, sessions, "relkind = 'm' and relispopulated");
  });
}
