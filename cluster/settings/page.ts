/** Generates docs/reference/settings.md from the settings schema. Pure. */
import { ownedSettings, tunableExtensionSettings } from './postgres.js';
import { defaultOf, settingNames, settingTable, type Key } from './schema.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  return [
    '<!-- made by npm run docs from cluster/settings/; changes belong there -->',
    '# Settings',
    'These are the props of [the construct](construct.md), with their defaults in parentheses. The construct has no `dockerProvider`, and its `prefix` defaults to its id. All mistakes, also unknown names, are reported together before anything changes.',
    'A [standalone cluster](commands.md#standalone-clusters) takes them from these sources, of which later ones win: the `context` of cdktf.json, .env, its saved settings.json, and variables such as `PGRAFT_MAX_COPY_RATE` for `maxCopyRate`. Put lasting settings into cdktf.json: a deploy from a shell that lacks the variable undoes the setting.',
    list(settingNames.map(item)),
    '## Lists and durations',
    'A list in a variable is a JSON array, or items with commas or spaces between them. In `PGRAFT_DROP_DATABASES` only commas separate, since a name may have spaces. The empty list is `[]`.',
    "A duration is `30m`, `30min`, `90 seconds`, `1h 30m`, `1.5 hours`, `2d` or `1 week`, in any case; `m` is minutes, and a day has 24 hours. That holds for `standbyOf.delay`, `maxUpgradePause`, `backup.days`, `--tcp-user-timeout`, `--to '30m ago'`, and PostgreSQL's own times in `postgresSettings` and a role's `settings`, except those with a dot in their name. A number alone has the unit of its setting; `delay` and `--to` have none.",
    '## Extensions',
    "The image has PostgreSQL's contrib extensions. Add others as Debian 13 packages, and list the libraries that must be loaded at startup:",
    [
      '```ts',
      "packages: ['postgresql-17-pgvector', 'postgresql-17-cron'],",
      "preloadLibraries: ['pg_stat_statements', 'pg_cron'],",
      "postgresSettings: { 'cron.use_background_workers': 'on' },",
      '```',
    ].join('\n'),
    'The deploy builds an image and replaces the servers. pg_cron needs that setting, because it cannot connect without a password. A list replaces the default, so include `pg_stat_statements` to keep it. New clusters have that extension in the database `postgres`; in one that was made without it, create it there.',
    'An extension that Debian lacks can come from [a `.deb` file](../guide/package-files.md).',
    '## Buffers and WAL',
    'Each server sizes these settings by itself, the buffers at its start and the others within 10 s. A value in `postgresSettings` or from `ALTER SYSTEM` overrides that setting only.',
    list([
      "`shared_buffers` with `memory`: a quarter of it. All servers together take at most half of the machine's memory.",
      "`shared_buffers` without: a quarter of the machine's memory, and 128 MB or more. Unless the server has a machine of its own, that is divided by the servers, and at most 1 GB.",
      '`max_slot_wal_keep_size`: half of the room, rounded down to a power of two, and 256 MB or more.',
      '`max_wal_size`: a quarter of that, from 64 MB to 2 GB.',
      '`wal_keep_size`: the same as `max_wal_size`. While there are few writes, a server lowers it, at most to a sixteenth of that and never below 64 MB. Once it is lowered to that minimum, `wal_recycle` is off.',
      '`min_wal_size`: a sixteenth of `max_wal_size`, and 32 MB or more.',
    ]),
    "The _room_ is a server's `pg_wal` plus its disk's free space, which is divided by the members unless it has _a machine of its own_. It has one with `hosts` and without `memory`, if no machine had another cluster's server when the cluster was created. A cluster that 0.1.2 created keeps its sizes.",
    "A rewind copies all of the primary's `pg_wal`. So when its `pg_wal` exceeds twice that minimum, a server lowers `wal_keep_size` to between two and four times the WAL written since its last checkpoint. It still keeps the WAL that an absent member, a slot or the archive needs. It lowers nothing if you set `wal_keep_size`, `min_wal_size` or `max_slot_wal_keep_size`. Set `wal_keep_size` if a consumer streams without a slot.",
    'A larger `max_wal_size` means fewer checkpoints and less WAL, but a longer replay after a crash. If you raise it, set `wal_keep_size` to the same and `max_slot_wal_keep_size` to four times as much, or a former primary [may be cloned instead of rewound](../internals/decisions/0026-a-returning-server-has-little-to-replay.md).',
    'A deploy refuses a `memory` of which the running buffers would take more than two thirds: set `shared_buffers` in the same deploy. With `huge_pages` set to `on`, `shared_buffers` is 128 MB unless you set it.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` for each process. A query that exceeds `sharedMemory` fails with "could not resize shared memory segment", whereas a server that exceeds `memory` is killed. With `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings of PostgreSQL',
    '`postgresSettings` takes all that the cluster does not manage, each name once and in any case. A setting that needs a restart replaces the servers; [others are reloaded](deploys.md#settings-of-postgresql). To archive WAL with your own tool, set `archive_command`. If you also set `archive_mode` before the first deploy, segments have 16 MB [instead of 4](../internals/decisions/0020-segments-of-four-megabytes.md).',
    `Of the extension only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')} can be set.`,
    '`max_worker_processes` is 9 by default, of which the cluster [needs four or five](deploys.md#room-for-background-workers). Raise it for pg_cron or TimescaleDB.',
    'The cluster manages the settings below, and with TLS `ssl`, `ssl_cert_file` and `ssl_key_file`. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse them, and a start removes them from postgresql.auto.conf. Only `synchronous_commit` may be chosen by a session, a role or a database.',
    list([...ownedItems(), '`recovery_target…`: a standby replays everything']),
  ].join('\n\n');
}

function item(key: Key): string {
  const { form, description, see } = settingTable[key];
  const value = defaultOf(key);
  const name = see === undefined ? `\`${key}\`` : `[\`${key}\`](${see})`;
  const byDefault = value === undefined ? '' : ` (\`${typeof value === 'string' ? value : JSON.stringify(value)}\`)`;
  return `${name}${byDefault}: ${description}${form.inText ?? ''}`;
}

/** Settings with the same setter and reason share an item. */
function ownedItems(): string[] {
  const groups = new Map<string, string[]>();
  for (const { name, setter, reason } of ownedSettings) {
    const text = `${setter === undefined ? '' : ` (set in \`${setter}\`)`}: ${reason}`;
    groups.set(text, [...(groups.get(text) ?? []), `\`${name}\``]);
  }
  return [...groups].map(([text, names]) => `${names.join(', ')}${text}`);
}

function list(items: readonly string[]): string {
  return items.map((text) => `- ${text}`).join('\n');
}
