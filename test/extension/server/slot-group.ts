/** Three servers with a table `changes`, and what the tests of logical slots do to them. */
import { eventually, wide } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { newPrimary, replayWaits } from './rules/terms.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving } from './serving.js';

export const lost =
  "SELECT coalesce(string_agg(slot_name || ' ' || reason, ', ' ORDER BY slot_name), '') FROM pgraft_lost_slots";
export const waitsForMajority = "wait_event = 'WaitForStandbyConfirmation'";

const worker = "FROM pg_stat_activity WHERE backend_type = 'slotsync worker'";
export const copyOf = (slot: string) => `SELECT coalesce((
  SELECT CASE WHEN temporary THEN 'temporary' ELSE 'persistent' END FROM pg_replication_slots WHERE slot_name = '${slot}'), 'none')`;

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
    for (const standby of this.standbys) await answers(standby, copies, 1, wide);
  }

  /** A database with an idle slot of the same name, whose copies stay temporary. No other slot may exist. */
  async createWithTemporaryCopies(name: string, owner = 'postgres'): Promise<void> {
    await this.primary.query(`CREATE DATABASE ${name} OWNER ${owner}`);
    this.primary.sql(`SELECT pg_create_logical_replication_slot('${name}', 'test_decoding')`, name);
    // the copies begin after this transaction, and so are ahead of the slot
    await this.insert();
    await this.settle();
    const login = ['psql', '-U', 'postgres', '-d', `dbname=${name} replication=database`];
    this.primary.exec([...login, '-c', `ALTER_REPLICATION_SLOT ${name} (FAILOVER)`]);
    for (const standby of this.standbys) await answers(standby, copyOf(name), 'temporary', wide);
  }

  /** Suspends the members' WAL senders. A suspended receiver would still find the WAL in its socket. */
  async withholdWal(): Promise<() => void> {
    const { primary } = this;
    const senders = "SELECT array_agg(pid::text) FROM pg_stat_replication WHERE sync_state = 'quorum'";
    const pids = (await primary.value(senders)) as string[];
    primary.exec(['kill', '-STOP', ...pids]);
    return () => primary.exec(['kill', '-CONT', ...pids]);
  }

  async switchOver(to: Server): Promise<void> {
    // the answer may be lost when the former primary stops
    await this.primary.value('SELECT pgraft_transfer_leadership($1)', [to.id]).catch(() => undefined);
    this.primary = await newPrimary([to], 5_000);
  }

  /** Takes the primary away, and returns it without bringing it back. */
  async failOver(fault: 'kill' | 'pause' = 'kill'): Promise<Server> {
    const former = this.primary;
    docker([fault, former.hostname]);
    this.primary = await newPrimary(this.standbys, wide);
    return former;
  }
}

export async function answers(server: Server, query: string, wanted: unknown, deadline = wide): Promise<void> {
  const look = () => server.value(query);
  await eventually(`${server.name} to answer ${String(wanted)} to ${query}`, look, (seen) => seen === wanted, deadline);
}

export async function alterSystem(server: Server, change: string): Promise<void> {
  await server.query(`ALTER SYSTEM ${change}`);
  await server.query('SELECT pg_reload_conf()');
}

/**
 * Suspends a standby's synchronizing worker between two rounds, so that it keeps its copies whatever the primary does.
 *
 * @returns a function that waits until replay needs that worker to exit, and then resumes it
 */
export async function suspendSynchronizing(standby: Server): Promise<() => Promise<void>> {
  const pid = String(await standby.value(`SELECT pid ${worker}`));
  const suspend = async () => {
    standby.exec(['kill', '-STOP', pid]);
    const isIdle = (await standby.value(`SELECT wait_event ${worker}`)) === 'ReplicationSlotsyncMain';
    if (!isIdle) standby.exec(['kill', '-CONT', pid]);
    return isIdle;
  };
  await eventually('the worker to be suspended between two rounds', suspend, Boolean, wide);
  return async () => {
    await replayWaits(standby, 'PgraftSlotDrop', wide);
    standby.exec(['kill', '-CONT', pid]);
  };
}

export async function stopSynchronizing(standby: Server): Promise<void> {
  await alterSystem(standby, 'SET sync_replication_slots = off');
  await answers(standby, 'SHOW sync_replication_slots', 'off');
  // a worker that takes the reload while it advances a copy (WaitForStandbyConfirmation) does not notice the change
  await standby.query(`SELECT pg_terminate_backend(pid) ${worker}`);
  await answers(standby, `SELECT count(*) ${worker}`, 0);
}
