/** Clients of node-postgres that write again and again, as applications do, and what they notice. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

export class Writers {
  /** The errors of all clients, oldest first. */
  readonly errors: string[] = [];
  /** Acknowledged rows. */
  written = 0;
  /** Milliseconds of the longest one. */
  longest = 0;
  /** Milliseconds of the longest time without an acknowledged write. */
  silence = 0;
  #last = performance.now();
  #ended = false;
  readonly #all: readonly Promise<void>[];

  /** @param pause average milliseconds between two writes of one client */
  constructor(
    private readonly url: string,
    clients: number,
    private readonly pause = 0,
    private readonly statement = 'insert into written (client) values ($1)',
  ) {
    this.#all = Array.from({ length: clients }, async (_, id) => this.#write(id));
  }

  /** Resets the longest waits. */
  forget(): void {
    this.longest = 0;
    this.silence = 0;
  }

  async end(): Promise<void> {
    this.#ended = true;
    await Promise.all(this.#all);
  }

  async #write(id: number): Promise<void> {
    while (!this.#ended) {
      const client = new pg.Client({ connectionString: this.url });
      client.on('error', () => undefined);
      await this.#use(client, id).catch((error: unknown) => this.errors.push(String(error)));
      await client.end().catch(() => undefined);
    }
  }

  async #use(client: pg.Client, id: number): Promise<void> {
    await client.connect().catch((cause: unknown) => {
      throw new Error(`at login: ${String(cause)}`);
    });
    while (!this.#ended) {
      await this.#insert(client, id);
      // varied, or the clients would write in lockstep after they have waited together
      if (this.pause > 0) await sleep(this.pause * (0.5 + Math.random()));
    }
  }

  /** With a prepared statement, and every other one in a transaction of several. */
  async #insert(client: pg.Client, id: number): Promise<void> {
    const begun = performance.now();
    if (id % 2 === 0) await client.query('begin');
    await client.query({ name: 'insert', text: this.statement, values: [id] });
    if (id % 2 === 0) await client.query('commit');
    const now = performance.now();
    this.written += 1;
    this.longest = Math.max(this.longest, now - begun);
    this.silence = Math.max(this.silence, now - this.#last);
    this.#last = now;
  }
}
