/** The guide's recipes, typed as printed, and clients that wait. They share one cluster, and the tests follow each other. */
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { logsOf } from '../../support/docker-objects.js';
import { eventually, wide } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { ensureCompanionImage } from '../../support/image.js';
import { OwnApp } from '../../support/own-app.js';
import { blockIn, blocksIn, withProgram } from '../../support/page-blocks.js';
import { run } from '../../support/shell.js';
import { Shop } from './shop.js';
import { waitingClients } from './waiting-clients.js';

const deadline = 10 * 60_000;
vi.setConfig({ testTimeout: deadline, hookTimeout: 2 * deadline });

const [backups, reports] = ['guide/backups.md', 'guide/report-replica.md'];
const [undo, refresh] = ['Undo a DELETE', 'Refresh a copy for staging'];
const analysis = 'Give an analyst a place for long queries';

let app: OwnApp;
let shop: Shop;

const propsIn = (page: string, heading: string) =>
  runInNewContext(`({ ${blockIn(page, heading, 'ts')} })`) as { readonly roles: object };

/** In one shell, which goes on after a failed command as the reader's does. */
async function type(...blocks: string[]) {
  const script = withProgram(blocks.join('\n'), app.directory);
  return run('bash', ['-c', script], { cwd: app.directory, env: app.env, deadline });
}

async function mustType(...blocks: string[]): Promise<string> {
  const { status, output, stdout } = await type(...blocks);
  expect(status, output).toBe(0);
  return stdout;
}

const urlIn = (printed: string) => /postgresql:\S+/.exec(printed)?.[0] ?? '';

beforeAll(async () => {
  for (const companion of ['pooler', 'exporter'] as const) ensureCompanionImage(companion);
  app = await OwnApp.open();
  const port = await app.takePorts();
  const props = {
    ...(await app.clusterPorts()),
    nodes: 1,
    roles: { shop: {}, ...propsIn(backups, refresh).roles },
    databases: { shop: { owner: 'shop' } },
    backup: { schedule: 'never' },
    pooler: { port, sessionPort: port + 2, connections: 2 },
    exporter: { port: port + 3 },
    // adding three servers keeps all cores busy, and the tests count on the primary staying the same
    postgresSettings: { max_standby_streaming_delay: '1s', 'pgraft.election_timeout': '5s' },
  };
  shop = new Shop(app, props);
  app.declare(app.prefix, props);
  await app.mustDeploy();
  await shop.ask(`
    create table customers (
      id int generated always as identity primary key, name text unique, country text,
      label text generated always as (name || ', ' || country) stored);
    create table orders (
      id int generated always as identity primary key, customer_id int references customers on delete cascade,
      price int, total int generated always as (price * amount) stored, amount int) partition by hash (id);
    create table all_orders partition of orders for values with (modulus 1, remainder 0);
    insert into customers (name, country) values ('Ada', 'NL'), (e'Bö\\t''b\\n', 'NL'), ('Cy', 'DE');
    insert into orders (customer_id, price, amount) values (1, 10, 2), (2, 5, 3), (3, 1, 1), (3, 2, 2)`);
  await shop.must('backup');
});
showLogsOfFailed(() => ({ logs: async () => logsOf(`name=${app.prefix}`) }));
afterAll(async () => {
  shop.leave();
  await app.close();
});

describe(undo, () => {
  const [findTime = '', merge = ''] = blocksIn(backups, undo, 'sh');
  const urls = blockIn(backups, 'Get a table back', 'sh');
  const customers = async () => shop.ask('select id, label from customers order by id');
  const orders = async () => shop.ask('select id, customer_id, total from orders order by id');

  it('finds the time, and the copy of that time has the last row before the DELETE', async () => {
    await shop.ask('insert into orders (customer_id, price, amount) values (1, 7, 7)');
    await shop.ask("delete from customers where country = 'NL'");
    const found = [...(await mustType(findTime)).matchAll(/^ (\d{4}-[^|]+?) +\| +1 \| +2 \|/gm)];
    expect(found).toHaveLength(1);
    const restore = blockIn(backups, 'Restore', 'sh').replace('2026-12-21 17:59:30', found[0]?.[1] ?? '');
    await mustType(restore);
    expect(await shop.ask('select count(*)::int from orders', '--database', 'shop_before')).toEqual([[5]]);
  });

  it('changes nothing if a newer row has taken a unique value', async () => {
    await shop.ask(`
      insert into customers (name, country) values ('Ada', 'US');
      update customers set country = 'AT' where id = 3;
      delete from orders where id = 4`);
    const before = [await customers(), await orders()];
    const { status, stderr } = await type(urls, merge);
    expect([status, stderr]).toEqual([3, expect.stringContaining('customers_name_key')]);
    expect([await customers(), await orders()]).toEqual(before);
  });

  it('brings back the rows and those of the cascade, and keeps all later changes', async () => {
    await shop.ask(`
      update customers set name = 'Di' where id = 4;
      insert into customers overriding system value values (1, 'Ada again', 'BE')`);
    await mustType(urls, merge);
    await shop.ask("insert into customers (name, country) values ('Ed', 'FR')");
    expect((await customers()).map(String)).toEqual([
      '1,Ada again, BE',
      "2,Bö\t'b\n, NL",
      '3,Cy, AT',
      '4,Di, US',
      '5,Ed, FR',
    ]);
    expect((await orders()).map(String)).toEqual(['1,1,20', '2,2,15', '3,3,1', '5,1,49']);
  });
});

