import { afterEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { major } from '../../support/postgres-version.js';
import type { Server, ServerGroup } from './server-group.js';
import { healthy, serving, type Serving } from './serving.js';

const recovery = 30_000;
const programs = `/usr/lib/postgresql/${major}/bin`;
const go = '/tmp/copy';

/** A server keeps voting while PostgreSQL is down for a rewind or clone (decision 0023). */
export function voting(group: () => ServerGroup): void {
  const asRoot = (server: Server, script: string) => {
    docker(['exec', '--user', 'root', server.hostname, 'sh', '-ec', script]);
  };

  /** pg_basebackup waits there until it may copy. */
  function holdCopy(server: Server): void {
    const waits = `#!/bin/sh\nuntil [ -e ${go} ]; do sleep 0.05; done\nexec ${programs}/pg_basebackup.held "$@"\n`;
    asRoot(
      server,
      `rm -f ${go}; cd ${programs}; mv pg_basebackup pg_basebackup.held
       printf '%s' '${waits}' >pg_basebackup; chmod 755 pg_basebackup`,
    );
  }

  const letCopy = (server: Server) => {
    server.exec(['touch', go]);
  };

  /** Promoted by hand, its data has to be cloned. */
  async function copies(server: Server): Promise<void> {
    holdCopy(server);
    const logged = server.log().length;
    await server.query('SELECT pg_promote(false)');
    await server.logs('votes while PostgreSQL is away', logged, recovery);
  }

  /** Uses a separate table, because the outcome of a timed-out write is unknown. */
  async function takesWrites(server: Server): Promise<void> {
    const write = () => server.query('INSERT INTO tried DEFAULT VALUES').then(() => 'written', String);
    await eventually('a write', write, (outcome) => outcome === 'written', recovery);
  }

  async function three(): Promise<Serving & { readonly copying: Server; readonly other: Server }> {
    const now = await healthy(group(), recovery);
    const [other, copying] = now.standbys;
    if (other === undefined || copying === undefined) throw new Error('there are no two standbys');
    await now.primary.query('CREATE TABLE IF NOT EXISTS tried (at timestamptz DEFAULT now())');
    await group().write(now.primary);
    await copies(copying);
    return { ...now, copying, other };
  }

  describe('while the data of one of three servers is copied', () => {
    afterEach(async () => {
      for (const server of group().servers) {
        docker(['start', server.hostname]);
        asRoot(
          server,
          `cd ${programs}; touch ${go}; [ ! -e pg_basebackup.held ] || mv pg_basebackup.held pg_basebackup`,
        );
      }
      await group().write((await healthy(group(), 60_000)).primary);
    });

    it('the primary keeps its majority when the other standby dies, and takes writes when that is back', async () => {
      const { primary, other } = await three();
      const { promotion_term } = await primary.status();
      docker(['kill', other.hostname]);
      await new Promise((resolve) => setTimeout(resolve, 3_000));
      expect(await primary.status()).toMatchObject({ role: 'primary', writable: true, quorum_met: true });
      docker(['start', other.hostname]);
      await takesWrites(primary);
      expect((await primary.status()).promotion_term).toBe(promotion_term);
    });

    it('the other standby is promoted when the primary dies, and the copy that it gives lets it take writes', async () => {
      const { primary, other, copying } = await three();
      docker(['kill', primary.hostname]);
      await other.shows({ role: 'primary' }, 5_000);
      letCopy(copying);
      await takesWrites(other);
      docker(['start', primary.hostname]);
      expect((await serving(group(), recovery)).primary).toBe(other);
    });
  });
}
