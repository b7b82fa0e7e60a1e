/** Reads which files and locales of the image the data depends on, and whether an image has them. */
import { versionInSql } from '../../cluster/postgres-version.js';
import { postgresCommands, askFunction, type Answer } from '../access/ask-server.js';
import type { Docker } from '../access/docker.js';
import type { ClusterView } from '../access/view.js';
import { installed, volumeDirectory } from '../access/image/paths.js';
import { runIn } from '../access/image/client.js';

/** The first two are locales, the others files. `library` is one that belongs to no extension. */
const kinds = ['database', 'collation', 'control', 'extension', 'library'] as const;

export interface Dependency {
  readonly kind: (typeof kinds)[number];
  /** The name of the locale, or the path of the file. */
  readonly target: string;
  /** What needs it, such as `extension vector in database app`. */
  readonly user: string;
  /** Empty if it belongs to none. */
  readonly extension: string;
  /** The image that was asked has it. */
  readonly present: boolean;
}

export interface Dependencies {
  readonly found: readonly Dependency[];
  /** The errors of the databases that could not be read. */
  readonly unread: readonly string[];
}

export function isLocale({ kind }: Dependency): boolean {
  return kind === 'database' || kind === 'collation';
}

const libraries = `format('${installed.programs}/%s/lib', ${versionInSql})`;

/** Turns rows of (kind, name, user, extension) into lines. Files in the volume, and locales of every image, are left out. */
const asLines = (rows: string) => String.raw`
  select distinct concat_ws(E'\t', kind, translate(target, E'\t\n', '  '), translate(used_by, E'\t\n', '  '), extension)
    from (${rows}) used (kind, name, used_by, extension), lateral (select case
      when kind in ('database', 'collation') then case when name !~* '^(C|POSIX|(C|en_US)\.utf-?8)$' then name end
      when kind = 'control' then format('${installed.shared}/%s/extension/%s.control', ${versionInSql}, name)
      when name like '${volumeDirectory}/%' then null
      -- 18 looks for an extension's library along the path, even if it names $libdir
      when kind = 'extension' and name ~ '^\$libdir/[^/]+$' and ${versionInSql} >= 18 and current_setting('dynamic_library_path') <> '$libdir' then null
      when name ~ '^(/|\$libdir/)' then regexp_replace(name, '^\$libdir', ${libraries})
      when name ~ '^[^/]+$' and current_setting('dynamic_library_path') = '$libdir' then ${libraries} || '/' || name
    end) resolved (target)
   where target <> ''`;

const ofCluster = asLines(`
  select 'database', locale collate "C", format('database %I', datname), '' from pg_database, unnest(array[datcollate, datctype]) locale
  union all
  select 'library', plugin::text, format('replication slot %I', slot_name), '' from pg_replication_slots where plugin is not null
  union all
  select 'library', case when setting like 'local%' and library !~ '/' then '$libdir/plugins/' else '' end || library,
         split_part(setting, '=', 1) || coalesce(' of role ' || quote_ident(rolname), '') || coalesce(' in database ' || quote_ident(datname), ''), ''
    from pg_db_role_setting left join pg_roles r on r.oid = setrole left join pg_database d on d.oid = setdatabase,
         unnest(setconfig) setting, string_to_table(split_part(setting, '=', 2), ',') listed, btrim(listed, ' "') library
   where setting ~ '^(session|local)_preload_libraries=' and library <> ''`);

/** Objects with a lower oid were made by initdb. */
const firstUserOid = 16384;

const ofDatabase = asLines(`
  select kind, name, format('%s in database %I', object, current_database()), extension from (
    select 'control', extname::text, format('extension %I', extname), extname::text from pg_extension
    union all
    select case when e.oid is null then 'library' else 'extension' end, probin,
           coalesce('extension ' || quote_ident(extname), 'function ' || p.oid::regprocedure::text), coalesce(extname::text, '')
      from pg_proc p join pg_language l on l.oid = prolang and lanname = 'c'
      left join pg_depend d on classid = 'pg_proc'::regclass and objid = p.oid and deptype = 'e'
      left join pg_extension e on e.oid = d.refobjid
     where p.oid >= ${firstUserOid}
    union all
    select 'collation', locale, format('collation %I', collname), ''
      from pg_collation c, unnest(array[collcollate, collctype]) locale
     where collprovider = 'c' and exists (select from pg_depend where refclassid = 'pg_collation'::regclass and refobjid = c.oid)
  ) own (kind, name, object, extension)`);

