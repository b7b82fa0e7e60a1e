import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { wrongDatabaseLogins, wrongLogins } from '../support/pooler-logins.js';
import { fullServerSuite } from './full-server.js';
import { keptClientsSuite } from './kept-clients.js';
import { ask, throughPoolers } from './pooler-clients.js';
import { sessionStateSuite } from './session-address.js';

const context = { nodes: 3, pooler: true, exporter: true };

describe('a cluster with poolers', () => {
  let project: ClusterProject;
  const { url, shell } = throughPoolers(() => project);

  beforeAll(async () => {
    project = await ClusterProject.open(context);
    await project.mustStart();
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  sessionStateSuite(() => project);

  it('leads writes to the primary and reads to a standby, also of roles that were made since', async () => {
    expect(await ask(await url(), 'select pg_is_in_recovery()')).toBe(false);
    expect(await ask(await url('--read-only'), 'select pg_is_in_recovery()')).toBe(true);
    await project.sqlAtPrimary("create role later login password 'its own'");
    const later = (await url()).replace(/\/\/app:[^@]+@/, '//later:its%20own@');
    expect(await ask(later, 'select current_user')).toBe('later');
    await expect(ask(later.replace('own', 'former'), 'select 1')).rejects.toThrow(/authentication failed/);
  });

  it('passes on that a database does not exist, and keeps few connections however many are asked for', async () => {
    const address = await url();
    const missing = Array.from({ length: 12 }, async (_, index) =>
      expect(ask(address.replace(/\/app\b(?!:)/, `/no${index}`), 'select 1')).rejects.toThrow(/"no\d+" does not exist/),
    );
    await Promise.all(missing);
    const lookups =
      "select count(*) from pg_stat_activity where usename = 'pgraft_pooler' and application_name !~ '^pgraft-watch'";
    expect(Number(await project.sqlAtPrimary(lookups))).toBeLessThanOrEqual(8);
    expect(await ask(address, 'select current_user')).toBe('app');
  });

  it('refuses a role that has lost a database, although the pool has a connection to it', async () => {
    const primary = await project.primary();
    const { port } = new URL(await url());
    expect(await wrongDatabaseLogins({ port: Number(port) }, async (text) => project.sql(primary, text))).toEqual([]);
  });

  it('asks a physical replication login for CONNECT, which the session address does not', async () => {
    await project.sqlAtPrimary("create role copier login replication password 'own'");
    await project.sqlAtPrimary('create database closed');
    await project.sqlAtPrimary('revoke connect on database closed from public');
    const identify = async (port: number) => {
      const login = `host=${project.container('rw')} port=${port} user=copier password=own dbname=closed`;
      return shell(`psql '${login} replication=true' -Atc IDENTIFY_SYSTEM`);
    };
    expect((await identify(5432)).output).toContain('SASL authentication failed');
    expect((await identify(5433)).output).toMatch(/^\d+\|\d+\|/);
  });

  it.each([[[]], [['--read-only']]])('refuses locked roles, and its console to all: %j', async (options) => {
    const primary = await project.primary();
    const { port } = new URL(await url(...options));
    expect(await wrongLogins({ port: Number(port) }, async (text) => project.sql(primary, text))).toEqual([]);
  });

  it('refuses locked roles also when the lookup function gives them NULL or no row, as in an older backup', async () => {
    const primary = await project.primary();
    const sql = async (text: string) => project.sql(primary, text);
    const current = await sql("select pg_get_functiondef('pgraft_pooler.login'::regproc)");
    await sql(`create or replace function pgraft_pooler.login(role text) returns table (name text, secret text)
      language sql stable security definer set search_path = pg_catalog, pg_temp
      as 'select rolname::text, case when rolvaliduntil < now() then null else rolpassword end
            from pg_authid where rolname = role and rolcanlogin and rolconnlimit <> 0'`);
    try {
      expect(await wrongLogins({ port: Number(new URL(await url()).port) }, sql)).toEqual([]);
    } finally {
      await sql(current);
    }
  });

  it('has a lookup function that gives an unknown role a new secret each time, which older poolers need', async () => {
    const secrets = "select (pgraft_pooler.login(name)).secret from unnest(array['unknown', 'unknown']) name";
    expect(await project.sqlAtPrimary(`select count(distinct secret) from (${secrets}) found`)).toBe('2');
  });

  it("refuses the password of a role that has the same name in the client's encoding", async () => {
    // PgBouncer picks the pool by the bytes of the name, and those of é in UTF-8 are Ã© in Latin-1
    await project.sqlAtPrimary(`create role "é" login password 'own'; create role "Ã©" login password 'other'`);
    const login = async (password: string) => {
      const address = `"\${1/app:*@/%C3%A9:${password}@}"`;
      return (await shell(`PGCLIENTENCODING=LATIN1 psql ${address} -Atc 'select 1'`)).output;
    };
    await ask((await url()).replace(/\/\/app:[^@]+@/, '//%C3%A9:own@'), 'select 1');
    expect(await login('other')).toContain('authentication failed');
    expect(await login('own')).toBe('1\n');
  });

  fullServerSuite(() => project);
  keptClientsSuite(() => project, context);
});
