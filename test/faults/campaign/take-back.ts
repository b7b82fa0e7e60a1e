/**
 * A commit that a standby shows, and that a failover takes back. The standby notes it in hint bits, of which no WAL tells. The
 * transaction is open over a checkpoint, so pg_rewind would not copy those pages.
 */
import { messageOf } from '../../../scripts/lib/errors.js';
import { closely, eventually } from '../../support/eventually.js';
import { everyStandbyReplayed } from '../../support/missing-rows.js';
import { openSession, type Session } from '../../support/primary-connection.js';
import { application, superuser, type FaultCluster, type FaultServer } from '../fault-cluster.js';
import { during } from '../fault.js';
import { split } from '../verbs/network.js';
import { reprieved } from './ledger.js';

const patience = { connect: 5_000, statement: 30_000 };
const replayDeadline = 30_000;
const showDeadline = 10_000;
const failoverDeadline = 120_000;

/** A standby sets hint bits only for commits before its minimum recovery point. The replay of a DROP moves that. */
const deletion = `BEGIN; DELETE FROM ${reprieved.name} WHERE id % 2 = 0; DROP TABLE doomed`;

/**
 * The table keeps its rows whatever happens: the commit is sent only when no majority can get it.
 *
 * @returns why the standby has not shown the commit, as after a failover that a busy machine has made; undefined if it has
 * @throws UserError when the other servers commit nothing
 */
export async function takeBackCommit(
  cluster: FaultCluster,
  primary: FaultServer,
  standby: FaultServer,
): Promise<string | undefined> {
  let session: Session;
  try {
    session = await deleteOverCheckpoint(cluster, primary, standby);
  } catch (error) {
    return messageOf(error);
  }
  const commit = () => void session.client.query('COMMIT').catch(() => undefined);
  try {
    return await during(split(cluster, [standby, primary], commit), async () => {
      const missed = await awaitDeletion(standby).then(() => undefined, messageOf);
      await commitOnOneOf(cluster.others(primary).filter((server) => server !== standby));
      return missed;
    });
  } finally {
    session.destroy();
  }
}

/** @returns the session, with its transaction open */
async function deleteOverCheckpoint(
  cluster: FaultCluster,
  primary: FaultServer,
  standby: FaultServer,
): Promise<Session> {
  const checkpoint = async (server: FaultServer) => server.query('CHECKPOINT', [], superuser, patience.statement);
  const session = await openSession(primary.endpoint, application, { patience });
  try {
    await session.client.query('CREATE TABLE IF NOT EXISTS doomed ()');
    // Hint bits reach a standby's disk only on a page that is dirty already, so no restartpoint may be due.
    await checkpoint(primary);
    await everyStandbyReplayed(primary, [standby], replayDeadline);
    await checkpoint(standby);
    await session.client.query(deletion);
    await checkpoint(primary);
    await everyStandbyReplayed(primary, cluster.others(primary), replayDeadline);
    return session;
  } catch (error) {
    session.destroy();
    throw error;
  }
}

async function awaitDeletion(standby: FaultServer): Promise<void> {
  const query = `SELECT count(*)::int AS rows FROM ${reprieved.name}`;
  const count = async () => (await standby.query<{ rows: number }>(query, [], application))[0]?.rows;
  const what = `${standby.name} to show the commit`;
  await eventually(what, count, (rows) => rows === reprieved.rows / 2, showDeadline, closely);
}

/** After an acknowledged commit no server with the other history can win. Without a checkpoint, a rewound one would replay the deletion. */
async function commitOnOneOf(majority: readonly FaultServer[]): Promise<void> {
  const commit = async (server: FaultServer) => {
    if (!(await server.status()).writable) throw new Error(`${server.name} is not writable`);
    await server.query('CREATE TABLE IF NOT EXISTS doomed (); DROP TABLE doomed', [], application, patience.statement);
    await server.query('CHECKPOINT', [], superuser, patience.statement);
  };
  const look = async () => Promise.any(majority.map(commit));
  await eventually('a commit on a new primary', look, () => true, failoverDeadline);
}
