/** A new cluster of three for each test of a file: these faults leave traces, such as the count of clones. */
import { afterAll, beforeEach } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { FaultCluster, type FaultClusterOptions, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { whole } from '../verify.js';

interface Three {
  readonly cluster: FaultCluster;
  readonly primary: FaultServer;
  readonly one: FaultServer;
  readonly other: FaultServer;
}

/** In the log after each rewind or clone of a rejoin. */
export const replaced = 'the data is whole again';

/** @returns the servers of the running test, which have the table `note` in the database postgres */
export function ownCluster(about: string, options: FaultClusterOptions = {}): () => Three {
  let three: Three;
  let formed: FaultCluster | undefined;
  // Not in afterEach, which runs before the logs are saved.
  const remove = () => {
    formed?.remove();
    formed = undefined;
  };
  beforeEach(async () => {
    remove();
    const cluster = (formed = await FaultCluster.form(3, options));
    await whole(cluster, 60_000);
    const primary = await cluster.primary();
    const [one, other] = cluster.others(primary) as [FaultServer, FaultServer];
    three = { cluster, primary, one, other };
    await primary.query('CREATE TABLE note (id int)');
    for (const standby of [one, other]) await becomesTrue(standby, "to_regclass('note') IS NOT NULL");
  });
  saveLogsOfFailed(about, () => formed as FaultCluster);
  afterAll(remove);
  return () => three;
}

export async function becomesTrue(server: FaultServer, condition: string, deadline = 20_000): Promise<void> {
  const look = async () => (await server.query<{ is: boolean | null }>(`SELECT ${condition} AS is`))[0]?.is;
  await eventually(`${condition} on ${server.name}`, look, (is) => is === true, deadline);
}

export async function logs(server: FaultServer, text: string, deadline: number, times = 1): Promise<void> {
  const look = async () => (await server.log()).split(text).length - 1;
  await eventually(`"${text}" in the log of ${server.name}`, look, (count) => count >= times, deadline, 1_000);
}

/** As its own statement, so that it is committed at once. */
export async function setOn(server: FaultServer, name: string, value: string): Promise<void> {
  await server.query(`ALTER SYSTEM SET ${name} = '${value}'`);
  await server.query('SELECT pg_reload_conf()');
}

/** Writes a row and ends its segment, without waiting for a standby. @returns the path of that segment in the volume */
export async function writeSegment(primary: FaultServer, id: number): Promise<string> {
  await primary.query(`SET synchronous_commit = local; INSERT INTO note VALUES (${id})`);
  const [row] = await primary.query<{ name: string }>('SELECT pg_walfile_name(pg_switch_wal()) AS name');
  return `${major}/main/pg_wal/${row?.name ?? ''}`;
}
