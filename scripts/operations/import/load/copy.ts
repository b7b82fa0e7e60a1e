/**
 * Copies the old database into the staging database, by a parallel dump and load in the workspace.
 *
 * Definitions, rows, indexes and constraints can run an owner's code, so the loader loads them. The superuser loads only
 * what runs none, and then gives the objects their owners.
 */
import { shownName } from '../../../../cluster/catalog.js';
import { runSql } from '../../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import { listSome } from '../../../plan/format.js';
import { createExtensions, lendRights } from '../../backups/database/extensions.js';
import { pinSql } from '../../backups/database/function-paths.js';
import type { Import } from '../types.js';
import { dumpOld, loadProgress, removeDump, restore, tryEach, tryRestore } from './archive.js';
import { pathOf } from './functions.js';
import { loaderName, withLoader, type Sessions } from './loader.js';
import { analyze, lendMaintenanceSql, lendSchemasSql, relationsSql } from './maintain.js';
import { brokenViewsSql, handOverSql } from './owners.js';
import { batched, complete, emptyingSql, grantNotes, loadLargeObjects } from './parts.js';
import { isRows, withoutRowsFilter, type Plan } from './plan.js';
import { withProgress } from './progress.js';
import { omittedExtensions, surveyOld, type OldTable, type Survey } from './survey.js';

interface Notes {
  readonly notes: readonly string[];
}

/** The staging database must be empty. The part `all` also analyzes the copy. */
export async function copyDatabase(
  run: Import,
  { part, snapshot }: { readonly part: 'all' | 'schema'; readonly snapshot?: string },
): Promise<Notes> {
  const survey = await surveyOld(run.workspace.old, snapshot);
  const what = part === 'all' ? 'database' : 'schema';
  const options = [
    ...(part === 'all' ? [] : ['--schema-only']),
    ...(snapshot === undefined ? [] : [`--snapshot=${snapshot}`]),
  ];
  return withLoader(run, async (sessions) => {
    // first, because it is quick, and can fail
    const notes = await prepare(run, sessions, survey, part === 'all' ? survey.tables : []);
    const plan = await dumpOld(run, survey, { title: `the old ${what} is dumped`, options });
    const look = async () => loadProgress(sessions.superuser, survey);
    await withProgress(run, `the ${what} is loaded`, look, async () => {
      await loadLargeObjects(run, sessions, plan, snapshot);
      await loadStages(run, sessions, survey, plan);
      notes.push(...(await handOver(run, sessions, survey, plan)));
    });
    if (part === 'all') notes.push(...(await complete(run, sessions, survey, "relkind <> 'm'")));
    return { notes: [...notes, ...differences(run, survey)] };
  });
}

/** @param loaded the tables that are to get rows @returns notes */
async function prepare(
  run: Import,
  { superuser }: Sessions,
  { contents }: Survey,
  loaded: readonly OldTable[],
): Promise<string[]> {
  const extensions = contents.extensions.filter(({ name }) => !omittedExtensions.includes(name));
  const { updated, absent } = await createExtensions({ ...contents, extensions }, superuser, run.owner);
  // another version may have other tables
  if (absent.length > 0 && updated.length === 0)
    throw new UserError(
      `no dump has ${listSome(absent)}: each was added to an extension that does not create it; on the old server, take it out by ALTER EXTENSION … DROP TABLE, and run this again`,
    );
  // PostGIS's extensions add their schemas to the path of the session that creates them, and set that for the database
  if (extensions.length > 1)
    await runSql(
      superuser,
      `alter database ${run.staging} reset search_path; set session_replication_role = replica;
       ${emptyingSql(loaded.filter(({ condition }) => condition !== null))}`,
    );
  await lendRights(contents, superuser, loaderName(run));
  return [...updated, ...absent.map((name) => `the copy lacks ${name}, which its extension does not create here`)];
}

async function loadStages(run: Import, { superuser, loader }: Sessions, survey: Survey, plan: Plan): Promise<void> {
  if (plan.servers.length > 0) {
    await restore(run, superuser, plan.servers);
    await runSql(
      superuser,
      `select format('grant usage on foreign server %I to ${loaderName(run)}', srvname) from pg_foreign_server \\gexec`,
    );
  }
  for (const { entries, isParallel } of plan.stages) {
    await restore(run, loader, entries, `--jobs=${isParallel ? run.jobs : 1}`);
    const objects = new Set(entries.map(({ object }) => object));
    const pins = survey.functions.filter(({ object }) => objects.has(object)).map((one) => pinSql(one, pathOf(one)));
    if (pins.length > 0) await runSql(loader, `begin; ${pins.join('\n')} commit`);
  }
}

