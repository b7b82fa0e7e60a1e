/** A failover slot, a client that writes rows for it, and its consumer, which follows the primary and keeps its own position. */
import { messageOf, UserError } from '../../../scripts/lib/errors.js';
import { eventually } from '../../support/eventually.js';
import { connectPrimary, type Session } from '../../support/primary-connection.js';
import { SessionLoop } from '../../support/session-loop.js';
import { application, superuser, type FaultCluster } from '../fault-cluster.js';
import { unhurried } from '../verify.js';
import { streamChanges } from './change-stream.js';
import { Deliveries } from './deliveries.js';
import { onPrimary } from './on-primary.js';

/** Of the table, its publication and the slot. */
const name = 'streamed';
const inApplication = { ...superuser, database: application.database };
const replication = { ...inApplication, replication: 'database' };
/** Milliseconds between two rows. */
const pace = 40;
const writePatience = { connect: 2_000, statement: 5_000 };
/** The stream is one statement without an end. */
const streamPatience = { connect: 5_000, statement: 0 };
/** A commit is streamed when it is confirmed, and visible a moment later. */
const visibleDeadline = 20_000;

const makeTable = `
  CREATE TABLE IF NOT EXISTS ${name} (id int);
  DROP PUBLICATION IF EXISTS ${name};
  CREATE PUBLICATION ${name} FOR TABLE ${name}`;

const ofSlot = `WHERE slot_name = '${name}'`;
const makeSlot = [
  `SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots ${ofSlot}`,
  `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots ${ofSlot}`,
  `SELECT pg_create_logical_replication_slot('${name}', 'pgoutput', failover => true)`,
];

/** Of the time since the last one. */
export interface Settlement {
  /** How many the consumer got, without repetitions. */
  readonly rows: number;
  /** Ids that it got, and that the cluster lacks. */
  readonly takenBack: readonly number[];
  /** Acknowledged ids that it has passed without getting them; none if the slot was named as lost. */
  readonly missed: readonly number[];
  readonly wasLost: boolean;
}

export class Consumer {
  readonly #deliveries = new Deliveries();
  readonly #loops: readonly SessionLoop[];
  #position = 0n;
  #lastError = 'none';
  #hasEnded = false;

  private constructor(private readonly cluster: FaultCluster) {
    const { endpoints } = cluster;
    const writer = new SessionLoop({
      open: async (first) => connectPrimary(endpoints, application, { patience: writePatience, first }),
      work: async (session) => this.#write(session),
      pause: pace,
      retry: unhurried,
    });
    const reader = new SessionLoop({
      open: async (first) => connectPrimary(endpoints, replication, { patience: streamPatience, first }),
      work: async (session) => this.#read(session),
      retry: unhurried,
    });
    this.#loops = [writer, reader];
  }

  static async open(cluster: FaultCluster): Promise<Consumer> {
    await onPrimary(cluster, [makeTable]);
    await onPrimary(cluster, makeSlot, inApplication);
    return new Consumer(cluster);
  }

  /**
   * Wait until the consumer has a row that is yet to be sent, or its slot is named as lost. A lost slot is made again.
   *
   * @throws UserError when neither happens by the deadline
   */
  async settle(deadline: number): Promise<Settlement> {
    const deliveries = this.#deliveries;
    const { sent } = deliveries;
    const look = async () => {
      // in this order: a gap that is seen here was named before
      const hasPassed = deliveries.newest > sent;
      const named = await onPrimary(this.cluster, [`SELECT reason FROM pgraft_lost_slots ${ofSlot}`], superuser);
      return { hasPassed, wasLost: named.length > 0, newest: deliveries.newest, lastError: this.#lastError };
    };
    const what = `the slot's consumer to pass row ${sent}, or its slot to be named as lost`;
    const { wasLost } = await eventually(what, look, (seen) => seen.hasPassed || seen.wasLost, deadline);
    if (wasLost) await this.#replaceSlot();
    const { got, missed } = deliveries.settle(sent);
    return { rows: got.length, takenBack: await this.#lacking(got), missed, wasLost };
  }

  async end(): Promise<void> {
    this.#hasEnded = true;
    await Promise.all(this.#loops.map(async (loop) => loop.end()));
  }

  /** The loss is acknowledged first, so that a loss of the new slot is named again. */
  async #replaceSlot(): Promise<void> {
    await onPrimary(this.cluster, [`DELETE FROM pgraft_lost_slots ${ofSlot}`], superuser);
    await onPrimary(this.cluster, makeSlot, inApplication);
    this.#deliveries.beginAgain();
  }

  async #lacking(ids: readonly number[]): Promise<number[]> {
    const query = `SELECT unnest('{${ids.join(',')}}'::int[]) AS id EXCEPT SELECT id FROM ${name} ORDER BY 1`;
    const look = async () => (await onPrimary<{ id: number }>(this.cluster, [query])).map(({ id }) => id);
    try {
      return await eventually('every row that was streamed', look, (rows) => rows.length === 0, visibleDeadline);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      return look();
    }
  }

  async #write({ client }: Session): Promise<void> {
    const id = this.#deliveries.send();
    await client.query(`INSERT INTO ${name} VALUES ($1)`, [id]);
    this.#deliveries.acknowledge(id);
  }

  async #read(session: Session): Promise<void> {
    // a session that was opened during the end would stream for good
    if (this.#hasEnded) return;
    try {
      await streamChanges(session, {
        name,
        from: this.#position,
        inserted: (id) => {
          this.#deliveries.deliver(id);
        },
        reached: (position) => (this.#position = position),
      });
    } catch (error) {
      this.#lastError = messageOf(error);
      throw error;
    }
  }
}
