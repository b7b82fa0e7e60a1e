/** New sessions at a server that was just elected (login_hold.c). */
import { expect, it } from 'vitest';
import { eventually, wide } from '../../../support/eventually.js';
import { docker, secrets } from '../../../support/node-container.js';
import { openSession } from '../../../support/primary-connection.js';
import { mustRun } from '../../../support/shell.js';
import type { Server, ServerGroup } from '../server-group.js';
import { serving } from '../serving.js';
import { newPrimary } from './terms.js';

/** Unix time in milliseconds. Servers and tests share one clock here. */
interface Login {
  readonly began: number;
  readonly ended: number;
}

interface Election {
  readonly server: number;
  readonly leads: number;
}

const login = { user: 'postgres', password: secrets.superuser_password, database: 'postgres' };
const patience = { connect: 10_000, statement: 10_000 };
const betweenLogins = 100;
/** How long after its election a server holds logins, minus the rounding of log timestamps. */
const held = 499;

/** Keeps opening sessions, without waiting for earlier ones. @returns a function that stops and reports them all */
function keepComing({ ports }: Server): () => Promise<Login[]> {
  const logins: Promise<Login>[] = [];
  const come = async (): Promise<Login> => {
    const began = Date.now();
    const session = await openSession({ host: '127.0.0.1', port: ports.postgres }, login, { patience });
    session.destroy();
    return { began, ended: Date.now() };
  };
  const timer = setInterval(() => logins.push(come()), betweenLogins);
  return async () => {
    clearInterval(timer);
    return Promise.all(logins);
  };
}

/** The election according to the servers' logs. Asynchronous, because logins are being timed meanwhile. */
async function election(servers: readonly Server[], logged: readonly number[]): Promise<Election | undefined> {
  for (const [server, { id, hostname }] of servers.entries()) {
    const { output } = await mustRun('docker', ['logs', hostname]);
    const timeOf = (text: string) => {
      const line = new RegExp(`^(\\S+ \\S+) UTC .*${text}`, 'm').exec(output.slice(logged[server]));
      return line === null ? undefined : Date.parse(`${line[1] ?? ''}Z`);
    };
    const leads = timeOf(`pgraft: node ${id} leads, in term`);
    if (leads !== undefined) return { server, leads };
  }
  return undefined;
}

const signalStartup = (servers: readonly Server[], signal: 'STOP' | 'CONT') => {
  for (const server of servers) server.exec(['pkill', `-${signal}`, '-f', '^postgres: .*startup']);
};

export function logins(group: () => ServerGroup): void {
  it('who comes to the elected server waits for its promotion, for half a second at most', async () => {
    const { primary, standbys } = await serving(group(), wide);
    const logged = standbys.map((standby) => standby.log().length);
    // no server is promoted until they resume
    signalStartup(standbys, 'STOP');
    const leave = standbys.map(keepComing);
    try {
      await mustRun('docker', ['kill', primary.hostname]);
      const seen = await eventually('an election', () => election(standbys, logged), Boolean, wide);
      const { server, leads } = seen as Election;
      await eventually('the wait to be over', Date.now, (now) => now > leads + 2 * held, wide);
      const logins = (await leave[server]?.()) ?? [];
      // The server holds them from a moment after its election on. An earlier one tells nothing: it may only be slow.
      const last = logins.findLast(({ began }) => began < leads + held);
      expect(last?.ended).toBeGreaterThanOrEqual(leads + held);
      expect(await standbys[server]?.value('SELECT pg_is_in_recovery()')).toBe(true);
    } finally {
      await Promise.allSettled(leave.map(async (end) => end()));
      signalStartup(standbys, 'CONT');
      await newPrimary(standbys, wide);
      docker(['start', primary.hostname]);
      await serving(group(), wide);
    }
  });
}
