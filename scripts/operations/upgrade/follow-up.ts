/** What follows an upgrade while the new version serves. Each task can be interrupted and repeated. */
import { commandName } from '../../../base/commands.mjs';
import type { Declaration } from '../../../cluster/declaration.js';
import type { Live } from '../../access/open.js';
import { withConsole } from '../../access/pool-console.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { writeServerRecord } from '../../access/server-records.js';
import { escapeIdentifier } from '../../access/sql.js';
import { upgradeRecord, type UpgradeRecord, type UpgradeTask } from '../../access/upgrade-record.js';
import { primaryOf } from '../../access/view.js';
import { runIn } from '../../access/image/client.js';
import { postgresCommands } from '../../access/ask-server.js';
import { closePartitions } from '../../catalog/apply.js';
import { awaitPrimary, superuserPassword } from '../../catalog/session.js';
import { codeOf, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { required } from '../../lib/shell.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { sendBackupSettings } from '../backups/backup-settings.js';
import { backupServer, makeBackup, readBackupsOf } from '../backups/make-backup.js';
import { storePasswords } from '../backups/stored-passwords.js';
import { settle } from '../shared/settle.js';
import { awaitSlotCopies } from '../leader/await-slots.js';
import { pinsOf } from './extensions.js';
import { listDatabases, listStaleIndexes, rebuildIndexes } from './indexes.js';
import { linkSystems } from './link-systems.js';
import { expectVerified } from './verified.js';

interface FollowUp extends Declaration {
  readonly live: Live;
  readonly report: Report;
  readonly record: UpgradeRecord;
  readonly save: (change: Partial<UpgradeRecord>) => Promise<void>;
}

/** Milliseconds. */
const longDeadline = 86_400_000;

/** Clusters of older versions have the extension in schema public. */
export const extensionPath = 'pg_catalog,public';

/** SQLSTATEs of a lock, a deadlock, a shutdown and a lost connection: another try may succeed. */
const passing = /^(55P03|40|57|08)/;

const tasks: Readonly<Record<UpgradeTask, (work: FollowUp) => Promise<void>>> = {
  settings,
  backup,
  slots,
  pools,
  extensions,
  indexes,
  statistics,
  verify: async ({ live, report }) => expectVerified(live, report),
};

/** Does every task that it can. @throws UserError naming those that have failed */
export async function followUp(
  { cluster, catalog }: Declaration,
  begun: UpgradeRecord,
  live: Live,
  report: Report,
): Promise<void> {
  let record = begun;
  const save: FollowUp['save'] = async (change) => {
    record = { ...record, ...change };
    await writeServerRecord(cluster.prefix, live.docker, upgradeRecord, record);
  };
  await report.step('the servers work together', async (progress) =>
    settle(openWatch(live, live.clock), live.clock, progress),
  );
  const failures: string[] = [];
  try {
    // pg_upgrade leaves the event trigger behind, and the tasks may take hours before the hook Catalog runs
    if (catalog !== undefined)
      await closePartitions(catalog, { query: await awaitPrimary(live), key: superuserPassword(live), report });
  } catch (error) {
    failures.push(messageOf(error));
  }
  for (const task of begun.left) {
    try {
      await tasks[task]({ cluster, catalog, live, report, record, save });
      await save({ left: record.left.filter((one) => one !== task) });
    } catch (error) {
      failures.push(messageOf(error));
    }
  }
  if (failures.length > 0)
    throw new UserError(
      `PostgreSQL ${record.version} serves, but its upgrade is not finished: ${failures.join('\n       ')}\n` +
        `       Then deploy again, or run ${commandName('start')}`,
    );
}

async function settings({ live, record }: FollowUp): Promise<void> {
  const query = await awaitPrimary(live);
  const text = 'select pgraft_set_config(key, $2) from pgraft_get_config() where key = $1 and value <> $2';
  for (const values of Object.entries(record.settings)) await query(text, { values, searchPath: extensionPath });
}

/** Only the primary has the slots until the standbys have copied them. */
async function slots({ live, report }: FollowUp): Promise<void> {
  const view = await readExistingCluster(live);
  const primary = primaryOf(view);
  if (primary?.postgres.accepting === true && primary.postgres.logicalReplication !== true) return;
  const standbys = view.nodes.filter((node) => node !== primary);
  await report
    .step('the standbys have copies of the logical slots', async (progress) => {
      for (const standby of standbys) await awaitSlotCopies(live, view, [standby], progress);
    })
    .catch(() => {
      // it depends on the consumers, and the status shows it for as long as it lasts
      report.note(`warning: a logical slot would not survive a failover yet; ${commandName('status')} tells why`);
    });
}

async function backup({ cluster, live, report, record }: FollowUp): Promise<void> {
  if (cluster.backup === undefined) return;
  await sendBackupSettings(cluster, { docker: live.docker, report });
  await storePasswords(cluster.prefix, live.docker, report);
  if ((await readBackupsOf(live, await backupServer(live))).made.length === 0)
    await makeBackup(live, { full: true, report });
  if (record.formerSystem !== undefined) await linkSystems(record.formerSystem, live);
}

/** PgBouncer tells new clients the server_version of its first connection, until a RECONNECT. */
async function pools({ live: { prefix, docker } }: FollowUp): Promise<void> {
  const { poolers = [] } = await docker.objects(prefix);
  for (const { container } of poolers)
    await withConsole(docker, container, async ({ ask }) => {
      await ask('RECONNECT');
    });
}

/**
 * An extension works at its old version, so one that refuses its update is a warning. pgraft has a step of its own, and so
 * have declared versions.
 */
async function extensions({ catalog, live, report }: FollowUp): Promise<void> {
  const pins = pinsOf(catalog);
  const query = await awaitPrimary(live);
  const text = `select name, default_version as version from pg_available_extensions
                 where installed_version <> default_version and name <> 'pgraft' order by name`;
  for (const database of await listDatabases(query)) {
    for (const { name, version } of await query<{ name: string; version: string }>(text, { database })) {
      if (pins.some((pin) => pin.database === database && pin.name === name)) continue;
      const update = `alter extension ${escapeIdentifier(name)} update`;
      const outcome = await query(update, { database, deadline: longDeadline }).then(
        () => `database ${database}: extension ${name} updated to ${version}`,
        (error: unknown) => {
          const problem = `in database ${database}, ${update} has failed: ${messageOf(error)}`;
          const isRefusal = error instanceof Error && 'severity' in error && !passing.test(codeOf(error));
          if (!isRefusal) throw new UserError(terminalLine(problem));
          return `warning: ${problem}`;
        },
      );
      report.note(outcome);
    }
  }
}

async function indexes({ live, report, record, save }: FollowUp): Promise<void> {
  const query = await awaitPrimary(live);
  const stale = record.indexes ?? (await listStaleIndexes(query));
  if (stale.length === 0) return;
  await save({ indexes: stale });
  await report.step('the indexes that depend on Unicode are rebuilt', async (progress) =>
    rebuildIndexes(stale, query, progress),
  );
}

/** pg_upgrade keeps all but the extended statistics; a rebuilt expression index may lack its own. */
async function statistics({ live, report }: FollowUp): Promise<void> {
  const container = await backupServer(live);
  const options = { deadline: longDeadline };
  await report.step('missing statistics are gathered', async () =>
    required(await runIn(live.docker, container, postgresCommands.analyze, options), 'vacuumdb', 'fix that'),
  );
}
