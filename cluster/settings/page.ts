/** Generates docs/reference/settings.md from the settings schema. Pure. */
import { ownedSettings, tunableExtensionSettings, type OwnedSetting } from './postgres.js';
import { defaultOf, settingNames, settingTable, type Key } from './schema.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  return [
    '<!-- made by npm run docs from cluster/settings/; changes belong there -->',
    '# Settings',
    'Use this page to look up what you can set for a cluster. In your own stack, the settings are the props of [the construct](construct.md). A standalone cluster [reads them from files and variables](#settings-of-a-standalone-cluster). All mistakes in the settings, including unknown names, are reported together before anything changes.',
    'The construct differs from this list in two ways: it has no `dockerProvider`, and its default `prefix` is made from its id.',
    list(settingNames.map(item)),
    '## Settings of a standalone cluster',
    'A [standalone cluster](commands.md#standalone-clusters) reads its settings from four sources. If several sources have the same setting, the later one in this list wins:',
    list([
      'the `context` of cdktf.json;',
      'the file .env;',
      "the cluster's saved settings.json;",
      'environment variables, such as `PGRAFT_MAX_COPY_RATE` for `maxCopyRate`.',
    ]),
    'The files must be in UTF-8. They may have Windows line ends, and .env may have a byte order mark.',
    'Put the settings that should last into cdktf.json. If a setting is only in a variable, a deploy from a shell that lacks the variable undoes the setting. `protectData: false` in settings.json counts only if no other source has that setting.',
    '## Lists and durations',
    'To write a list in a variable, use a JSON array, or put commas or spaces between the items. In `PGRAFT_DROP_DATABASES`, only commas separate the items, because the name of a database may have spaces. Write an empty list as `[]`.',
    'You can write a duration as `30m`, `30min`, `90 seconds`, `1h 30m`, `1.5 hours`, `2d` or `1 week`, in small or capital letters. The unit `m` means minutes, and a day has 24 hours. These forms work in:',
    list([
      'the settings `standbyOf.delay`, `maxUpgradePause` and `backup.days`;',
      "the flags `--tcp-user-timeout` and `--to`, as in `--to '30m ago'`;",
      "PostgreSQL's own settings that take a time, both in `postgresSettings` and in a role's `settings`. They do not work for a setting with a dot in its name.",
    ]),
    'If you write only a number, it is read in the unit of that setting. `standbyOf.delay` and `--to` have no unit of their own, so you must write one.',
    '## Extensions',
    "The servers' image has PostgreSQL's contrib extensions. To add another extension, list its Debian 13 package in `packages`. If PostgreSQL must load the extension's library when it starts, also list that library in `preloadLibraries`:",
    [
      '```ts',
      "packages: ['postgresql-17-pgvector', 'postgresql-17-cron'],",
      "preloadLibraries: ['pg_stat_statements', 'pg_cron'],",
      "postgresSettings: { 'cron.use_background_workers': 'on' },",
      '```',
    ].join('\n'),
    'The deploy then builds a new image, and replaces the servers. The example sets `cron.use_background_workers`, because pg_cron cannot connect without a password.',
    'Your list in `preloadLibraries` replaces the default list, so include `pg_stat_statements` if you want to keep it. A new cluster has that extension in the database `postgres`. If your cluster was created without the extension, create it in that database yourself.',
    "Debian's TimescaleDB is the Apache edition. It has hypertables, `time_bucket()` and `drop_chunks()`. It lacks compression, continuous aggregates, `time_bucket_gapfill()`, and all policies and jobs, including those for retention.",
    'If Debian has no package for an extension, you can install the extension from [a `.deb` file](../guide/images.md#an-extension-from-a-deb-file).',
    '## Settings of PostgreSQL',
    'In `postgresSettings`, you can set every setting of PostgreSQL that [the cluster does not manage](#settings-that-the-cluster-manages), and a few of those that it does. You may write a name in small or capital letters, but only once. If you change a setting that needs a restart, the deploy replaces the servers. For any other setting, [the servers only reload their configuration](deploys.md#settings-of-postgresql).',
    '`max_worker_processes` is 9 by default, and the cluster itself [needs four or five of these workers](deploys.md#room-for-background-workers). Raise the setting if you use pg_cron or TimescaleDB.',
    'To archive the WAL with your own tool, set `archive_command`. If you also turn on `archive_mode` before the first deploy, the WAL segments have 16 MB [instead of 4 MB](../internals/decisions/0020-segments-of-four-megabytes.md).',
    `You can change only these settings of the extension pgraft: ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')}.`,
    '## Buffers and WAL',
    'Each server chooses the size of its buffers and of its WAL by itself. It sizes the buffers when it starts, and adapts the limits of the WAL within 10 s while it runs. To choose a value yourself, set it in `postgresSettings` or with `ALTER SYSTEM`. Your value overrides only that one setting, and the server still sizes the others.',
    'The sizes depend on whether a server has _a machine of its own_. It has one if the cluster has `hosts` and no `memory`, and if none of the machines had a server of another cluster when this cluster was created. A cluster that 0.1.2 created keeps its sizes.',
    '### The size of the buffers',
    list([
      "If you set `memory`, `shared_buffers` is a quarter of that limit. But the buffers of all servers together take at most half of the machine's memory.",
      "If the server has a machine of its own, `shared_buffers` is a quarter of the machine's memory, and at least 128 MB.",
      "Otherwise, `shared_buffers` is a quarter of the machine's memory divided by the number of servers. It is at least 128 MB, and at most 1 GB.",
    ]),
    'A running server keeps its buffers until it starts again. So a deploy refuses a new `memory` if those buffers would take more than two thirds of it. In that case, set a smaller `shared_buffers` in the same deploy.',
    'If you set `huge_pages` to `on`, `shared_buffers` is 128 MB unless you set it too.',
    '### The size of the WAL',
    "The limits of the WAL follow from a server's _room_, which is the size of its `pg_wal` plus its share of the disk's free space. A server with a machine of its own counts all of the free space. Any other server divides the free space by the number of members.",
    list([
      '`max_slot_wal_keep_size` is half of the room, rounded down to a power of two. It is at least 256 MB. With backups, a standby has its room less 5 to 6 GB if that is more, so that it keeps the [WAL queue](backups.md#when-the-store-is-unavailable) too.',
      '`max_wal_size` is an eighth of the room, rounded down in the same way. It is at least 64 MB, and at most 2 GB.',
      '`min_wal_size` is a sixteenth of `max_wal_size`, and at least 32 MB.',
      '`wal_keep_size` is the same as `max_wal_size`, except [while there are few writes](#less-wal-while-there-are-few-writes).',
    ]),
    'With a larger `max_wal_size`, a server makes fewer checkpoints and writes less WAL, but its replay after a crash takes longer. If you raise `max_wal_size`, set `wal_keep_size` to the same value, and `max_slot_wal_keep_size` to four times that value. Otherwise a former primary [may be cloned instead of rewound](../internals/decisions/0026-a-returning-server-has-little-to-replay.md).',
    '### Less WAL while there are few writes',
    "A rewind copies the primary's `pg_wal`, so a server lowers `wal_keep_size` while there are few writes. The lowest value that it chooses is a sixteenth of `max_wal_size`, and at least 64 MB.",
    'The server lowers the setting when its `pg_wal` is more than twice as large as that lowest value. It then keeps between two and four times as much WAL as was written since its last checkpoint. Once it has lowered the setting to the lowest value, it also turns `wal_recycle` off. It does the same while its disk is inside the [reserve](guarantees.md#a-statement-that-does-not-fit).',
    'The server still keeps the WAL that an absent member, a slot or the archive needs. It lowers nothing if you have set `wal_keep_size`, `min_wal_size` or `max_slot_wal_keep_size`. If one of your consumers streams without a slot, set `wal_keep_size` yourself.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` of shared memory for each of its processes. If a query exceeds `sharedMemory`, only that query fails, with the error "could not resize shared memory segment". But if a server exceeds `memory`, the server is killed. So if you set both `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings that the cluster manages',
    'The cluster manages the settings of PostgreSQL that are listed below. With TLS, it also manages `ssl`, `ssl_cert_file` and `ssl_key_file`. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse these settings, and a server removes them from postgresql.auto.conf when it starts. The one exception is `synchronous_commit`, which a session, a role or a database may set for itself.',
    'You can change the following settings, but only through a setting of the cluster:',
    list(ownedItems(ownedSettings.filter(({ setter }) => setter !== undefined))),
    'The cluster decides the remaining settings itself, for these reasons:',
    list([
      ...ownedItems(ownedSettings.filter(({ setter }) => setter === undefined)),
      '`recovery_target…`: a standby replays all of the WAL.',
    ]),
  ].join('\n\n');
}

function item(key: Key): string {
  const { form, description, see } = settingTable[key];
  const value = defaultOf(key);
  const name = see === undefined ? `\`${key}\`` : `[\`${key}\`](${see})`;
  const byDefault =
    value === undefined ? '' : ` (default \`${typeof value === 'string' ? value : JSON.stringify(value)}\`)`;
  return `${name}${byDefault}: ${description}${form.inText ?? ''}.`;
}

/** Settings with the same setter and reason share an item. */
function ownedItems(settings: readonly OwnedSetting[]): string[] {
  const groups = new Map<string, string[]>();
  for (const { name, setter, reason } of settings) {
    const text = setter === undefined ? `: ${reason}.` : `: Use \`${setter}\`, because ${reason}.`;
    groups.set(text, [...(groups.get(text) ?? []), `\`${name}\``]);
  }
  return [...groups].map(([text, names]) => `${names.join(', ')}${text}`);
}

function list(items: readonly string[]): string {
  return items.map((text) => `- ${text}`).join('\n');
}
