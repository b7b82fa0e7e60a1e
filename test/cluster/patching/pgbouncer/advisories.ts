/**
 * What each repair of images/pooler/repairs must achieve, and so must a fix that replaces it. At a real pool these faults
 * need a race or a hostile server. Here PgBouncer asks for no password and has a played server, so they show every time.
 */
import { expect } from 'vitest';
import { until } from '../../../extension/pooler/relay.js';
import { query } from '../../../support/wire.js';
import { message, ready, startPgBouncer, startup, welcome } from './played.js';

const column = (text: string) => [text.length, text];

export const advisories: Record<string, (container: string) => Promise<void>> = {
  async 'CVE-2026-145682: a query that comes with the login does not run in the connection of the lookup'(container) {
    const pool = await startPgBouncer(container);
    const lookedUp = [message('D', '\0\x02', ...column('app'), ...column('secret')), ready];
    // The first login waits for a server of its own. Later ones end at once.
    const first = pool.connect().send(startup('app'));
    const lookup = await (await pool.server(0)).send(...welcome).gets('app');
    lookup.send(...lookedUp);
    const own = (await pool.server(1)).send(...welcome);
    await first.gets(ready.toString('latin1'));

    lookup.got = '';
    pool.connect().send(startup('app'), query('select early'));
    (await lookup.gets('app')).send(...lookedUp);
    await until('the query to arrive', () => (lookup.got + own.got).includes('select early'));
    expect(lookup.got).not.toContain('select early');

    // The lookup's connection is free again.
    pool.connect().send(startup('third'));
    await lookup.gets('third');
  },

  async "CVE-2026-145685: a server's nonce that would not fit the answer ends the login"(container) {
    const pool = await startPgBouncer(container);
    const isAnswered = async (index: number, length: number) => {
      pool.connect().send(startup('known'));
      const server = await (await pool.server(index)).send(message('R', 10, 'SCRAM-SHA-256\0\0')).gets(',r=');
      const nonce = server.got.slice(server.got.indexOf(',r=') + ',r='.length).padEnd(length, 'x');
      server.send(message('R', 11, `r=${nonce},s=c2FsdA==,i=1`));
      await until('an answer or the end', () => server.got.includes(',p=') || server.hasEnded);
      return server.got.includes(',p=');
    };
    // The answer fills PgBouncer's buffer before the proof is added. The compiler's guard would end the process.
    expect(await isAnswered(0, 499)).toBe(false);
    expect(await pool.command('show version')).toHaveLength(1);
    expect(await isAnswered(1, 48)).toBe(true);
  },
};
