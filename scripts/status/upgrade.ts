/** What is left to do after a major upgrade, as npm run status reports it. */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { oldestVersion } from '../../cluster/postgres-version.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { upgradeRecord, type UpgradeRecord, type UpgradeTask } from '../access/upgrade-record.js';
import { answeringServers, primaryOf, type ClusterView } from '../access/view.js';
import { recordFile } from '../access/image/paths.js';

const tasks: Readonly<Record<UpgradeTask, string>> = {
  settings: "the Raft group's settings",
  backup: 'the first backup',
  slots: 'the copies of the logical slots',
  pools: "the renewal of the pools' connections",
  extensions: 'the update of the extensions',
  indexes: 'the rebuilding of indexes',
  statistics: 'the missing statistics',
  verify: 'the verification of the data',
};

/** Undefined unless the primary runs an upgraded version. */
export async function readUpgrade(
  sql: Sql,
  view: ClusterView,
  deadline: number,
  onUnknown?: OnUnknown,
): Promise<UpgradeRecord | undefined> {
  const primary = primaryOf(view);
  const version = primary?.postgres.accepting === true ? Number.parseInt(primary.postgres.release ?? '', 10) : NaN;
  if (!(version > oldestVersion)) return undefined;
  const [record] = await readEach(
    answeringServers(view).filter(({ id }) => id === primary?.id),
    async ({ endpoint }) => {
      const values = [recordFile(upgradeRecord.name)];
      const [row] = await sql.query(endpoint, 'select pg_read_file($1, true)::json as copy', { values, deadline });
      return z.object({ value: upgradeRecord.schema }).nullable().parse(row?.['copy'])?.value;
    },
    onUnknown,
  );
  return record?.version === version ? record : undefined;
}

/** Pure. */
export function upgradeProblems({ upgrade }: ClusterView): string[] {
  if (upgrade === undefined || upgrade.left.length === 0) return [];
  const left = upgrade.left.map((task) => tasks[task]).join(', ');
  return [
    `the upgrade to PostgreSQL ${upgrade.version} still lacks ${left}; unless a deploy is running, run ${commandName('start')}`,
  ];
}
