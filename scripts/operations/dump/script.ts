/**
 * The SQL before and after pg_dump's own, which makes one file enough for a plain server. It uses only what psql 10 and
 * PostgreSQL 15 know, unless the database itself needs more. Pure.
 */
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../access/sql.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { restoring } from '../backups/database/extensions.js';
import { pinSql } from '../backups/database/function-paths.js';
import { setClause } from '../backups/database/load.js';
import { pathOf } from '../import/load/functions.js';
import type { Survey } from './survey.js';

/** They name what only the cluster has. */
const isPortable = (line: string) => !/^(pgraft\.|synchronous_commit=remote_)/.test(line);

const doSql = (statements: readonly string[]) => `do ${literal(`begin\n${statements.join('\n')}\nend`)};`;
const echo = (text: string) => `\\echo '${terminalLine(text).replaceAll(/['\\]/g, '$&$&')}'`;
const extensionOf = ({ extensions }: Survey, name: string) => extensions.find((one) => one.name === name);

/** The database's own settings must not change how the file is read. */
const sessionSql = `
set client_encoding = 'UTF8'; set standard_conforming_strings = on; set search_path = pg_catalog;
set default_transaction_read_only = off; set statement_timeout = 0; set idle_session_timeout = 0;
set role none; set quote_all_identifiers = off; set array_nulls = on; set lc_monetary = 'C';
do $$ begin perform set_config(name, '0', false) from pg_settings where name = 'transaction_timeout'; end $$;`;

/** They run before anything is changed. */
function checksSql(survey: Survey): string {
  const { name } = survey.database;
  const refuseIf = (condition: string, problem: string) =>
    `if ${condition} then raise 'nothing was loaded: %', ${literal(problem)}; end if;`;
  const lacks = (extension: string, more = '') =>
    `not exists (select from pg_available_extensions where name = ${literal(extension)} ${more})`;
  const timescale = extensionOf(survey, 'timescaledb')?.version;
  const checks = [
    refuseIf(`current_setting('is_superuser') = 'off'`, 'log in as a superuser, because the file creates roles'),
    refuseIf(
      `exists (select from pg_database where datname = ${literal(name)})`,
      `this server already has a database ${name}; rename it, or drop it if an earlier load has failed`,
    ),
    ...survey.extensions.map((one) => refuseIf(lacks(one.name), `install the extension ${one.name} on this server`)),
  ];
  if (timescale !== undefined)
    checks.push(
      refuseIf(
        `${lacks('timescaledb', `and default_version = ${literal(timescale)}`)} or current_setting('shared_preload_libraries') !~ 'timescaledb'`,
        `this server needs version ${timescale} of timescaledb, in shared_preload_libraries`,
      ),
    );
  if (extensionOf(survey, 'pg_cron') !== undefined)
    checks.push(
      refuseIf(
        `not exists (select from pg_settings where name = 'cron.database_name' and setting = ${literal(name)})`,
        `this server needs pg_cron in shared_preload_libraries, and cron.database_name set to ${name}`,
      ),
    );
  return doSql(checks);
}

function rolesSql({ roles }: Survey): string {
  return doSql(
    roles.map(({ name, options, settings }) => {
      const create = [
        `create role ${quoted(name)} ${options};`,
        ...settings.filter(isPortable).map((line) => `alter role ${quoted(name)} ${setClause(line)};`),
      ];
      const warn = `raise warning 'role % already exists, and keeps its password and settings', ${literal(name)};`;
      return `if not exists (select from pg_roles where rolname = ${literal(name)}) then ${create.join(' ')}
        ${options.startsWith('login') ? `else ${warn}` : ''} end if;`;
    }),
  );
}

/** The cluster's default locale is built into PostgreSQL 17. An older server takes the C library's, which sorts alike. */
function creationSql({ database: { name, owner, locale } }: Survey): string {
  const create = (options: string) =>
    `create database ${quoted(name)} owner ${quoted(owner)} template template0 ${options};`;
  const ofLibrary = locale.replace(/(lc_collate (\S+) lc_ctype \2) locale_provider builtin builtin_locale \2$/, '$1');
  if (ofLibrary === locale) return create(locale);
  return [
    `select current_setting('server_version_num')::int >= 170000 as has_builtin_locales \\gset`,
    ...['\\if :has_builtin_locales', create(locale), '\\else', create(ofLibrary), '\\endif'],
  ].join('\n');
}

