import { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { enginesFor, localEngine, openEngines } from '../../../../scripts/access/engines.js';
import { whyNoLogin } from '../../../../scripts/access/sidecar-probes.js';
import { openSql } from '../../../../scripts/access/sql.js';
import { localTransport } from '../../../../scripts/access/transport.js';
import { dayMs } from '../../../../cluster/certificates.js';
import { issued } from '../../../support/certificates.js';
import { prefix, threeMachines } from '../fake-machines.js';
import { playPostgres, type PlayedPostgres } from '../played-postgres.js';

const rejected = ['28000', 'pg_hba.conf rejects connection'] as const;

async function query({ endpoint }: PlayedPostgres, prefersTls: boolean, containerOf = vi.fn()) {
  const sql = openSql('password', { engines: openEngines(localEngine()), prefersTls, containerOf });
  onTestFinished(() => {
    sql.close();
  });
  await sql.query(endpoint, 'select', { deadline: 10_000 });
}

describe('our own sessions', () => {
  it('change to TLS where plain text is refused, not to docker exec, and take an expired certificate', async () => {
    const server = await playPostgres(await issued({ now: Date.now() - 800 * dayMs }), rejected);
    const containerOf = vi.fn();
    await query(server, false, containerOf);
    expect(server.logins).toEqual(['plain', 'tls']);
    expect(containerOf).not.toHaveBeenCalled();
  });

  it('begin with TLS where it is expected, and do without if it has been turned off', async () => {
    const servers = [await playPostgres(await issued(), rejected), await playPostgres(undefined)];
    for (const server of servers) await query(server, true);
    expect(servers.map(({ logins }) => logins)).toEqual([['tls'], ['plain']]);
  });

  it("report the server's refusal if it has no TLS either", async () => {
    await expect(query(await playPostgres(undefined, rejected), false)).rejects.toThrow(rejected[1]);
  });

  it('give a distant machine more time than a server of this one', async () => {
    const { endpoint } = await playPostgres(await issued(), rejected);
    const connect = () => {
      const socket = new Socket();
      // the login replaces the socket's own method
      const open = socket.connect.bind(socket);
      setTimeout(() => open(endpoint.port, endpoint.host), 300);
      return socket;
    };
    const engines = enginesFor(prefix, threeMachines, () => ({ ...localTransport(), connect }));
    const sql = openSql('password', { engines });
    onTestFinished(() => {
      sql.close();
    });
    await expect(sql.query(endpoint, 'select', { deadline: 100 })).resolves.toEqual([]);
  });

  it('log in at a pooler that requires TLS', async () => {
    const { endpoint, logins } = await playPostgres(await issued(), ['08P01', 'SSL required']);
    expect(await whyNoLogin(localEngine(), endpoint, 'password', 10_000)).toBeUndefined();
    expect(logins).toEqual(['plain', 'tls']);
  });
});