/** A bash script that puts `present` or `absent` before each line of its input. It needs no PostgreSQL. */
export const markScript = String.raw`
  while IFS=$'\t' read -r kind target rest; do
    case $kind in
      database | collation) [[ -z $(env LC_ALL="$target" locale 2>&1 >/dev/null) ]] ;;
      *) [[ -e $target || -e $target.so ]] ;;
    esac && state=present || state=absent
    printf '%s\t%s\t%s\t%s\n' "$state" "$kind" "$target" "$rest"
  done`;

const readScript = String.raw`
  set -o pipefail
  ${askFunction}
  {
    ask postgres "$1" &&
      ask postgres "$2" --record-separator-zero | while IFS= read -r -d '' database; do
        if lines=$(ask "$database" "$3" 2>&1); then printf '%s\n' "$lines"
        else printf 'unread\t-\t%s: %s\n' "$database" "$(tr '\t\n' '  ' <<<"$lines" | sed 's/.*FATAL: *//; s/ *$//')"; fi
      done
  } | ${markScript}`;

interface ReadOptions {
  /** Milliseconds. */
  readonly deadline: number;
  /** Each takes a connection. @default - all */
  readonly databases?: number | 'all';
}

/** @throws UserError only when Docker itself does not answer */
export async function readDependencies(
  docker: Docker,
  container: string,
  { deadline, databases }: ReadOptions,
): Promise<Answer<Dependencies>> {
  // -2 marks a database whose DROP was interrupted
  const names = `select datname from pg_database where datallowconn and datconnlimit <> -2 order by oid limit ${databases ?? 'all'}`;
  const command = postgresCommands.asking(readScript, 'bash', ofCluster, names, ofDatabase);
  const { ok, stdout, problem, timedOut } = await runIn(docker, container, command, { deadline });
  if (ok) return { ok, value: parseDependencies(stdout) };
  return { ok, down: false, problem: timedOut === true ? `it did not answer in ${deadline / 1000} s` : problem };
}

/** A database that was dropped meanwhile, or has lost its locale already, has nothing more to lose. */
export function blockingErrors({ unread }: Dependencies): string[] {
  return unread.filter((error) => !/database locale is incompatible|database ".*" does not exist/.test(error));
}

/** The input of markScript. */
export function dependencyLines(dependencies: readonly Dependency[]): string {
  return dependencies
    .map(({ kind, target, user, extension }) => `${kind}\t${target}\t${user}\t${extension}\n`)
    .join('');
}

/** Parses the output of markScript. Other lines are warnings of PostgreSQL. */
export function parseDependencies(text: string): Dependencies {
  const rows = text.split('\n').map((line) => line.split('\t'));
  return {
    found: rows.flatMap(([state, given, target = '', user = '', extension = '']) => {
      const kind = kinds.find((one) => one === given);
      return kind === undefined ? [] : [{ kind, target, user, extension, present: state === 'present' }];
    }),
    unread: rows.flatMap(([, kind, , error = '']) => (kind === 'unread' ? [error] : [])),
  };
}

/** `extension vector in database app needs /usr/lib/postgresql/17/lib/vector`, once for each user. */
export function needsOf(dependencies: readonly Dependency[]): string[] {
  const byUser = new Map(dependencies.map((one) => [one.user, one]));
  return [...byUser.values()].map((one) => `${one.user} needs ${isLocale(one) ? 'the locale ' : ''}${one.target}`);
}

/** Status connects to this many databases at most, the oldest first. */
const databasesOfStatus = 20;

/** The libraries of extensions and the locales of databases that the server lacks; undefined without an answer. */
export async function readMissing(
  docker: Docker,
  container: string,
  deadline: number,
  onUnknown: (problem: string) => void,
  databases: number | 'all' = databasesOfStatus,
): Promise<string[] | undefined> {
  const answer = await readDependencies(docker, container, { deadline, databases });
  if (!answer.ok) {
    onUnknown(answer.problem);
    return undefined;
  }
  for (const error of blockingErrors(answer.value)) onUnknown(`database ${error}`);
  return needsOf(
    answer.value.found.filter(({ kind, present }) => !present && ['extension', 'database'].includes(kind)),
  );
}

export function missingProblems({ missing = [] }: ClusterView): string[] {
  return missing.map(
    (need) => `${need}, which the image lacks; add its package to packages (PGRAFT_PACKAGES), and deploy`,
  );
}
