/** The database objects of one run. The run has schemas of its own, so the login needs CREATE on its database. */
import { randomInt } from 'node:crypto';
import pg from 'pg';

/** Each session writes rows, draws from a sequence and takes locks under its own number, so no session waits for another. */
const definitions = (schema: string, sessions: number) => `
  create schema ${schema};
  create table ${schema}.written (session int, n int, padding text);
  create index on ${schema}.written (session);
  create table ${schema}.deferred (session int, unique (session) deferrable initially deferred);
  create view ${schema}.no_table as select 1 as session, 1 as n, '' as padding;
  create sequence ${schema}.shared;
  ${Array.from({ length: sessions }, (_, session) => `create sequence ${schema}.own_${session};`).join('')}
  create function ${schema}.noisy(size int) returns int language plpgsql
    as $$ begin raise notice '%', repeat('n', size); return size; end $$;
  create function ${schema}.run(command text) returns void language plpgsql as $$ begin execute command; end $$;
  create function ${schema}.run_and_undo(command text) returns void language plpgsql
    as $$ begin execute command; raise division_by_zero; exception when division_by_zero then null; end $$;
  create function ${schema}.run_with_own_settings(command text) returns void language plpgsql
    set work_mem = '9MB' set timezone = 'Africa/Cairo' as $$ begin execute command; end $$;
  ${['a', 'b'].map((end) => `create schema ${schema}_${end}; create view ${schema}_${end}.place as select '${end}' as place;`).join('')}
  grant usage on schema ${schema}, ${schema}_a, ${schema}_b to public;
  grant all on all tables in schema ${schema}, ${schema}_a, ${schema}_b to public;
  grant all on all sequences in schema ${schema} to public`;

export class Fixture {
  /** The first key of the run's advisory locks. It always has nine digits, so that a seed's messages keep their sizes. */
  readonly key = randomInt(100_000_000, 1_000_000_000);
  readonly schema = `differential_${this.key}`;
  /** Some roles of which the login is a member, for SET ROLE. */
  roles: readonly string[] = [];
  #last: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly client: pg.Client,
    private readonly sessions: number,
  ) {}

  /** @param deadline in milliseconds, for each statement */
  static async create(direct: pg.ClientConfig, sessions: number, deadline: number): Promise<Fixture> {
    const client = new pg.Client({ ...direct, statement_timeout: deadline });
    // the next statement reports a lost connection
    client.on('error', () => undefined);
    await client.connect();
    const fixture = new Fixture(client, sessions);
    try {
      await client.query(definitions(fixture.schema, sessions));
      const roles =
        "select quote_ident(rolname) as name from pg_roles where pg_has_role(oid, 'MEMBER') order by oid desc";
      fixture.roles = (await client.query<{ name: string }>(`${roles} limit 3`)).rows.map(({ name }) => name);
      return fixture;
    } catch (error) {
      await client.end();
      throw error;
    }
  }

  /** Several sessions may call this at once, and the driver takes one query at a time. */
  async run(sql: string): Promise<void> {
    const result = this.#last.then(async () => this.client.query(sql));
    this.#last = result.catch(() => undefined);
    await result;
  }

  /** Undoes what the sessions have written. */
  async reset(): Promise<void> {
    const { schema, sessions } = this;
    await this.run(`truncate ${schema}.written, ${schema}.deferred;
      select setval('${schema}.own_' || session, 1, false) from generate_series(0, ${sessions - 1}) session`);
  }

  /** @throws Error if a transaction or an advisory lock has outlived its client */
  async remove(): Promise<void> {
    const { schema, key, sessions } = this;
    try {
      await this.run(`drop schema ${schema}, ${schema}_a, ${schema}_b cascade`);
      await this.run(`select pg_advisory_xact_lock(${key}, session) from generate_series(0, ${sessions - 1}) session`);
    } finally {
      await this.client.end();
    }
  }
}