function databaseSql(survey: Survey): string {
  const { name } = survey.database;
  const database = `database ${quoted(name)}`;
  const settings = survey.settings.filter(({ line }) => isPortable(line));
  // a URL can spell every name
  const url = `postgresql:///${encodeURIComponent(name).replaceAll("'", '%27')}`;
  return [
    creationSql(survey),
    `revoke all on ${database} from public;`,
    ...survey.grants,
    ...settings.map(
      ({ role, line }) => `alter ${role === null ? '' : `role ${quoted(role)} in `}${database} ${setClause(line)};`,
    ),
    ...(extensionOf(survey, 'timescaledb') === undefined ? [] : [`alter ${database} set ${restoring} = on;`]),
    /^\w+$/.test(name) ? `\\connect "${name}"` : `\\connect -reuse-previous=on '${url}'`,
  ].join('\n');
}

/** A load has no search_path, so a function that names no schema would fail. It gets a path as soon as it is created. */
function pinningSql({ functions }: Survey): string {
  if (functions.length === 0) return '';
  const pins = JSON.stringify(Object.fromEntries(functions.map((one) => [one.name, pinSql(one, pathOf(one))])));
  const body = `begin
    execute coalesce((select string_agg(${literal(pins)}::jsonb ->> objid::regprocedure::text, '')
                        from pg_event_trigger_ddl_commands()), '');
  end`;
  return `create function pg_temp.give_path() returns event_trigger language plpgsql as ${literal(body)};
create event trigger pgraft_give_path on ddl_command_end when tag in ('CREATE FUNCTION') execute function pg_temp.give_path();`;
}

export function beginningOf(survey: Survey): string {
  return [
    '-- A database of a pgraft cluster, with its roles and their passwords. Load it with psql, as a superuser.',
    '\\set ON_ERROR_STOP on\n\\set ON_ERROR_ROLLBACK off\n\\set AUTOCOMMIT on\n\\set QUIET on',
    ...[sessionSql, checksSql(survey), rolesSql(survey), databaseSql(survey), sessionSql, pinningSql(survey), ''],
  ].join('\n');
}

/** The statement that starts those of pg_cron's jobs that run in the cluster. */
export function startJobsSql({ jobs }: Survey): string | undefined {
  const active = jobs.filter((job) => job.active).map(({ jobid }) => jobid);
  return active.length === 0 ? undefined : `update cron.job set active = true where jobid in (${active.join(', ')})`;
}

/** The jobs arrive last, and turned off: the new server may be a copy for tests, or the cluster may still run them. */
function jobsSql({ jobs }: Survey): string {
  if (jobs.length === 0) return '';
  return `insert into cron.job (jobid, jobname, schedule, command, database, username, nodename, nodeport, active)
select jobid, jobname, schedule, command, database, username,
       coalesce(current_setting('cron.host', true), 'localhost'), current_setting('port')::int, false
  from json_populate_recordset(null::cron.job, ${literal(JSON.stringify(jobs))});`;
}

export function endingOf(survey: Survey): string {
  const timescale = extensionOf(survey, 'timescaledb');
  const start = startJobsSql(survey);
  return [
    sessionSql,
    // the database's own event triggers exist by now
    'set session_replication_role = replica;',
    ...(timescale === undefined ? [] : [doSql([`perform ${timescale.schema}.timescaledb_post_restore();`])]),
    'analyze;',
    ...(survey.functions.length === 0 ? [] : ['drop function pg_temp.give_path() cascade;']),
    ...survey.functions.map(({ name, volatility }) => `alter function ${name} ${volatility} reset search_path;`),
    jobsSql(survey),
    ...(start === undefined ? [] : [echo(`The jobs of pg_cron are off. To start them, run: ${start}`)]),
    echo(`The database ${survey.database.name} is loaded.`),
    '',
  ].join('\n');
}
