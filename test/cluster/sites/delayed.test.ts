/** A delayed copy undoes a mistake, and the old site comes back only as Dangerous. With TLS, poolers and a report replica. The tests follow each other. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { ask } from '../disaster/site.js';
import { TwoSites, type SiteName } from './two-sites.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;
let west: object;

const postgresSettings = { max_connections: 120, max_prepared_transactions: 5 };

const authorityOf = (site: SiteName) =>
  readFileSync(join(sites.app.directory, '.pgraft', sites.prefix(site), 'ca.crt'), 'utf8');

beforeAll(async () => {
  sites = await TwoSites.undeployed({ nodes: 1, tls: true, roles: { billing: { clientCertificate: true } } });
  const port = await sites.app.takePorts();
  west = {
    ...sites.standby('west', { delay: '1h' }),
    nodes: 3,
    reportReplicas: [3],
    pooler: { port, sessionPort: port + 2 },
  };
  await sites.mustDeploy('east', { postgresSettings: { max_connections: 120 } });
  // the copy begins with the oldest backup, and the first one may lack the role
  await sites.must('east', 'backup', '--new-archive');
  // only the WAL that waits has this
  await sites.mustDeploy('east', { postgresSettings });
  await sites.mustDeploy('west', west);
});
afterAll(async () => {
  await sites.close();
});

it('has the CA of its source, and a client that verifies it reads', async () => {
  const url = await sites.url('west', '--driver', 'node-postgres', '--read-only');
  expect(authorityOf('west')).toBe(authorityOf('east'));
  expect(await ask(url, 'select pg_is_in_recovery()')).toBe('true');
});

it('admits a role by the client certificate that its source has issued', async () => {
  const login = ['--role', 'billing', '--database', 'app'];
  const url = await sites.url('west', '--driver', 'node-postgres', '--read-only', ...login);
  expect(await ask(url, 'select current_user')).toBe('billing');
});

it('names the limit that it does not declare, in its status and in its metrics', async () => {
  expect(await sites.must('west', 'status')).toMatch(
    /Ready to take over: no \(limits\)[^]*its source has max_connections = 120/,
  );
  expect(await sites.lacks('west')).toEqual({ libraries: 0, limits: 1, logins: 0, backups: 0 });
});

it('is promoted to just before a database and a table were dropped, and has both', async () => {
  await sites.sql(
    'east',
    'create table orders as select generate_series(1, 1000) as id; alter table orders owner to app',
  );
  await sites.sql('east', 'create database ledger');
  await sites.sql('east', 'insert into orders values (1001)');
  await sites.sql('east', "begin; create table prepared (); prepare transaction 'open'");
  const moment = await sites.sql('east', 'select clock_timestamp()');
  await sites.sql('east', 'drop database ledger');
  await sites.sql('east', 'drop table orders');
  await sites.archive('east');
  const lag = async () =>
    (JSON.parse((await sites.command('west', 'status', '--json')).stdout) as { standby: { lag: number } }).standby.lag;
  await eventually('the lag of the waiting WAL', lag, (seconds) => seconds > 0, 60_000);
  expect(await sites.ask(sites.server('west', 'primary'), "select to_regclass('orders')")).toBe('');

  const tooEarly = await sites.command('west', 'promote', '--force', '--to', '1 hour ago');
  expect([tooEarly.status, tooEarly.output]).toEqual([
    1,
    expect.stringContaining('has already replayed past that time'),
  ]);
  // the copy does not declare the limit that the prepared transaction needs
  const { output } = await sites.command('west', 'promote', '--force', '--to', moment);
  expect(output).toContain('warning: its source has max_connections = 120');
  expect(output).toMatch(/The last commit[^]*may still accept writes[^]*is promoted, but .*has prepared transactions/);
  await sites.sql('west', "commit prepared 'open'");
  await sites.must('west', 'start');
  expect(
    await ask(await sites.url('west', '--driver', 'node-postgres', '--pooler'), 'select count(*) from orders'),
  ).toBe('1001');
  expect(
    await sites.sql(
      'west',
      "select datconnlimit, pg_database_size(oid) > 1e6 from pg_database where datname = 'ledger'",
    ),
  ).toBe('-1|t');
  expect(await sites.must('west', 'status')).toContain(`Report replica: ${sites.server('west', 'replica2')}`);
  await sites.must('west', 'verify');
});

it('replaces the data of the old site only when that is allowed as Dangerous', async () => {
  await sites.mustDeploy('east', { ...sites.standby('east'), postgresSettings });
  await sites.sql('east', 'create table only_here ()');
  const refused = await sites.command('east', 'follow');
  expect([refused.status, refused.stderr]).toEqual([3, expect.stringContaining('may hold commits')]);
  await sites.sql('east', 'select from only_here');
  await sites.must('east', 'follow', '--allow-dangerous');
  await sites.awaitAnswer(
    'east',
    "select pg_is_in_recovery(), count(*), to_regclass('only_here') from orders",
    't|1001|',
  );
});