/** The grants come after the owners, because each records its object's owner as the grantor. @returns notes */
async function handOver(run: Import, { superuser }: Sessions, survey: Survey, plan: Plan): Promise<string[]> {
  const [loader, owner] = [loaderName(run), quoted(run.owner)];
  await runSql(
    superuser,
    `${handOverSql(survey.owners, loader, run.owner)}
     reassign owned by ${loader} to ${owner};
     drop owned by ${loader};
     grant connect on database ${run.staging} to ${loader}`,
  );
  await restore(run, superuser, plan.last, batched);
  const defaults = survey.defaultPrivileges.map((clause) => `alter default privileges for role ${owner} ${clause};`);
  const errors = [
    ...(await tryRestore(run, superuser, plan.grants)),
    ...(await tryEach(superuser, defaults.join('\n'))),
  ];
  // the owner is not pg_database_owner before the swap, and its functions run before that
  const usage = `
    select format('grant usage on schema public to %I', ${literal(run.owner)}) from pg_namespace
     where nspname = 'public' and nspowner = 'pg_database_owner'::regrole and not has_schema_privilege(${literal(run.owner)}, oid, 'usage') \\gexec`;
  const [broken] = await Promise.all([
    runSql(superuser, `${usage}\nselect to_json(array(${brokenViewsSql}))`),
    removeDump(run),
  ]);
  const views = JSON.parse(broken) as string[];
  return [
    ...grantNotes([...new Set(errors)], survey.superusers),
    ...(views.length === 0
      ? []
      : [`these views fail until their owners get the right to read their tables: ${listSome(views)}`]),
  ];
}

/** What is different in the cluster on purpose. */
function differences({ owner }: Import, survey: Survey): string[] {
  const notes: [readonly string[], string][] = [
    [survey.definers, `these SECURITY DEFINER functions ran as a superuser, and now run as ${shownName(owner)}`],
    [survey.tablespaces.map(shownName), 'the copy keeps everything in one place, and has none of these tablespaces'],
    [
      survey.publications.map(shownName),
      'the slots of these publications stay on the old server, so their consumers must start again',
    ],
    [survey.subscriptions.map(shownName), 'these subscriptions were not copied, so create those that you need again'],
  ];
  return notes.filter(([names]) => names.length > 0).map(([names, text]) => `${text}: ${listSome(names)}`);
}

const unlinkSql = `do $$
  declare one record;
  begin
    for one in select oid, row_number() over () as place from pg_largeobject_metadata loop
      perform lo_unlink(one.oid);
      if one.place % 50 = 0 then commit; end if;
    end loop;
  end $$;`;

/**
 * Copies what a subscription does not carry: sequences, large objects, the other tables, and materialized views. It replaces
 * what an earlier call has copied.
 *
 * @param copied the subscribed tables, each with its schema, and quoted
 */
export async function copyRest(run: Import, { copied }: { readonly copied: readonly string[] }): Promise<Notes> {
  const survey = await surveyOld(run.workspace.old);
  const names = new Set(copied);
  const isCopied = ({ name, ancestors, isUnlogged }: OldTable) =>
    !isUnlogged && [name, ...ancestors].some((one) => names.has(one));
  const tables = survey.tables.filter((table) => !isCopied(table));
  const input = withoutRowsFilter(survey.tables.filter(isCopied));
  const title = 'what the subscription does not carry is dumped';
  const plan = await dumpOld(run, { ...survey, tables }, { title, options: ['--data-only', '--filter=-'], input });
  const wanted = new Set(tables.map(({ object }) => object));
  const rows = plan.stages
    .flatMap(({ entries }) => entries)
    .filter((entry) => isRows(entry) && wanted.has(entry.object));
  const written = [...new Set(tables.flatMap(({ name, ancestors }) => [name, ...ancestors]))];
  const name = loaderName(run);
  return withLoader(run, async (sessions) => {
    const { superuser, loader } = sessions;
    const look = async () => loadProgress(superuser, survey);
    const errors = await withProgress(run, 'that dump is loaded', look, async () => {
      // the tables have their triggers and foreign keys by now
      await runSql(
        superuser,
        `${lendSchemasSql(run)} alter role ${name} set session_replication_role = replica;
         ${written.map((table) => `grant select, insert, delete, truncate on ${table} to ${name};`).join('\n')}
         ${unlinkSql}`,
      );
      await loadLargeObjects(run, sessions, plan);
      if (tables.length > 0) await runSql(loader, emptyingSql(tables));
      await restore(run, loader, rows, `--jobs=${run.jobs}`);
      await restore(run, superuser, plan.last, batched);
      return tryRestore(run, superuser, plan.grants).finally(async () => removeDump(run));
    });
    const notes = grantNotes(errors, survey.superusers);
    return { notes: [...notes, ...(await complete(run, sessions, survey, `c.oid = any (${relationsSql(written)})`))] };
  });
}

export async function analyzeCopy(run: Import): Promise<void> {
  const notes = await run.report.step('the copy is analyzed', async () =>
    withLoader(run, async (sessions) => {
      await runSql(sessions.superuser, lendMaintenanceSql(run));
      return analyze(run, sessions, "relkind <> 'm'");
    }),
  );
  for (const note of notes) run.report.note(note);
}
