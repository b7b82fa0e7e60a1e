/** The clients of the drill: one at each address, which writes or reads without a break. */
import { setMaxListeners } from 'node:events';
import { within, type Clock } from '../../lib/clock.js';
import { messageOf } from '../../lib/errors.js';
import { addressText, takesWrites, type AddressName, type Wait } from './result.js';
import { rowsTable } from './scratch.js';

export interface Connection {
  query(text: string): Promise<unknown>;
  /** A statement that is under way fails. */
  close(): void;
}

export interface ClientAddress extends AddressName {
  /** Tries until it succeeds. @throws only when `end` is aborted */
  connect(options: { end: AbortSignal; onProblem: (problem: string) => void }): Promise<Connection>;
}

/** Milliseconds. */
const timing = { pause: 50, late: 1_000, abandoned: 30_000 };
/** While commits wait, the clients must not fill the server with connections. */
const mostPending = 3;

class Client {
  /** The longest wait since the last restart of the measurement. */
  #longest = 0;
  #waitingSince: number | undefined;
  /** When the newest statement that got an answer was sent. */
  answeredAsOf = -Infinity;
  lastProblem = 'it got no answer';
  readonly #pending = new Set<Promise<unknown>>();
  readonly #open = new Set<Connection>();

  constructor(
    readonly address: ClientAddress,
    private readonly clock: Clock,
    /** Sends one statement, and notes its answer. */
    private readonly work: (connection: Connection) => Promise<void>,
  ) {}

  get longest(): number {
    const now = this.clock.now();
    return Math.max(this.#longest, now - (this.#waitingSince ?? now));
  }

  measureAgain(): void {
    this.#longest = 0;
    this.#waitingSince &&= this.clock.now();
  }

  /**
   * When an answer is late, the client goes on with a new connection, but keeps listening on the old one. So it notices
   * the next primary soon, and still counts a commit that a deposed primary acknowledges afterwards.
   */
  async run(end: AbortSignal): Promise<void> {
    const onProblem = (problem: string) => (this.lastProblem = problem);
    let connection: Connection | undefined;
    try {
      while (!end.aborted) {
        this.#waitingSince ??= this.clock.now();
        connection ??= await this.address.connect({ end, onProblem });
        if (!(await this.#isAnsweredInTime(connection))) connection = undefined;
        await this.clock.sleep(timing.pause);
        if (this.#pending.size >= mostPending) await Promise.race(this.#pending);
      }
    } catch (error) {
      if (!end.aborted) throw error;
    }
  }

  closeAll(): void {
    for (const connection of this.#open) connection.close();
  }

  /** Closes the connection otherwise, once its statement has ended. */
  async #isAnsweredInTime(connection: Connection): Promise<boolean> {
    this.#open.add(connection);
    const answer = this.#send(connection);
    if (await within(timing.late, 'the statement', answer).catch(() => false)) return true;
    const ended: Promise<unknown> = within(timing.abandoned, 'the statement', answer)
      .catch((error: unknown) => (this.lastProblem = messageOf(error)))
      .then(() => {
        connection.close();
        this.#open.delete(connection);
        this.#pending.delete(ended);
      });
    this.#pending.add(ended);
    return false;
  }

  async #send(connection: Connection): Promise<boolean> {
    const sent = this.clock.now();
    try {
      await this.work(connection);
    } catch (error) {
      this.lastProblem = messageOf(error);
      return false;
    }
    this.#longest = this.longest;
    this.#waitingSince = undefined;
    this.answeredAsOf = Math.max(this.answeredAsOf, sent);
    return true;
  }
}

export class Traffic {
  readonly #acknowledged: number[] = [];
  readonly #clients: readonly Client[];
  readonly #running: Promise<unknown>;
  readonly #end = new AbortController();
  #lastId = 0;

  /** The clients begin at once. @param interrupted stops them */
  constructor(addresses: readonly ClientAddress[], clock: Clock, interrupted?: AbortSignal) {
    setMaxListeners(addresses.length, this.#end.signal);
    interrupted?.addEventListener('abort', () => void this.stop());
    const write = async (connection: Connection) => {
      // A row that got no answer may be there or not, so its id is never used again.
      const id = ++this.#lastId;
      await connection.query(`insert into ${rowsTable} values (${id})`);
      this.#acknowledged.push(id);
    };
    const read = async (connection: Connection) => {
      await connection.query(`select max(id) from ${rowsTable}`);
    };
    this.#clients = addresses.map((address) => new Client(address, clock, takesWrites(address) ? write : read));
    this.#running = Promise.all(this.#clients.map(async (client) => client.run(this.#end.signal)));
  }

  /** The ids of the rows whose commit has been acknowledged so far. */
  acknowledged(): number[] {
    return [...this.#acknowledged];
  }

  measureAgain(): void {
    for (const client of this.#clients) client.measureAgain();
  }

  /** Since measureAgain(). A wait that has not ended counts as far as it has got. */
  waits(): Wait[] {
    return this.#clients.map(({ address: { kind, machine }, longest }) => ({
      kind,
      ...(machine !== undefined && { machine }),
      milliseconds: Math.round(longest),
    }));
  }

  /** A sentence for each client that has no answer to a statement sent at `moment` or later. */
  unservedSince(moment: number): string[] {
    return this.#clients
      .filter(({ answeredAsOf }) => answeredAsOf < moment)
      .map(({ address, lastProblem }) => `the client at ${addressText(address)} is not served (${lastProblem})`);
  }

  async stop(): Promise<void> {
    this.#end.abort();
    for (const client of this.#clients) client.closeAll();
    await this.#running;
    // a login may have ended in between
    for (const client of this.#clients) client.closeAll();
  }
}
