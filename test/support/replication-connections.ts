import pg from 'pg';

/** Idle replication connections, each of which takes a WAL sender. */
export class ReplicationConnections {
  readonly #open = new Set<pg.Client>();

  /** Those that the server has not ended. */
  get count(): number {
    return this.#open.size;
  }

  /** Connects until the server refuses. @returns its error */
  async fill(url: string): Promise<string> {
    const connectionString = `${url}${url.includes('?') ? '&' : '?'}replication=database`;
    for (;;) {
      const client = new pg.Client({ connectionString, connectionTimeoutMillis: 10_000 });
      client.on('error', () => this.#open.delete(client));
      try {
        await client.connect();
      } catch (error) {
        return String(error);
      }
      this.#open.add(client);
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open].map(async (client) => client.end()));
    this.#open.clear();
  }
}
