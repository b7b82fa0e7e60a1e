/** Clients that use the pool all the time beside an application, and note whatever they find of another session. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { messageOf } from '../../../../scripts/lib/errors.js';
import { eventually, wide } from '../../../support/eventually.js';

/** Milliseconds between two rounds of one client. */
const pause = 10;
/** Enough for the clients to come across every connection that the pool still uses. */
const lastRounds = 200;

/** One row for each thing that a session has. The unnamed cursor is that of this query. */
const sessionState = `
  select format('setting %s = %s', name, setting) as thing from pg_settings where context in ('user', 'superuser')
  union all select 'advisory lock' from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()
  union all select 'cursor' from pg_cursors where name <> ''
  union all select 'LISTEN ' || pg_listening_channels()
  union all select 'PREPARE ' || name from pg_prepared_statements where from_sql
  union all select 'temporary ' || relname from pg_class where relnamespace = pg_my_temp_schema()`;

export class Neighbours {
  readonly #findings = new Set<string>();
  readonly #running: readonly Promise<void>[];
  #rounds = 0;
  #ended = false;

  private constructor(
    private readonly url: string,
    count: number,
    private readonly ownSettings: ReadonlySet<string>,
  ) {
    this.#running = Array.from({ length: count }, async () => this.#run());
  }

  /** Call it before any application runs, because the settings of this moment count as the clients' own. */
  static async start(url: string, count: number): Promise<Neighbours> {
    const client = new pg.Client({ connectionString: url });
    await client.connect();
    try {
      await client.query('create table visits (at timestamptz default now())');
      const settings = (await stateOf(client)).filter((thing) => thing.startsWith('setting '));
      return new Neighbours(url, count, new Set(settings));
    } finally {
      await client.end();
    }
  }

  /** Waits for some more rounds. @returns the errors and the foreign state since the last call */
  async takeFindings(): Promise<string[]> {
    const enough = this.#rounds + lastRounds;
    await eventually('the other clients to go on', () => this.#rounds >= enough, Boolean, wide);
    const findings = [...this.#findings];
    this.#findings.clear();
    return findings;
  }

  async end(): Promise<void> {
    this.#ended = true;
    await Promise.all(this.#running);
  }

  async #run(): Promise<void> {
    const note = (error: unknown) => this.#findings.add(`error: ${messageOf(error)}`);
    const client = new pg.Client({ connectionString: this.url })
      .on('error', note)
      .on('notification', ({ channel }) => this.#findings.add(`notification on ${channel}`));
    await client.connect().catch(note);
    while (!this.#ended) {
      await this.#round(client).catch(note);
      this.#rounds += 1;
      // varied, or each client would keep meeting the same server connection
      await sleep(2 * pause * Math.random());
    }
    await client.end();
  }

  async #round(client: pg.Client): Promise<void> {
    for (const thing of await stateOf(client)) if (!this.ownSettings.has(thing)) this.#findings.add(thing);
    // The name has no schema, so this fails under the empty search_path of pg_dump.
    await client.query({ name: 'visit', text: 'insert into visits default values' });
  }
}

async function stateOf(client: pg.Client): Promise<string[]> {
  const { rows } = await client.query<{ thing: string }>({ name: 'state', text: sessionState });
  return rows.map(({ thing }) => thing);
}
