/** Three servers with a table `changes`, and what the tests of logical slots do to them. */
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { newPrimary } from './rules/terms.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';

export const lost =
  "SELECT coalesce(string_agg(slot_name || ' ' || reason, ', ' ORDER BY slot_name), '') FROM pgraft_lost_slots";
export const waitsForMajority = "wait_event = 'WaitForStandbyConfirmation'";

export class SlotGroup {
  primary: Server;
  /** As of the last settle(). */
  standbys: readonly Server[];
  #lastId = 0;

  private constructor(readonly group: ServerGroup) {
    ({ primary: this.primary, standbys: this.standbys } = group);
  }

  /** @param options more arguments of `docker run` */
  static async create(options: readonly string[]): Promise<SlotGroup> {
    return new SlotGroup(await ServerGroup.create(['primary', 'replica1', 'replica2'], () => options));
  }

  async form(): Promise<void> {
    await this.group.form();
    await this.primary.query('CREATE TABLE changes (id int PRIMARY KEY)');
  }

  async settle(): Promise<void> {
    ({ primary: this.primary, standbys: this.standbys } = await serving(this.group, 60_000));
  }

  async createSlot(name: string, failover: boolean): Promise<void> {
    const create = "SELECT pg_create_logical_replication_slot($1, 'test_decoding', failover => $2)";
    await this.primary.query(create, [name, failover]);
  }

  async insert(commit: 'on' | 'local' = 'on'): Promise<number> {
    this.#lastId += 1;
    await this.primary.query(`SET synchronous_commit = ${commit}; INSERT INTO changes VALUES (${this.#lastId})`);
    return this.#lastId;
  }

  async copied(slot: string): Promise<void> {
    const copies = `SELECT count(*) FROM pg_replication_slots
      WHERE slot_name = '${slot}' AND synced AND NOT temporary AND invalidation_reason IS NULL`;
    for (const standby of this.standbys) await answers(standby, copies, 1, 40_000);
  }

  /** Suspends the members' WAL senders. A suspended receiver would still find the WAL in its socket. */
  async withholdWal(): Promise<() => void> {
    const { primary } = this;
    const senders = "SELECT array_agg(pid::text) FROM pg_stat_replication WHERE sync_state = 'quorum'";
    const pids = (await primary.value(senders)) as string[];
    primary.exec(['kill', '-STOP', ...pids]);
    return () => primary.exec(['kill', '-CONT', ...pids]);
  }

  /** Takes the primary away, and returns it without bringing it back. */
  async failOver(fault: 'kill' | 'pause' = 'kill'): Promise<Server> {
    const former = this.primary;
    docker([fault, former.hostname]);
    this.primary = await newPrimary(this.standbys, 10_000);
    return former;
  }
}

export async function answers(server: Server, query: string, wanted: unknown, deadline = 10_000): Promise<void> {
  const look = () => server.value(query);
  await eventually(`${server.name} to answer ${String(wanted)} to ${query}`, look, (seen) => seen === wanted, deadline);
}

export async function alterSystem(server: Server, change: string): Promise<void> {
  await server.query(`ALTER SYSTEM ${change}`);
  await server.query('SELECT pg_reload_conf()');
}

export async function stopSynchronizing(standby: Server): Promise<void> {
  await alterSystem(standby, 'SET sync_replication_slots = off');
  await answers(standby, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'slotsync worker'", 0);
}
