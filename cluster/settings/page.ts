/** Generates docs/reference/settings.md from the settings schema. Pure. */
import { ownedSettings, recoveryTargetReason, tunableExtensionSettings, type OwnedSetting } from './postgres.js';
import { defaultOf, settingNames, settingTable, type Key } from './schema.js';

/** The page in Markdown, before formatting. */
export function settingsPage(): string {
  return [
    '<!-- made by npm run docs from cluster/settings/; changes belong there -->',
    '# Settings',
    'This page lists the settings of a cluster. In your own stack, you write them as the props of [the construct](construct.md), such as `nodes: 5`. A _standalone cluster_, such as the one from `npm start`, has no stack of yours, and [reads them from files and environment variables](#settings-of-a-standalone-cluster). What the list says about variables applies only there, except under `heartbeat`.',
    'A _server_ is one PostgreSQL instance, with its container and its Docker volume. To _replace_ a server is to give it a new container, which keeps its data. The [glossary](glossary.md) explains the other terms.',
    list(settingNames.map(item)),
    '## Settings of a standalone cluster',
    'A [standalone cluster](commands.md#standalone-clusters) reads its settings from four sources. If several have the same setting, the one that comes later in this list wins. The files must be in UTF-8.',
    list([
      'The object `context` in the file `cdktf.json`.',
      'The variables in the file `.env`.',
      'The file `.pgraft/<prefix>/settings.json`, in which commands save settings for this cluster. As an exception, `protectData: false` in this file counts only if no other source sets `protectData`.',
      "Environment variables. A variable's name is `PGRAFT_` and the setting's name in capitals, with underscores between the words, such as `PGRAFT_MAX_COPY_RATE` for `maxCopyRate`.",
    ]),
    'Put the settings that should last into `cdktf.json`. If a setting is only in an environment variable, a deploy from a shell that lacks the variable undoes the setting.',
    '## Lists and durations',
    'In code, a list is an array. To write a list in a variable, use a JSON array, or put commas or spaces between the items. In `PGRAFT_DROP_DATABASES`, spaces do not separate the items, because the name of a database may contain them. Write an empty list as `[]`.',
    "You can write a duration as `30m`, `90 seconds`, `1h 30m`, `1.5 hours`, `2d` or `1 week`. That works in the settings `standbyOf.delay`, `maxUpgradePause` and `backup.days`, and in the commands' flags `--tcp-user-timeout` and `--to`. It also works for PostgreSQL's own settings in `postgresSettings`, but not for those of extensions, which have a dot in their name.",
    "A number without a unit is read in the setting's own unit, such as days for `backup.days`. Only `standbyOf.delay` and `--to` always need a unit.",
    '## Extensions',
    "The servers' Docker image has the extensions that come with PostgreSQL (contrib). To add another extension, list its Debian 13 package or [a `.deb` file](../guide/images.md#an-extension-from-a-deb-file) in `packages`. If PostgreSQL must load its library at the start, also list that in `preloadLibraries`:",
    [
      '```ts',
      "packages: ['postgresql-17-pgvector', 'postgresql-17-cron'],",
      "preloadLibraries: ['pg_stat_statements', 'pg_cron'],",
      "postgresSettings: { 'cron.use_background_workers': 'on' },",
      '```',
    ].join('\n'),
    'The deploy then builds a new image, and replaces the servers. The example sets `cron.use_background_workers`, because pg_cron would otherwise log in to run each job, and it has no password. The example repeats `pg_stat_statements`, because your list replaces the default. In a new cluster, `pg_stat_statements` is already created in the database `postgres`.',
    "Debian's package of TimescaleDB has only the features that are under the Apache license. It has hypertables, but lacks compression, continuous aggregates, `time_bucket_gapfill()`, and all policies and jobs, including those for retention.",
    '## Settings of PostgreSQL',
    '`postgresSettings` takes every setting of PostgreSQL, except most of those that [the cluster manages](#settings-that-the-cluster-manages). A deploy [applies a change](deploys.md#settings-of-postgresql) without a restart if PostgreSQL allows that, and otherwise restarts the servers one by one.',
    list([
      '`max_worker_processes` is 9 by default. The cluster itself [needs four or five](deploys.md#room-for-background-workers) of these background workers, so raise the setting if you use pg_cron or TimescaleDB.',
      'To archive the write-ahead log (WAL) with your own tool instead of with `backup`, set `archive_command`. If you also turn on `archive_mode` before the first deploy, each WAL file has 16 MB [instead of 4 MB](../internals/decisions/0020-segments-of-four-megabytes.md).',
      `The extension pgraft, which runs Raft in each server, has settings too. Of those, you can change only ${tunableExtensionSettings.map((name) => `\`pgraft.${name}\``).join(', ')}.`,
    ]),
    '## Buffers and WAL',
    'You do not have to set `shared_buffers` or the limits of the WAL. Each server chooses `shared_buffers` when it starts, and adapts the limits of its WAL while it runs. If you set one of these values in `postgresSettings`, the servers use your value, and still choose the other values themselves.',
    'The values depend on whether a server has _a machine of its own_. It has one if you have set `hosts` and have not set `memory`, and if none of the machines ran a server of another cluster when this cluster was created. A server chooses `shared_buffers` as follows:',
    list([
      "If you have set `memory`, the server takes a quarter of that limit. It never takes more than half of the machine's memory divided by the number of servers.",
      "On a machine of its own, the server takes a quarter of the machine's memory, and at least 128 MB.",
      "Otherwise, the server takes a quarter of the machine's memory divided by the number of servers, but at least 128 MB and at most 1 GB.",
    ]),
    'If you set `huge_pages` to `on`, these rules do not apply, and `shared_buffers` is 128 MB unless you set it yourself.',
    '### The size of the WAL',
    "A server computes the [limits of its WAL](../internals/architecture.md#the-sizes-of-the-wal) from its share of the disk's free space. On a machine of its own, that share is all of the free space. Otherwise, the free space is divided by the number of servers.",
    list([
      '`max_slot_wal_keep_size` limits the WAL that is kept for a standby or another reader that has fallen behind. It is up to half of the share. In a cluster with backups, it can be more on a standby.',
      '`max_wal_size` is at most 2 GB.',
      '`wal_keep_size` is lowered while there are few writes. Set it yourself if a program of yours streams the WAL without a replication slot, because the WAL that it needs could otherwise be removed.',
    ]),
    'A larger `max_wal_size` makes a server write less WAL, but replay longer after a crash. If you raise it, set `wal_keep_size` to the same value, and `max_slot_wal_keep_size` to four times that value. Otherwise, after a failover, the former primary may need a complete new copy of the data (a _clone_) instead of only the parts that differ (a _rewind_).',
    '## Shared memory',
    'A parallel hash join takes up to `work_mem` × `hash_mem_multiplier` of shared memory for each of its processes. That memory counts towards two limits. If a query exceeds `sharedMemory`, only that query fails. If a server exceeds `memory`, the whole server is killed. So if you set both `memory` and a large `work_mem`, set `sharedMemory` to half of `memory`.',
    '## Settings that the cluster manages',
    "Some of PostgreSQL's settings could break replication or lose data if they had the wrong value, so the cluster manages them. `ALTER SYSTEM`, `ALTER DATABASE` and `ALTER ROLE` refuse the settings in the two lists below. If the cluster uses TLS, they also refuse `ssl`, `ssl_cert_file` and `ssl_key_file`. If one of these settings is in `postgresql.auto.conf` anyway, the server removes it when it starts.",
    'There are two exceptions: you may set `synchronous_commit` and `wal_sender_timeout` for a session, a role or a database. A session that lowers `synchronous_commit` [can lose commits](guarantees.md#what-is-not-promised).',
    "You can change the following settings, but only by editing the cluster's settings and deploying:",
    list(ownedItems(ownedSettings.filter(({ setter }) => setter !== undefined))),
    'The cluster chooses the remaining settings itself, and a deploy refuses them in `postgresSettings`. Each item says why:',
    list(ownedItems(ownedSettings.filter(({ setter }) => setter === undefined))),
    `A deploy also refuses every setting whose name begins with \`recovery_target\`, and a server removes those from \`postgresql.auto.conf\` when it starts. ${sentence(recoveryTargetReason)}`,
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
    const text = setter === undefined ? `: ${sentence(reason)}` : `: Use \`${setter}\`. ${sentence(reason)}`;
    groups.set(text, [...(groups.get(text) ?? []), `\`${name}\``]);
  }
  return [...groups].map(([text, names]) => `${names.join(', ')}${text}`);
}

function sentence(reason: string): string {
  return `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
}

function list(items: readonly string[]): string {
  return items.map((text) => `- ${text}`).join('\n');
}