describe(refresh, () => {
  const commands = blockIn(backups, refresh, 'sh');
  const names = 'select name from customers where id > 4 order by id';
  let url: string;

  it("gives staging a copy that it owns, and a password that does not open production's database", async () => {
    url = urlIn(await mustType(commands));
    expect(await shop.askAt(url, names)).toEqual([['Ed']]);
    await shop.askAt(url, "alter table customers add note text; update customers set name = 'tried' where id = 5");
    expect(await shop.ask(names)).toEqual([['Ed']]);
    await expect(shop.askAt(url.replace('/shop_staging', '/shop'), names)).rejects.toThrow('permission denied');
    await expect(shop.askAt(url.replace('//staging:', '//shop:'), names)).rejects.toThrow('authentication failed');
  });

  it('keeps the former copy if the restore fails', async () => {
    expect((await type(commands.replace('--to latest', '--to "2001-01-01 00:00 UTC"'))).status).toBe(1);
    expect(await shop.askAt(url, names)).toEqual([['tried']]);
  });

  it('replaces the copy under a connected client, at the same URL', async () => {
    await shop.ask("insert into customers (name, country) values ('Flo', 'IT')");
    await shop.connect(url);
    expect(urlIn(await mustType(commands))).toBe(url);
    expect(await shop.askAt(url, names)).toEqual([['Ed'], ['Flo']]);
  });
});

waitingClients(() => shop);

describe(analysis, () => {
  beforeAll(async () => {
    const added = propsIn(reports, analysis);
    app.declare(app.prefix, { ...shop.props, ...added, roles: { ...shop.props.roles, ...added.roles } });
    await app.mustDeploy();
  });

  it('a conflict cancels a query at the pool for reads, and not at the URL of the recipe', async () => {
    const url = urlIn(await mustType(blockIn(reports, analysis, 'sh')));
    await expect(shop.askAt(url, 'delete from orders')).rejects.toThrow('read-only');
    expect(await shop.askAt(url, 'show statement_timeout')).toEqual([['4h']]);

    const long = 'select pg_sleep(600) from orders';
    const atPool = shop.askAt(await shop.url('--role', 'analyst', '--read-only', '--pooler'), long).catch(String);
    const atReplica = shop.askAt(url, long).catch(String);
    // a server's own upkeep may sleep too, in another database
    const sleepers = "pg_stat_activity where wait_event = 'PgSleep' and datname = 'shop'";
    const onStandbys = async () =>
      Promise.all(
        [1, 2, 3].map(async (id) => app.sqlOn(`${app.prefix}-replica${id}`, `select count(*) from ${sleepers}`)),
      );
    await eventually('both queries', onStandbys, (counts) => counts.filter((one) => one === '1').length === 2, wide);

    await shop.ask('alter table orders add note text');
    expect(await atPool).toContain('canceling statement due to conflict with recovery');
    const replica = `${app.prefix}-replica3`;
    const held = "select count(*) from pg_locks where not granted and waitstart < now() - interval '3 s'";
    const isHeld = async () => app.sqlOn(replica, held);
    await eventually('the replay to wait past the limit of the voters', isHeld, (count) => count === '1', wide);
    await app.sqlOn(replica, `select pg_cancel_backend(pid) from ${sleepers}`);
    expect(await atReplica).toContain('due to user request');
  });
});
