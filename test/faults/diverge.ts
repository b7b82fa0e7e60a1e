/** What comes before a rewind. */
import { everyStandbyReplayed } from '../support/missing-rows.js';
import { superuser, type FaultCluster, type FaultServer } from './fault-cluster.js';
import { kill } from './verbs/containers.js';
import { asSuperuser } from './write-alone.js';

const deadline = 600_000;
const megabytesAtOnce = 20;

/** Fills a table and empties it again, so that the data stays as large as it is. */
export async function writeWal(primary: FaultServer, megabytes: number): Promise<void> {
  const query = async (text: string) => primary.query(text, [], superuser, deadline);
  await query('CREATE TABLE IF NOT EXISTS public.churn (body text)');
  for (let written = 0; written < megabytes; written += megabytesAtOnce) {
    await query(`INSERT INTO public.churn SELECT repeat('x', 1000) FROM generate_series(1, ${megabytesAtOnce * 1000})`);
    await query('TRUNCATE public.churn');
  }
}

/** Writes WAL that changes no table, which is faster. */
export async function writeMessages(primary: FaultServer, megabytes: number): Promise<void> {
  const message = "SELECT pg_logical_emit_message(true, 'test', repeat(repeat('x', 1024), 16 * 1024))";
  for (let written = 0; written < megabytes; written += 16) await primary.query(message, [], superuser, deadline);
}

/** What checkpoint_timeout brings about after a small write: a checkpoint, and a restartpoint on each standby. */
export async function checkpointAll(primary: FaultServer, standbys: readonly FaultServer[]): Promise<void> {
  await primary.query('CHECKPOINT', [], superuser, deadline);
  await primary.query("SELECT pg_logical_emit_message(true, 'test', '')", [], superuser, deadline);
  await everyStandbyReplayed(primary, standbys, deadline);
  for (const standby of standbys) await standby.query('CHECKPOINT', [], superuser, deadline);
}

/** Kills the primary with a few kilobytes of WAL that no other server has. @returns the next primary */
export async function diverge(cluster: FaultCluster, primary: FaultServer): Promise<FaultServer> {
  const senders = await asSuperuser(primary, "SELECT string_agg(pid::text, ' ') FROM pg_stat_replication");
  const alone = ['SET synchronous_commit = local', 'CREATE TABLE public.abandoned ()'];
  await asSuperuser(primary, `\\! kill -STOP ${senders}`, ...alone);
  await kill(primary).inject();
  return cluster.primary(deadline);
}

/** What pg_rewind says in this log; undefined if there was no rewind, or its result was not used. */
export function megabytesRewound(log: string): number | undefined {
  const copied = /pg_rewind: need to copy (\d+) MB/.exec(log)?.[1];
  return copied === undefined || log.includes('clones instead') ? undefined : Number(copied);
}
