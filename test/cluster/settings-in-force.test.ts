/** After a deploy every server runs with the declared settings, or the deploy has failed and the next plan has work. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OwnApp } from '../support/own-app.js';
import { failureOf, rulesFor } from '../support/rules.js';
import { docker } from '../support/shell.js';

describe('three servers', () => {
  let app: OwnApp;
  let base: object;
  let servers: string[];
  /** Read at a start only, and on no list of ours. */
  const ofLibrary = 'pg_qualstats.max';
  const shown = async (name: string) =>
    Promise.all(servers.map(async (server) => docker('exec', server, 'psql', '-XAtc', `show ${name}`)));
  const hasWork = async () => (await app.terraform('plan', '-input=false', '-detailed-exitcode')).status === 2;

  beforeAll(async () => {
    app = await OwnApp.open();
    const library = { packages: ['postgresql-17-pg-qualstats'], preloadLibraries: ['pg_qualstats'] };
    base = { prefix: app.prefix, memory: 512, ...(await app.clusterPorts()), ...library };
    app.declare(app.prefix, { ...base, postgresSettings: { max_prepared_transactions: 10 } });
    await app.mustDeploy();
    servers = Object.keys(await app.servers()).sort();
  }, 600_000);
  afterAll(async () => (app as OwnApp | undefined)?.close());

  it('are restarted for a setting of a library, as the rules foresee', async () => {
    const props = { ...base, postgresSettings: { max_prepared_transactions: 10, [ofLibrary]: 2000 } };
    const before = await app.servers();
    expect((await rulesFor(props)).restarts).toEqual(
      servers.map((container) => ({ container, settings: [ofLibrary] })),
    );
    app.declare(app.prefix, props);
    await app.mustDeploy();
    expect(await shown(ofLibrary)).toEqual(['2000', '2000', '2000']);
    expect(await app.servers()).toEqual(before);
  }, 400_000);

  it('keep a lowered limit pending while a prepared transaction is in its way', async () => {
    await app.sql("begin; create table t as select 7 as n; prepare transaction 'order 7'");
    // so that the deploy cannot see the transaction beforehand
    await docker('stop', ...servers);
    app.declare(app.prefix, { ...base, postgresSettings: { [ofLibrary]: 2000 } });
    expect(failureOf(await app.deploy())).toMatch(/not in force: \S+ cannot lower .* \('order 7' in database app\)/);
    expect(await hasWork()).toBe(true);
    expect((await app.command(['status'])).output).toContain('setting max_prepared_transactions waits for a restart');

    await app.sql("commit prepared 'order 7'");
    await app.mustDeploy();
    expect(await shown('max_prepared_transactions')).toEqual(['0', '0', '0']);
    expect(await app.sql('select n from t')).toBe('7');
    expect(await app.sql("select value from pgraft_get_config() where key = 'failover_enabled'")).toBe('true');
    const status = await app.command(['status']);
    expect(status.status, status.output).toBe(0);
    expect(status.output).not.toContain('waits for a restart');
  }, 600_000);
});
