/** The tests of taking over a release's cluster with TLS, declared roles, rights given by hand and a logical slot. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { example, expectRightsOfExample, outcomeOf, type Ask } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { readUrl, type Login } from '../support/primary-connection.js';
import { expectEmptyPlan, expectThisVersion } from '../support/taken-over.js';

const context = { nodes: 3, tls: true, requireTls: true, logicalReplication: true, ...example };
const names = ['primary', 'replica1', 'replica2'];
const roles = ['app', ...Object.keys(example.roles)];
const minutes = 60_000;

const ownRights = {
  postgres: `
    revoke execute on function pgraft_get_events() from public;
    grant execute on function pgraft_get_events() to analyst with grant option;
    revoke select on pg_stat_statements from public;
    grant select on pg_stat_statements to analyst;
    grant select (calls) on pg_stat_statements to shop;
    grant execute on function pg_stat_statements_reset to shop;
    revoke select on pgraft_known_slots from public;
    grant select on pgraft_known_slots to cdc`,
  app: `
    revoke execute on function pgraft_get_term() from public;
    grant execute on function pgraft_get_term() to shop`,
};
/** A database, a statement, and the roles that may run it there. */
const allowed: readonly (readonly [string, string, readonly string[]])[] = [
  ['postgres', 'select from pgraft_get_events()', ['analyst']],
  ['postgres', 'select pgraft_get_term()', roles],
  ['postgres', 'select query from pg_stat_statements', ['analyst']],
  ['postgres', 'select calls from pg_stat_statements', ['shop', 'analyst']],
  ['postgres', 'select pg_stat_statements_reset()', ['shop']],
  ['postgres', 'select from pgraft_known_slots', ['cdc']],
  ['postgres', 'select from pgraft_lost_slots', roles],
  ['app', 'select pgraft_get_term()', ['shop']],
];
const orders = 1000;
const sumOfOrders = 'select count(*), sum(hashtext(orders::text)) from orders';
const consume = "select string_agg(data, E'\\n') from pg_logical_slot_get_changes('audit', null, null)";

/** @param released its commit */
export function testTakeOver(released: string): void {
  let project: ClusterProject;
  /** Clients keep what the release gave them. */
  let clients: { readonly logins: readonly Login[]; readonly ca: string };
  let before: { readonly rows: string; readonly certificates: readonly string[] };
  let primaryPort: number;

  const printLogins = async () =>
    Promise.all(
      roles.map(async (role) => {
        const { status, stdout, output } = await project.npm('url', '--role', role, '--database', 'app');
        expect(status, output).toBe(0);
        return readUrl(stdout).login;
      }),
    );
  const loginOf = (role: string, database: string) => {
    const login = clients.logins.find(({ user }) => user === role);
    return { ...login, database, host: '127.0.0.1', port: primaryPort, ssl: { ca: clients.ca } };
  };
  const ask: Ask = async (role, database, text) => outcomeOf(loginOf(role, database), text);
  const findPrimary = async () => {
    primaryPort = project.ports.postgres + names.indexOf(await project.primary());
  };
  const onEach = async (text: string, database?: string) =>
    Promise.all(names.map(async (name) => project.sql(name, text, database)));
  const certificates = async () => onEach("select pg_read_file(current_setting('ssl_cert_file'))");
  const order = async (first: number, last: number) =>
    project.sqlAtPrimary(`insert into orders select g, md5(g::text) from generate_series(${first}, ${last}) g`, 'shop');

  const expectOwnRights = async () => {
    for (const [database, statement, may] of allowed) {
      const outcomes = await Promise.all(roles.map(async (role) => ask(role, database, `${statement}; select 'done'`)));
      const denied = expect.stringContaining('permission denied') as string;
      expect(outcomes, statement).toEqual(roles.map((role) => (may.includes(role) ? 'done' : denied)));
    }
    const mayGrant = "select has_function_privilege('pgraft_get_events()', 'execute with grant option')";
    expect(await ask('analyst', 'postgres', mayGrant)).toBe('true');
  };

  /** A standby's copy counts only once the consumer has moved on. */
  const consumeUntilCopied = async () => {
    const look = async () => {
      await ask('cdc', 'shop', consume);
      return onEach("select count(*) from pg_replication_slots where slot_name = 'audit' and not temporary");
    };
    await eventually('the slot on each server', look, (counts) => counts.every((count) => count === '1'), minutes);
  };

  beforeAll(async () => {
    project = await ClusterProject.open(context);
    await project.checkOut(released);
    await project.mustStart({}, { deadline: 10 * minutes });
    clients = { logins: await printLogins(), ca: readFileSync(project.file('ca.crt'), 'utf8') };
    await findPrimary();

    expect(await ask('shop', 'shop', 'create table orders (id int primary key, item text); select 1')).toBe('1');
    const create =
      "select slot_name from pg_create_logical_replication_slot('audit', 'test_decoding', failover => true)";
    expect(await ask('cdc', 'shop', create)).toBe('audit');
    await consumeUntilCopied();
    await order(1, orders);

    for (const [database, statements] of Object.entries(ownRights)) await project.sqlAtPrimary(statements, database);
    await expectOwnRights();
    before = { rows: await project.sqlAtPrimary(sumOfOrders, 'shop'), certificates: await certificates() };

    project.checkOutThis();
    const { stdout } = await project.mustStart({}, { deadline: 10 * minutes });
    expect(stdout).toContain('Cluster is healthy: 3 of 3 servers up');
    await findPrimary();
  }, 20 * minutes);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('is of this version after one deploy', async () => {
    await expectThisVersion(project, names, ['pg_stat_statements', 'pgraft']);
  });

  it('then has all rows on every server', async () => {
    expect(await onEach(sumOfOrders, 'shop')).toEqual(names.map(() => before.rows));
  });

  it('then has the same certificates, and still requires TLS', async () => {
    expect(await certificates()).toEqual(before.certificates);
    expect(readFileSync(project.file('ca.crt'), 'utf8')).toBe(clients.ca);
    expect(await outcomeOf({ ...loginOf('shop', 'shop'), ssl: false }, 'select 1')).toContain('no encryption');
    const encrypted = 'select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl';
    expect(await project.sqlAtPrimary(encrypted)).toBe('2');
  });

  it('then gives the consumer the changes that it had left, and new ones', async () => {
    await order(orders + 1, orders + 1);
    const changes = await ask('cdc', 'shop', consume);
    const ids = [...changes.matchAll(/^table public\.orders: INSERT: id\[integer\]:(\d+)/gm)].map(([, id]) =>
      Number(id),
    );
    expect(ids, changes.slice(0, 300)).toEqual(Array.from({ length: orders + 1 }, (_, index) => index + 1));
    expect(await project.sqlAtPrimary('select slot_name from pgraft_known_slots')).toBe('audit');
    expect(await project.sqlAtPrimary('table pgraft_lost_slots')).toBe('');
  });

  it('then admits each role with its former password, and with the declared rights', async () => {
    await expectRightsOfExample(ask, 'later');
    expect(await ask('analyst', 'shop', 'select count(*) > 0 from orders')).toBe('true');
    expect(await printLogins()).toEqual(clients.logins);
  });

  it('then has the grants and revokes on both extensions and on the tables of the slots', expectOwnRights);

  it('then has an empty plan', async () => {
    await expectEmptyPlan(project);
  });
}
