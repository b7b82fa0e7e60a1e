/** Generates docs/reference/settings.md from the settings schema. Pure. */
import { ownedSettings, tunableExtensionSettings } from './postgres.js';
import { defaultOf, settingNames, settingTable, type Key } from './schema.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  const owned = ownedSettings.map(({ name, setter, reason }) => [
    `\`${name}\``,
    setter === undefined ? 'the cluster' : `\`${setter}\``,
    reason,
  ]);
  return [
    '<!-- made by npm run docs from cluster/settings/; changes belong there -->',
    '# Settings',
    'Give settings in the `context` of cdktf.json or as environment variables. Later sources override earlier ones: the defaults, cdktf.json, the file .env, the settings that the cluster was created with ' +
      '(`npx pgraft_cluster --init`), the environment.',
    'Put lasting settings into cdktf.json. A variable is for one command: a later deploy from a shell without it undoes the setting.',
    table(['context key', 'variable', 'default', 'description'], settingNames.map(row)),
    'All mistakes are reported together, each with the value, its source, the cause and the fix, before anything is created or changed. ' +
      'An unknown context key or `PGRAFT_` variable is a mistake, too. `npm run plan` shows what a change would do to a running cluster: see [plan.md](plan.md).',
    '## Lists and durations',
    'A list in a variable is a JSON array, or items with commas or spaces between them: `a,b`, `a b` and `a, b,` are the same. ' +
      'In `PGRAFT_DROP_DATABASES` only commas separate, since a name may have spaces. The empty list is `[]`.',
    'A duration is `30m`, `30min`, `90 seconds`, `1h 30m`, `1.5 hours`, `2d` or `1 week`, in any case; `m` is minutes, and a day has 24 hours. ' +
      "That holds for `standbyOf.delay`, `maxUpgradePause`, `backup.days`, `--tcp-user-timeout`, `--to '30m ago'`, and for PostgreSQL's own times, such as `statement_timeout`, in `postgresSettings` and a role's `settings`. " +
      'A number alone has the unit of its setting; `delay` and `--to` have none. A setting with a dot in its name is passed on as it is written.',
    '## Extensions',
    'The contrib extensions of PostgreSQL are in the image: `CREATE EXTENSION` is all they need. Add others as Debian 13 packages. If one has to be ' +
      'loaded at startup, list its library too:',
    '```json\n{\n  "context": {\n    "packages": ["postgresql-17-pgvector", "postgresql-17-cron"],\n    "preloadLibraries": ["pg_stat_statements", "pg_cron"],\n    "postgresSettings": { "cron.use_background_workers": "on" }\n  }\n}\n```',
    'With that in cdktf.json, `npm start` builds an image and replaces the servers one by one. pg_cron needs that setting, because it cannot connect without a password. A list replaces the default, so include `pg_stat_statements` to keep it; `[]` is the empty list. A deploy refuses to remove a package or a library that is [in use](deploys.md#what-a-deploy-refuses). ' +
      'New clusters have the extension `pg_stat_statements` in the database `postgres`; in one that was made without it run `CREATE EXTENSION pg_stat_statements` there.',
    '## Buffers and WAL',
    'Each server sizes these settings by itself. A value in `postgresSettings` or from `ALTER SYSTEM` overrides that setting only.',
    table(
      ['setting', 'default', 'takes effect'],
      [
        [
          '`shared_buffers`, with `memory`',
          "a quarter of it; all servers together take at most half of the machine's memory",
          'at the next start',
        ],
        [
          '`shared_buffers`, on a machine of its own',
          "a quarter of the machine's memory: 128 MB or more",
          'at the next start',
        ],
        [
          '`shared_buffers`, otherwise',
          "a quarter of the machine's memory, divided by the servers: 128 MB to 1 GB",
          'at the next start',
        ],
        ['`max_slot_wal_keep_size`', 'half of the room, rounded down to a power of two: 256 MB or more', 'within 10 s'],
        ['`max_wal_size`', 'a quarter of that: 64 MB to 2 GB', 'within 10 s'],
        [
          '`wal_keep_size`',
          '`max_wal_size`, or less while few writes need it: down to a sixteenth, and 64 MB',
          'within 10 s',
        ],
        ['`wal_recycle`', 'off while `wal_keep_size` is at that least', 'within 10 s'],
        ['`min_wal_size`', 'a sixteenth of `max_wal_size`: 32 MB or more', 'within 10 s'],
      ],
    ),
    "The room is a server's `pg_wal` plus the free space of its disk, which is divided by the members unless the server has a machine of its own. " +
      'Three servers that share 30 GB get a `max_wal_size` of 1 GB, and keep up to 4 GB for a slot. The limits shrink as the disk fills.',
    "A server has _a machine of its own_ with `hosts` and without `memory`, if none of the machines had another cluster's server when the cluster was created. " +
      'So a restored copy beside a cluster stays small. A cluster that `7b03924` created keeps its sizes too; if a new one would get twice the buffers or more, `npm run status` prints the line for `postgresSettings`.',
    "A rewind copies all of the primary's `pg_wal`. So once that has twice the least `wal_keep_size`, a server keeps only two to four times the WAL since its last checkpoint, unless a member is away. " +
      'Slots and the archive keep what they need. For a consumer without a slot, set `wal_keep_size`. Setting it, `min_wal_size` or `max_slot_wal_keep_size` turns this off.',
    'A larger `max_wal_size` means fewer checkpoints and less WAL, but a longer replay after a crash. If you raise it, set `wal_keep_size` to the same ' +
      'and `max_slot_wal_keep_size` to four times as much. Otherwise a former primary may be cloned instead of rewound ([decision 0026](../internals/decisions/0026-a-returning-server-has-little-to-replay.md)).',
    'A deploy changes `memory` without a restart, unless it sets the first limit or lifts it. It refuses a limit of which the running buffers would take more than two thirds: set `shared_buffers` in the same deploy. ' +
      'With `huge_pages` set to `on`, `shared_buffers` is 128 MB unless you set it.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` for each process that works on it. A query that exceeds `sharedMemory` fails with ' +
      '"could not resize shared memory segment". A server that exceeds `memory` is killed, and another one takes over. With a limit on `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings of PostgreSQL',
    '`postgresSettings` accepts every setting of PostgreSQL except those that the cluster manages. A name may be in any case, as `DateStyle`, but only once. Changing one that needs a restart ' +
      '(`shared_buffers`, `max_connections`) replaces the servers one by one; all others are reloaded. For those that a library reads only at a start, the deploy restarts the servers. To archive WAL with your own tool instead of ' +
      "[backups](../guide/backups.md), set `archive_command`. If you also set `archive_mode` before the first deploy, segments have PostgreSQL's 16 MB instead of 4 ([decision 0020](../internals/decisions/0020-segments-of-four-megabytes.md)).",
    `Of the extension only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')} can be set.`,
    "pgraft takes three of the `max_worker_processes` (9 by default), and PostgreSQL's launcher of logical replication one. Parallel queries, subscriptions and extensions share the other five, or four with `logicalReplication`, so raise the limit for pg_cron or TimescaleDB. A deploy [refuses a limit that is too low](deploys.md#room-for-background-workers).",
    'The cluster manages the settings below. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse them, except `synchronous_commit`, which a session, a role or a database may ' +
      'choose for itself. Values that an older version or a manual edit left in postgresql.auto.conf are removed when the server starts. ' +
      'With `tls` or `hosts`, the same holds for `ssl`, `ssl_cert_file` and `ssl_key_file`.',
    table(
      ['setting', 'set by', 'because'],
      [...owned, ['`recovery_target…`', 'the cluster', 'a standby replays everything']],
    ),
  ].join('\n\n');
}

function row(key: Key): string[] {
  const { variable, form, description, see } = settingTable[key];
  const value = defaultOf(key);
  const link = see === undefined ? '' : `. See [${see.replaceAll(/.*\/|#.*/g, '')}](${see})`;
  return [
    `\`${key}\``,
    `\`${variable}\``,
    value === undefined ? 'none' : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``,
    `${description}${form.inText ?? ''}${link}`,
  ];
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)].join('\n');
}
