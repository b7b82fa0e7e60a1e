import { describe, expect, it } from 'vitest';
import { closely, eventually, wide } from '../../support/eventually.js';
import { secrets } from '../../support/node-container.js';
import { queryOnce } from '../../support/query.js';
import { shareServers } from '../../support/shared-servers.js';
import { RecordedSession } from './recorded-session.js';
import { ServerGroup } from './server-group.js';

const notAccepted = '57P03';
const electionTimeout = 1_000;

describe('a primary, here the only server, whose consensus worker is suspended', () => {
  let group: ServerGroup;
  let worker: string;
  const server = () => group.primary;

  shareServers(async ({ own, atEnd }) => {
    group = own(await ServerGroup.create(['primary']));
    server().configure();
    await group.initialize();
    await server().query('SELECT pgraft_init()');
    await server().shows({ role: 'primary', writable: true }, wide);
    await server().query('CREATE TABLE kept (id serial PRIMARY KEY)');
    worker = server().workerPid('consensus');
    atEnd(() => server().attempt(['kill', '-CONT', worker]));
  });

  it('R15: the session of an application yields the processor to that worker, and that of a command does not', async () => {
    const niceness = "SELECT split_part(split_part(pg_read_file($1, 0, 1000), ') ', 2), ' ', 17)::int AS nice";
    const nicenessIn = async (database: string, pid = 'self') => {
      const login = { user: 'postgres', password: secrets.superuser_password, database };
      const endpoint = { host: '127.0.0.1', port: server().ports.postgres };
      const [row] = await queryOnce<{ nice: number }>(endpoint, login, niceness, [`/proc/${pid}/stat`], wide);
      return row?.nice ?? NaN;
    };
    const ofWorker = await nicenessIn('postgres', worker);
    expect(await nicenessIn('postgres')).toBe(ofWorker);
    expect(await nicenessIn('app')).toBeGreaterThan(ofWorker);
  });

  it('R15: refuses commits when its lease has run out, also in a session that waits for no standby', async () => {
    const session = await RecordedSession.open(server());
    await session.simple('SET synchronous_commit = off');
    server().exec(['kill', '-STOP', worker]);
    const stopped = performance.now();
    // When the last accepted commit was sent: a busy machine delays the refusal, but cannot make that later.
    let lastAccepted = stopped;
    const refused = async () => {
      const sent = performance.now();
      try {
        await session.simple('INSERT INTO kept DEFAULT VALUES');
      } catch (error) {
        return error;
      }
      lastAccepted = sent;
      return undefined;
    };
    const refusal = await eventually('a commit to be refused', refused, Boolean, wide, closely);
    expect(lastAccepted - stopped).toBeLessThan(2 * electionTimeout);
    expect(refusal).toMatchObject({
      code: notAccepted,
      message: 'this server does not accept commits',
      detail: expect.stringContaining('its lease has run out') as string,
    });
    await session.end();
  });

  it('accepts commits again when the worker goes on', async () => {
    server().exec(['kill', '-CONT', worker]);
    await server().shows({ role: 'primary', writable: true }, wide);
    await server().query('INSERT INTO kept DEFAULT VALUES');
  });
});
