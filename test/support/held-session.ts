/** A client that stays connected, to see what a change does to it. */
import pg from 'pg';
import { messageOf } from '../../scripts/lib/errors.js';

export interface HeldSession {
  /** @returns the first value of the result, or the error's message */
  readonly ask: (text: string) => Promise<string>;
  /** The other end has closed the connection. */
  readonly isEnded: () => boolean;
  readonly close: () => Promise<void>;
}

export async function holdSession(login: pg.ClientConfig | string): Promise<HeldSession> {
  const config = typeof login === 'string' ? { connectionString: login } : login;
  // far less than the 120 s for which a pool lets a client wait
  const client = new pg.Client({ ...config, query_timeout: 20_000 });
  let isEnded = false;
  await client.on('error', () => (isEnded = true)).connect();
  return {
    ask: async (text) =>
      client
        .query<unknown[]>({ text, rowMode: 'array' })
        .then((results) => String([results].flat().at(-1)?.rows[0]?.[0]), messageOf),
    isEnded: () => isEnded,
    close: async () => client.end(),
  };
}
