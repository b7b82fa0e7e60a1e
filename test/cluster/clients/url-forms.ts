/** Each form of `npm run url -- --driver` with the real driver. Npgsql is missing: the tests have no .NET. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { driverUrl, takesSeveralHosts, type Driver } from '../../../scripts/status/driver-urls.js';
import { runClient } from './installed.js';
import type { ClientSite } from './site.js';

const python = (library: string) => ['python', 'roles.py', library];

/** Each prints `primary` or `standby` for every URL that it gets. */
export const programs: [Driver, string[][]][] = [
  ['sqlalchemy', [python('sqlalchemy'), python('sqlalchemy-psycopg2')]],
  ['sqlalchemy-asyncpg', [python('sqlalchemy-asyncpg')]],
  ['django', [python('dj-database-url'), python('django-environ')]],
  ['prisma', [['node', 'prisma-roles.js']]],
  ['lib/pq', [['./libpq-roles']]],
];

export const addresses = [[], ['--read-only'], ['--session'], ['--pooler'], ['--pooler', '--read-only']];
export const roles = 'primary\nstandby\nprimary\nprimary\nstandby\n';

export function describePrintedUrls(site: () => ClientSite): void {
  const urls = async (...options: string[]) =>
    Promise.all(addresses.map(async (address) => site().url(...address, ...options)));

  describe('the URLs that are printed', () => {
    it.each(programs)('lead %s to the right server at every address', async (driver, commands) => {
      const printed = await urls('--driver', driver);
      for (const command of commands) expect((await runClient([...command, ...printed])).output).toBe(roles);
    });

    it('lead a container to the right server at every address', async () => {
      const printed = await urls('--driver', 'lib/pq', '--container');
      expect((await site().inContainer('libpq-roles "$@"', ...printed)).output).toBe(roles);
    });

    it.each(['node-postgres', 'prisma'])('give %s, which takes one host, the session address', async (driver) => {
      const stdout = `${await site().url('--session')}\n`;
      expect(await site().project.npm('url', '--driver', driver)).toMatchObject({ stdout, stderr: '' });
    });

    it('come with a warning when they name one standby', async () => {
      const { stderr } = await site().project.npm('url', '--driver', 'prisma', '--read-only');
      expect(stderr).toMatch(/prisma takes only one host.*--pooler/);
    });
  });
}

/** Changes the password of role `app`, so it comes last. */
export function describeUnusualUrls(site: () => ClientSite): void {
  describe('URLs with IPv6 addresses, a password of special characters, or one server', () => {
    const password = ` p@:/?#[]%41+&=,;'"\\ü `;
    const forwarders: Server[] = [];
    const ports = { primary: 0, standby: 0, session: 0 };

    /** Docker need not have IPv6. @returns a port of ::1 that leads to `port` of 127.0.0.1 */
    async function forward(port: number): Promise<number> {
      const server = createServer((client) => {
        const upstream = connect(port, '127.0.0.1').on('error', () => client.destroy());
        client.on('error', () => upstream.destroy());
        client.pipe(upstream).pipe(client);
      });
      forwarders.push(server);
      await once(server.listen(0, '::1'), 'listening');
      return (server.address() as AddressInfo).port;
    }

    beforeAll(async () => {
      const { project } = site();
      const portOf = async (...options: string[]) => Number(new URL(await site().url(...options)).port);
      const primary = Number(await project.sqlAtPrimary('select node_id from pgraft_get_cluster_status()'));
      ports.primary = await forward(project.ports.postgres + primary - 1);
      ports.standby = await forward(await portOf('--driver', 'prisma', '--read-only'));
      ports.session = await forward(await portOf('--session'));
      await project.sqlAtPrimary(`alter role app password $$${password}$$`);
    });
    afterAll(() => {
      for (const server of forwarders) server.close();
    });

    it.each(programs)('work for %s', async (driver, commands) => {
      const url = (address: 'servers' | 'session', ...among: number[]) => {
        const endpoints = among.map((port) => ({ host: '::1', port }));
        return driverUrl(driver, { address, endpoints, session: 'read-write', password });
      };
      const all = [url('session', ports.session), url('servers', ports.primary)];
      if (takesSeveralHosts(driver)) all.push(url('servers', ports.standby, ports.primary));
      for (const command of commands)
        expect((await runClient([...command, ...all])).output).toBe('primary\n'.repeat(all.length));
    });
  });
}
