/** Pools and the exporter at a primary whose 100 connections run out. The cluster needs poolers and an exporter. */
import pg from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterProject } from '../support/cluster-project.js';
import { eventually, wide } from '../support/eventually.js';
import { docker, mustRun } from '../support/shell.js';

const password = 'of a tenant';
const servers = ['primary', 'replica1', 'replica2'];
const hundred = Array.from({ length: 100 }, (_, index) => `tenant${index}`);
/** The pooler keeps its short idle time for half a minute after the last shortage. */
const calmDeadline = 30_000 + wide;

export function fullServerSuite(shared: () => ClusterProject): void {
  describe('a server whose connections run low', () => {
    let project: ClusterProject;

    const portOf = async (container: string, inside: number) =>
      Number(/:(\d+)$/m.exec(await docker('port', container, String(inside)))?.[1]);
    const connect = async (port: number, database: string) => {
      const client = new pg.Client({
        host: '127.0.0.1',
        port,
        user: 'tenant',
        password,
        database,
        query_timeout: wide,
      });
      await client.on('error', () => undefined).connect();
      return client;
    };
    const visit = async (port: number, database: string) => {
      const client = await connect(port, database);
      await client.query('select 1').finally(async () => client.end());
    };
    /** Clients that each have a server connection until they are released. */
    const openTransactions = async (port: number, database: string, count: number) => {
      const clients = await Promise.all(Array.from({ length: count }, async () => connect(port, database)));
      onTestFinished(async () => {
        await Promise.all(clients.map(async (client) => client.end()));
      });
      await Promise.all(clients.map(async (client) => client.query('begin')));
      return { commit: async () => Promise.all(clients.map(async (client) => client.query('commit'))) };
    };
    const sessions = async (server: string, where = "usename = 'tenant'") =>
      Number(await project.sql(server, `select count(*) from pg_stat_activity where ${where}`));
    const metrics = async (path: string) =>
      (await fetch(`http://127.0.0.1:${await portOf(project.container('exporter'), 9187)}${path}`)).text();
    const isCalm = async (container: string) => {
      const file = await docker('exec', container, 'cat', '/var/lib/pgraft-pooler/pgbouncer.ini');
      return file.includes('server_idle_timeout = 600');
    };

    /** As on a further machine of `hosts`. */
    const addPooler = async (name: string) => {
      const [first, container] = [project.container('rw'), project.container(name)];
      const image = await docker('inspect', '--format', '{{.Config.Image}}', first);
      const secret = await docker('exec', first, 'cut', '-d:', '-f5', '/var/lib/pgraft-pooler/pgpass');
      const place = ['--name', container, '--network', `${project.prefix}-network`, '--publish', '127.0.0.1::5432'];
      const id = await docker('run', '--detach', ...place, '--env', 'PGRAFT_POOLER=primary', image);
      onTestFinished(async () => {
        await docker('rm', '--force', id);
      });
      const lines = [`password=${secret}`, ...servers.map((server) => `server=${project.container(server)}`)];
      const input = `${lines.join('\n')}\n`;
      const configure = async () => mustRun('docker', ['exec', '-i', id, 'pgraft-pooler', 'configure'], { input });
      await eventually('the pooler to run', async () => configure().catch(() => false), Boolean, wide);
      const state = async () => docker('exec', id, 'pgraft-pooler', 'state').catch(() => '');
      await eventually('the pooler to lead to a server', state, (text) => text.includes('held=no'), wide);
      return container;
    };

    beforeAll(async () => {
      project = shared();
      const primary = await project.primary();
      await project.sql(primary, `create role tenant login password '${password}'`);
      const input = hundred.map((name) => `create database ${name};\n`).join('');
      const psql = ['exec', '-i', project.container(primary), 'psql', '-XqU', 'postgres', '-v', 'ON_ERROR_STOP=1'];
      await mustRun('docker', psql, { input, deadline: 5 * 60_000 });
      for (const server of servers) {
        const last = async () => project.sql(server, "select count(*) from pg_database where datname = 'tenant99'");
        await eventually(`${server} to have the databases`, last, (count) => count === '1', wide);
      }
    }, 6 * 60_000);

    it('serves 100 databases through the pool, one after the other', async () => {
      const port = await portOf(project.container('rw'), 5432);
      for (const database of hundred) await visit(port, database);
      const primary = await project.primary();
      const pooled = "usename in ('tenant', 'pgraft_pooler') and application_name !~ '^pgraft-watch'";
      const left = async () => sessions(primary, pooled);
      await eventually('the idle connections to expire, those of the lookup too', left, (count) => count === 0, wide);
    });

    it('keeps idle connections again when it has had room for a while', async () => {
      await eventually('the usual idle time', async () => isCalm(project.container('rw')), Boolean, calmDeadline);
    });

    it('gets the idle connections of three poolers back, and lets busy ones have nearly all', async () => {
      const primary = await project.primary();
      const poolers = [project.container('rw'), await addPooler('second'), await addPooler('third')];
      const [first = 0, second = 0, third = 0] = await Promise.all(poolers.map(async (one) => portOf(one, 5432)));
      // neither of these two poolers has enough connections to suspect a shortage, and neither gets another client
      for (const port of [first, second]) await (await openTransactions(port, 'tenant0', 20)).commit();
      expect(await sessions(primary)).toBe(40);
      const busy = [await openTransactions(third, 'tenant1', 20), await openTransactions(third, 'tenant2', 10)];
      const open = async () => sessions(primary);
      await eventually('only the busy connections to be left', open, (count) => count === 30, wide);
      for (const database of ['tenant3', 'tenant4']) busy.push(await openTransactions(third, database, 20));
      busy.push(await openTransactions(third, 'tenant5', 10));
      expect(await open()).toBe(80);
      for (const { commit } of busy) await commit();
    });

    it('gets the idle connections of the pool for reads back, on each standby', async () => {
      const [pooler, primary] = [project.container('ro'), await project.primary()];
      for (const standby of servers.filter((server) => server !== primary)) {
        await eventually('the usual idle time', async () => isCalm(pooler), Boolean, calmDeadline);
        await (await openTransactions(await portOf(pooler, 5432), 'tenant0', 10)).commit();
        const pooled = async () => sessions(standby, "datname = 'tenant0'");
        expect(await pooled()).toBeGreaterThan(0);
        const port = await portOf(project.container(standby), 5432);
        const direct = await Promise.all(Array.from({ length: 65 }, async () => connect(port, 'tenant1')));
        try {
          await eventually(`${standby} to have no idle connection`, pooled, (count) => count === 0, wide);
        } finally {
          await Promise.all(direct.map(async (client) => client.end()));
        }
      }
    });

    it('serves the clients of a pool that it has refused, once it has room again', async () => {
      const [pooler, primary] = [project.container('rw'), await project.primary()];
      const [pool, direct] = [await portOf(pooler, 5432), await portOf(project.container(primary), 5432)];
      // more than the few connections that come free meanwhile, such as those of the lookup
      const [holder, waiters] = [
        await connect(pool, 'tenant6'),
        await Promise.all(Array.from({ length: 18 }, async () => connect(pool, 'tenant6'))),
      ];
      const fillers: pg.Client[] = [];
      onTestFinished(async () => {
        await Promise.all([holder, ...waiters, ...fillers].map(async (client) => client.end()));
      });
      await holder.query('begin');
      const fill = async () => {
        for (;;) fillers.push(await connect(direct, 'tenant0'));
      };
      await expect(fill()).rejects.toThrow(/remaining connection slots/);
      const pooled = "usename in ('tenant', 'pgraft_pooler') and application_name !~ '^pgraft-watch'";
      const idle = async () => sessions(primary, `${pooled} and datname <> 'tenant0' and state = 'idle'`);
      await eventually('the idle connections to expire', idle, (count) => count === 0, wide);
      await expect(fill()).rejects.toThrow(/remaining connection slots/);

      const since = new Date().toISOString();
      const log = async () => (await mustRun('docker', ['logs', '--since', since, pooler])).output;
      const refusal = eventually('a refusal of the pool', log, (text) => text.includes('remaining connection'), wide);
      const commit = async (client: pg.Client) => refusal.then(async () => client.query('commit'));
      await Promise.all([
        commit(holder),
        ...waiters.map(async (one) => one.query('begin').then(async () => commit(one))),
      ]);
      await Promise.all(fillers.splice(0).map(async (client) => client.end()));
      const ofPool = async () => sessions(primary, "datname = 'tenant6'");
      await eventually("the pool's connections to expire", ofPool, (count) => count === 0, wide);
      expect((await holder.query('select 1 as one')).rows).toEqual([{ one: 1 }]);
    });

    it('admits the exporter when it is full, also for many scrapes at once', async () => {
      const primary = project.container(await project.primary());
      const port = await portOf(primary, 5432);
      const fill = async () => {
        for (;;) {
          const client = await connect(port, 'tenant0');
          onTestFinished(async () => client.end());
        }
      };
      await expect(fill()).rejects.toThrow(/remaining connection slots/);
      const scrapes = await Promise.all(Array.from({ length: 12 }, async () => metrics(`/probe?target=${primary}`)));
      for (const scrape of scrapes) {
        expect(scrape).toMatch(/^pg_up 1$/m);
        expect(scrape).toMatch(/^pg_stat_activity_count\{.*usename="tenant".* [89]\d$/m);
        expect(scrape).not.toMatch(/^pg_scrape_collector_success.* 0$/m);
      }
    });

    it('is reported by the exporter when a pooler does not reach it, or is stopped', async () => {
      const [writes, reads] = [project.container('rw'), project.container('ro')];
      const reported = async (expected: string) => {
        const look = async () => {
          const text = await metrics('/metrics');
          const valueOf = (one: string) =>
            new RegExp(`^pgraft_pooler_reaches_server.*"${one}"} (\\d)$`, 'm').exec(text);
          return [writes, reads].map((one) => valueOf(one)?.[1]).join();
        };
        await eventually(`the values ${expected}`, look, (values) => values === expected, wide);
      };
      await reported('1,1');
      // it still hears who the primary is, but nothing answers at that port of PostgreSQL
      const secret = await docker('exec', writes, 'cut', '-d:', '-f5', '/var/lib/pgraft-pooler/pgpass');
      const usePort = async (port: number) => {
        const hosts = servers.map((server) => `server=${project.container(server)}\n`).join('');
        const input = `password=${secret}\npostgres_port=${port}\n${hosts}`;
        await mustRun('docker', ['exec', '-i', writes, 'pgraft-pooler', 'configure'], { input });
        await docker('restart', writes);
      };
      await usePort(5999);
      const state = async () => docker('exec', writes, 'pgraft-pooler', 'state').catch(() => '');
      await eventually('the pooler to know the primary', state, (text) => text.includes('held=no'), wide);
      await docker('stop', reads);
      await reported('0,0');
      await docker('start', reads);
      await reported('0,1');
      await usePort(5432);
      await reported('1,1');
    });
  });
}
