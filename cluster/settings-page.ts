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
    'Give settings in the `context` of cdktf.json or as environment variables. Later sources override earlier ones: the defaults, cdktf.json, the file .env, the settings that the cluster was created with ' +
      '(`npx pgraft_cluster --init`), the environment.',
    table(['context key', 'variable', 'default', 'description'], rows),
    'All mistakes are reported together, each with the value, its source, the cause and the fix, before anything is created or changed. ' +
      'An unknown context key or `PGRAFT_` variable is a mistake, too. `npm run plan` shows what a change would do to a running cluster: see [plan.md](plan.md).',
    '## Extensions',
    'The contrib extensions of PostgreSQL are in the image: `CREATE EXTENSION` is all they need. Add others as Debian 13 packages. If one has to be ' +
      'loaded at startup, list its library too:',
    '```console\n$ export PGRAFT_PACKAGES=postgresql-17-pgvector,postgresql-17-cron\n$ export PGRAFT_PRELOAD_LIBRARIES=pg_stat_statements,pg_cron\n$ export PGRAFT_POSTGRES_SETTINGS=\'{"cron.use_background_workers": "on"}\'\n$ npm start\n```',
    'That builds an image and replaces the servers one by one. pg_cron needs that setting, because it cannot connect without a password. A list replaces the default, so include `pg_stat_statements` to keep it; `[]` is the empty list. ' +
      'New clusters have the extension `pg_stat_statements` in the database `postgres`; in one that was made without it run `CREATE EXTENSION pg_stat_statements` there.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` for each process that works on it. A query that exceeds `sharedMemory` fails with ' +
      '"could not resize shared memory segment". A server that exceeds `memory` is killed, and another one takes over. With a limit on `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings of PostgreSQL',
    '`postgresSettings` accepts every setting of PostgreSQL 17 except those that the cluster manages. Changing one that needs a restart ' +
      '(`shared_buffers`, `max_connections`) replaces the servers one by one; all others are reloaded. To archive WAL with your own tool instead of ' +
      "[backups](backups.md), set `archive_command`. If you also set `archive_mode` before the first deploy, segments have PostgreSQL's 16 MB instead of 4 ([decision 0020](decisions/0020-segments-of-four-megabytes.md)).",
    `Of the extension only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')} can be set.`,
    'The cluster manages the settings below. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse them, except `synchronous_commit`, which a session, a role or a database may ' +
      'choose for itself. Values that an older version or a manual edit left in postgresql.auto.conf are removed when the server starts.',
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
