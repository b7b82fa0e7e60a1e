import { afterEach, describe, expect, it } from 'vitest';
import { eventually, wide } from '../../../support/eventually.js';
import type { Server, ServerGroup } from '../server-group.js';
import { serving } from '../serving.js';
import { StoppedReceivers } from '../stopped-receivers.js';

const remove = 'SELECT pgraft_remove_node($1) AS done';
const members = 'SELECT count(*)::int FROM pgraft_get_nodes()';
const voter = 'SELECT voter FROM pgraft_get_nodes() WHERE node_id = $1';
const heartbeats = 'SELECT heartbeats_sent FROM pgraft_get_cluster_status()';
/**
 * As many as a leader of three sends in a second. A change without a barrier takes milliseconds. A stream with a
 * suspended receiver ends after ten seconds (wal_sender_timeout), and the removal is then refused.
 */
const manyHeartbeats = 25;
const changeDeadline = 30_000;

/** R13: no change of membership before what was acknowledged is on a majority of the members by their own streams. */
export function barrier(group: () => ServerGroup): void {
  describe('R13: the WAL barrier', () => {
    let receivers: StoppedReceivers | undefined;
    let frozen: { server: Server; pid: string } | undefined;
    afterEach(async () => {
      receivers?.resume();
      frozen?.server.attempt(['kill', '-CONT', frozen.pid]);
      await allMembers(group());
      await serving(group(), wide);
    });

    it('holds a removal back while no standby has the WAL, although Raft has its majority', async () => {
      const { primary, standbys } = await serving(group(), wide);
      const removed = standbys[1] as Server;
      receivers = StoppedReceivers.at(standbys);
      await unflushed(primary);
      const removal = watched(change(primary, remove, [removed.id]));

      await awaitHeartbeats(primary, manyHeartbeats);
      expect(removal.soFar).toBe('waits');
      expect(await primary.value(members)).toBe(3);

      receivers.resume();
      expect(await removal.outcome).toBe(true);
      expect(await primary.value(members)).toBe(2);
    });

    it('lets no server vote before it has the WAL', async () => {
      const { primary, standbys } = await serving(group(), wide);
      const newcomer = standbys[1] as Server;
      await change(primary, remove, [newcomer.id]);
      await standsAlone(newcomer);
      // it joins Raft, but does not stream
      frozen = { server: newcomer, pid: newcomer.workerPid('role') };
      newcomer.exec(['kill', '-STOP', frozen.pid]);
      const addition = watched(add(primary, newcomer));
      const isVoter = () => primary.value(voter, [newcomer.id]);
      await eventually(`${newcomer.name} to be a member`, isVoter, (seen) => seen !== undefined, wide);

      await awaitHeartbeats(primary, manyHeartbeats);
      expect(addition.soFar).toBe('waits');
      expect(await isVoter()).toBe(false);

      newcomer.exec(['kill', '-CONT', frozen.pid]);
      expect(await addition.outcome).toBe(true);
      expect(await isVoter()).toBe(true);
    });
  });
}

/** Writes WAL that only the primary has, with a commit that waits for no standby. */
async function unflushed(primary: Server): Promise<void> {
  await primary.query('SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS unflushed (id int)');
}

async function awaitHeartbeats(primary: Server, count: number): Promise<void> {
  const before = Number(await primary.value(heartbeats));
  const sent = async () => Number(await primary.value(heartbeats)) - before;
  await eventually(`${count} heartbeats`, sent, (now) => now >= count, wide);
}

/** It knows that it was removed, and has stopped streaming. */
async function standsAlone(server: Server): Promise<void> {
  await server.shows({ state: 'unavailable' }, wide);
  const stream = `SELECT current_setting('primary_conninfo') = '' AND NOT EXISTS (SELECT FROM pg_stat_wal_receiver)`;
  const looks = () => server.value(stream);
  await eventually(`${server.name} to stream from nobody`, looks, (alone) => alone === true, wide);
}

/** A change takes longer than other queries may. */
async function change(primary: Server, text: string, values: readonly unknown[]): Promise<unknown> {
  const { rows } = await primary.query<{ done: boolean }>(text, values, undefined, changeDeadline);
  return rows[0]?.done;
}

async function add(primary: Server, server: Server): Promise<unknown> {
  return change(primary, 'SELECT pgraft_add_node($1, $2, $3) AS done', [server.id, server.hostname, server.raftPort]);
}

/** Adds all removed servers again. */
async function allMembers(group: ServerGroup): Promise<void> {
  const shown = await group.each(async (server) => ({ server, ...(await server.status()) }));
  const primary = shown.find(({ role }) => role === 'primary')?.server;
  if (primary === undefined) throw new Error('no server is the primary');
  for (const server of group.servers) {
    const present = async () => (await primary.value(voter, [server.id])) ?? (await add(primary, server));
    await eventually(`${server.name} to be a member`, present, (seen) => seen === true, changeDeadline);
  }
}

/** The current state of a promise, without awaiting it. */
function watched<T>(outcome: Promise<T>): { soFar: string; readonly outcome: Promise<T> } {
  const seen = { soFar: 'waits', outcome };
  const settle = (come: unknown) => {
    seen.soFar = String(come);
  };
  outcome.then(settle, settle);
  return seen;
}
