/** Generates docs/settings.md from the settings schema. Pure. */
import { ownedSettings, tunableExtensionSettings } from './postgres-settings.js';
import { settingsReference } from './settings.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  const rows = settingsReference().map(({ key, variable, default: value, description }) => [
    `\`${key}\``,
    `\`${variable}\``,
    value === undefined ? 'none' : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``,
    description,
  ]);
  const owned = ownedSettings.map(({ name, setter, reason }) => [
    `\`${name}\``,
    setter === undefined ? 'the cluster' : `\`${setter}\``,
    reason,
  ]);
  return [
    '<!-- made by npm run docs from cluster/settings.ts; changes belong there -->',
    '# Settings',
    'In the `context` of cdktf.json, or as variables. Later ones win: the defaults, cdktf.json, the file .env, what the cluster was made with ' +
      '(`npx pgraft_cluster --init`), the environment.',
    table(['context key', 'variable', 'default', 'what'], rows),
    'All mistakes are named at once, with the value, where it came from, the cause and the fix, before anything is created or changed. ' +
      'An unknown context key or `PGRAFT_` variable is a mistake, too. What changing a setting of a running cluster means says `npm run plan`: see [plan.md](plan.md).',
    '## Extensions',
    'The contrib extensions of PostgreSQL are in the image: `CREATE EXTENSION` is all they need. Others come as packages of Debian 13, and those that have to be ' +
      'loaded at the start as libraries, too:',
    '```console\n$ export PGRAFT_PACKAGES=postgresql-17-pgvector,postgresql-17-cron\n$ export PGRAFT_PRELOAD_LIBRARIES=pg_stat_statements,pg_cron\n$ export PGRAFT_POSTGRES_SETTINGS=\'{"cron.use_background_workers": "on"}\'\n$ npm start\n```',
    'That builds an image and replaces the servers one by one. pg_cron needs that setting, since nobody comes in without a password. A list takes the place of the default, so name `pg_stat_statements` again where it is to stay; `[]` is the empty one. ' +
      'New clusters have the extension `pg_stat_statements` in the database `postgres`; in one that was made without it run `CREATE EXTENSION pg_stat_statements` there.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` for each process that works on it. What exceeds `sharedMemory` ends the query with ' +
      '"could not resize shared memory segment"; what exceeds `memory` ends the server, and another one takes over. With a limit on `memory` and a large `work_mem`, choose half of `memory`.',
    '## Settings of PostgreSQL',
    'Everything that PostgreSQL 17 knows can be in `postgresSettings`, but for what the cluster needs itself. What PostgreSQL takes only when it starts ' +
      '(`shared_buffers`, `max_connections`) replaces the servers one by one; all else is reloaded. Who archives WAL by a tool of his own, and not by ' +
      "[backups](backups.md), sets `archive_command`; with `archive_mode` before the first deploy, too, segments have PostgreSQL's 16 MB instead of 4 ([decision 0020](decisions/0020-segments-of-four-megabytes.md)).",
    `Of the extension only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')} can be set.`,
    'These belong to the cluster. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse them, but for `synchronous_commit`, which a session, a role or a database may ' +
      'choose for itself. What an older version, or an editor, left of them in postgresql.auto.conf is removed when the server starts.',
    table(
      ['setting', 'set by', 'because'],
      [...owned, ['`recovery_target…`', 'the cluster', 'a standby replays everything']],
    ),
  ].join('\n\n');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)].join('\n');
}
