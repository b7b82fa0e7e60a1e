/** Generates docs/reference/settings.md from the settings schema. Pure. */
import { ownedSettings, tunableExtensionSettings, type OwnedSetting } from './postgres.js';
import { defaultOf, settingNames, settingTable, type Key } from './schema.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  return [
    '<!-- made by npm run docs from cluster/settings/; changes belong there -->',
    '# Settings',
    'In your own stack, these settings are the props of [the construct](construct.md), which has no `dockerProvider` and makes its default `prefix` from its id. A standalone cluster [reads them from files and variables](#settings-of-a-standalone-cluster).',
    list(settingNames.map(item)),
    '## Settings of a standalone cluster',
    'A [standalone cluster](commands.md#standalone-clusters) reads its settings from these sources, of which a later one overrides an earlier one. The files must be in UTF-8.',
    list([
      'the `context` of cdktf.json;',
      'the file .env;',
      "the cluster's saved settings.json, whose `protectData: false` counts only if no other source has that setting;",
      'environment variables, such as `PGRAFT_MAX_COPY_RATE` for `maxCopyRate`.',
    ]),
    'Put the settings that should last into cdktf.json. If a setting is only in a variable, a deploy from a shell that lacks the variable undoes the setting.',
    '## Lists and durations',
    'To write a list in a variable, use a JSON array, or put commas or spaces between the items. In `PGRAFT_DROP_DATABASES`, only commas separate the items. Write an empty list as `[]`.',
    "You can write a duration as `30m`, `90 seconds`, `1h 30m`, `1.5 hours`, `2d` or `1 week`. That works in `standbyOf.delay`, `maxUpgradePause`, `backup.days`, `--tcp-user-timeout` and `--to`, and in PostgreSQL's settings that have no dot in their name. A number alone has the unit of its setting, but `standbyOf.delay` and `--to` need a unit.",
    '## Extensions',
    "The servers' image has PostgreSQL's contrib extensions. To add another extension, list its Debian 13 package or [a `.deb` file](../guide/images.md#an-extension-from-a-deb-file) in `packages`. If PostgreSQL must load its library at the start, also list that in `preloadLibraries`:",
    [
      '```ts',
      "packages: ['postgresql-17-pgvector', 'postgresql-17-cron'],",
      "preloadLibraries: ['pg_stat_statements', 'pg_cron'],",
      "postgresSettings: { 'cron.use_background_workers': 'on' },",
      '```',
    ].join('\n'),
    'The deploy then builds a new image, and replaces the servers. The example sets `cron.use_background_workers`, because pg_cron cannot connect without a password. It repeats `pg_stat_statements`, because your list replaces the default. A new cluster has that extension in the database `postgres`.',
    "Debian's TimescaleDB is the Apache edition. It has hypertables, but lacks compression, continuous aggregates, `time_bucket_gapfill()`, and all policies and jobs, including those for retention.",
    '## Settings of PostgreSQL',
    '`postgresSettings` takes every setting of PostgreSQL that [the cluster does not manage](#settings-that-the-cluster-manages). A deploy [applies it](deploys.md#settings-of-postgresql) by a reload where it can.',
    list([
      '`max_worker_processes` is 9 by default, of which the cluster [needs four or five](deploys.md#room-for-background-workers). Raise it for pg_cron or TimescaleDB.',
      'To archive the WAL with your own tool, set `archive_command`. If you also turn on `archive_mode` before the first deploy, the WAL segments have 16 MB [instead of 4 MB](../internals/decisions/0020-segments-of-four-megabytes.md).',
      `Of the settings of pgraft, you can change only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')}.`,
    ]),
    '## Buffers and WAL',
    'Each server sizes its buffers when it starts, and adapts the limits of its WAL while it runs. A value in `postgresSettings` overrides only that one setting.',
    'A server has _a machine of its own_ if the cluster has `hosts` and no `memory`, and if no machine had a server of another cluster when this cluster was created. `shared_buffers` is:',
    list([
      "with `memory`, a quarter of that limit, but for all servers together at most half of the machine's memory;",
      "on a machine of its own, a quarter of the machine's memory, and at least 128 MB;",
      "otherwise a quarter of the machine's memory divided by the number of servers, from 128 MB to 1 GB.",
    ]),
    'With `huge_pages` set to `on`, it is 128 MB unless you set it too.',
    '### The size of the WAL',
    "The [limits of the WAL](../internals/architecture.md#the-sizes-of-the-wal) follow a server's share of the disk's free space. `max_slot_wal_keep_size` is up to half of that share, and more on a standby with backups. `max_wal_size` is at most 2 GB. A server lowers `wal_keep_size` while there are few writes, so set that yourself if a consumer streams without a slot.",
    'A larger `max_wal_size` makes a server write less WAL, but replay longer after a crash. If you raise it, set `wal_keep_size` to the same value, and `max_slot_wal_keep_size` to four times that value. Otherwise a former primary may be cloned instead of rewound.',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` of shared memory for each of its processes. If a query exceeds `sharedMemory`, only that query fails, but a server that exceeds `memory` is killed. So if you set both `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings that the cluster manages',
    '`ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse the settings below, and with TLS also `ssl`, `ssl_cert_file` and `ssl_key_file`. A server removes them from postgresql.auto.conf when it starts. The exception is `synchronous_commit`, which a session, a role or a database may set for itself.',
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
