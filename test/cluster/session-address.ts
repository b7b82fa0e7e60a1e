/** Suites for the session address of a three-server cluster with poolers. Each leaves the cluster healthy. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { docker, run } from '../support/shell.js';
import { ask } from './pooler-clients.js';

const deadline = 60_000;

async function sessionUrl(project: ClusterProject, ...options: string[]): Promise<string> {
  const { status, stdout, output } = await project.npm('url', '--session', ...options);
  expect(status, output).toBe(0);
  return stdout.trim();
}

async function open(connectionString: string, options = '') {
  const client = new pg.Client({ connectionString, options }).on('error', () => undefined);
  const session = {
    client,
    hasEnded: false,
    value: async (text: string) => Object.values((await client.query<Record<string, unknown>>(text)).rows[0] ?? {})[0],
  };
  client.once('end', () => (session.hasEnded = true));
  onTestFinished(async () => client.end());
  await client.connect();
  return session;
}

export function sessionStateSuite(project: () => ClusterProject): void {
  describe('at the session address', () => {
    it('keeps the state of each session, and to itself', async () => {
      const url = await sessionUrl(project());
      const [one, other] = await Promise.all([open(url, '-c statement_timeout=54321'), open(url)]);
      await one.client.query(`set app.tenant = 'a'; listen news; select pg_advisory_lock(1);
        declare numbers cursor with hold for select generate_series(7, 9)`);
      expect(await other.value("select current_setting('app.tenant', true)")).toBeNull();
      expect(await other.value('select pg_try_advisory_lock(1)')).toBe(false);
      const notified = once(one.client, 'notification');
      await other.client.query("notify news, 'hello'");
      expect(await notified).toMatchObject([{ payload: 'hello' }]);
      expect(await one.value('show app.tenant')).toBe('a');
      expect(await one.value('show statement_timeout')).toBe('54321ms');
      expect(await one.value('fetch numbers')).toBe(7);
      await one.client.end();
      await other.client.query("set lock_timeout = '20s'; select pg_advisory_lock(1)");
      await expect(ask(url.replace('app:', 'app:wrong'), 'select 1')).rejects.toThrow(
        'password authentication failed for user "app"',
      );
    });

    it('serves containers, with Ctrl-C and replication connections', async () => {
      await project().sqlAtPrimary("create role streams login replication password 'streams'");
      const url = `${await sessionUrl(project(), '--container')}?sslmode=prefer`;
      expect(url).toContain(`@${project().container('rw')}:5433/`);
      const query = `do \\$\\$ begin raise notice 'running'; perform pg_sleep(30); end \\$\\$`;
      const script = `exec 3< <(exec psql "$1" -c "${query}" 2>&1); read -r <&3; kill -INT $!; cat <&3
        psql "\${1/app:*@/streams:streams@}&replication=true" -c IDENTIFY_SYSTEM`;
      const { output } = await run('docker', ['exec', project().container('primary'), 'bash', '-c', script, '-', url]);
      expect(output).toContain('canceling statement due to user request');
      expect(output).toContain('xlogpos');
    });
  });
}

export function sessionChangesSuite(project: () => ClusterProject): void {
  const healthy = async () =>
    eventually(
      'a healthy cluster',
      async () => (await project().npm('status')).status,
      (status) => status === 0,
      deadline,
    );

  describe('at the session address', () => {
    it('refuses a port that is taken before it removes the pooler', async () => {
      const session = await open(await sessionUrl(project()));
      const holder = createServer().listen(0, '127.0.0.1');
      onTestFinished(() => void holder.close());
      await once(holder, 'listening');
      const { port } = holder.address() as AddressInfo;
      const env = { CI: 'true', PGRAFT_POOLER: JSON.stringify({ sessionPort: port }) };
      // without the checks of npm start, as in a user's own stack
      const refused = await project().run('node_modules/.bin/cdktf', ['deploy', '--auto-approve'], { env });
      expect(refused.status).not.toBe(0);
      expect(refused.output).toContain(`the poolers were not changed: port ${port} (the session address of`);
      expect(refused.output).toContain('"sessionPort"');
      expect(await session.value('select 1')).toBe(1);
      // configures the poolers again, which is no change of the primary
      expect((await project().mustStart()).stdout).toMatch(/Connect with: .*--session/);
      expect(await session.value('select 2')).toBe(2);
    });

    it.each([
      ['a switchover', undefined],
      ['kill', 'start'],
      ['pause', 'unpause'],
    ])('ends idle sessions at %s, and gives new ones the next primary', async (fault, repair) => {
      const url = await sessionUrl(project());
      const former = await project().primary();
      const idle = await open(url);
      if (repair === undefined) expect(await project().npm('switchover')).toMatchObject({ status: 0 });
      else await docker(fault, project().container(former));
      try {
        const next = await open(url);
        expect(await next.value("select current_setting('pgraft.name')")).not.toBe(former);
        await next.client.query('create temporary table writable ()');
        await eventually('the idle session to end', () => idle.hasEnded, Boolean, 1_000);
      } finally {
        if (repair !== undefined) await docker(repair, project().container(former));
      }
      await healthy();
    });
  });
}
