/** Declared roles and a logical slot on three machines, of which two die. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { example } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { eventuallyAsk, psql } from './application.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: commandDeadline });

const declared = { ...example, logicalReplication: true };
const changes = "select data from pg_logical_slot_get_changes('audit', null, null)";

let rig: Rig;
let operator: Operator;
let urls: Readonly<Record<'shop' | 'analyst' | 'cdc', string>>;

const outside = (command: readonly string[]) => rig.asOperator(command);

beforeAll(async () => {
  rig = await openRig(3);
  await rig.host(1).load(ensureImage());
  operator = await Operator.open(rig, { ...declared, hosts: hostsSetting(rig.hosts) });
  await operator.deploy();
  const url = async (role: string) => operator.must('url', '--role', role, '--database', 'shop');
  urls = { shop: await url('shop'), analyst: await url('analyst'), cdc: await url('cdc') };
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it('gives each role a URL that verifies the server, and its rights', async () => {
  expect(urls.analyst).toContain('sslmode=verify-full');
  expect(await psql(outside, urls.shop, "create table orders as select 'tea' as name")).toMatchObject({ status: 0 });
  expect((await psql(outside, urls.analyst, 'table orders')).output).toBe('tea\n');
  expect((await psql(outside, urls.analyst, 'delete from orders')).output).toContain('permission denied');
  expect(await operator.must('plan')).toContain('**No change**');
});

it("keeps a slot when the primary's machine dies", async () => {
  const create = "select pg_create_logical_replication_slot('audit', 'test_decoding', failover => true)";
  expect(await psql(outside, urls.cdc, create)).toMatchObject({ status: 0 });
  const consumed = async () => {
    await psql(outside, urls.cdc, changes);
    return (await operator.npm('status')).output;
  };
  await eventually('copies of the slot', consumed, (said) => said.includes('survives a failover now: yes'), 120_000);
  expect(await psql(outside, urls.shop, "insert into orders values ('unread')")).toMatchObject({ status: 0 });
  expect(await eventuallyAsk(outside, urls.shop, 'select host(inet_server_addr())')).toBe(rig.host(1).address);
  await rig.host(1).powerOff();
  let read = '';
  const readOn = async () => (read += await eventuallyAsk(outside, urls.cdc, changes));
  expect(await eventually('a change', readOn, Boolean, 60_000)).toContain("name[text]:'unread'");
});

it('names the slot as lost after the last resort, and keeps the roles', async () => {
  await rig.host(2).powerOff();
  const { output } = await operator.npm('recover', 'replica2');
  const [command = output, marked = ''] = /PGRAFT_HOSTS='(.*)' npm run recover$/m.exec(output) ?? [];
  await operator.type(`${command} -- replica2`);
  expect(await eventuallyAsk(outside, urls.analyst, 'select count(*) from orders')).toBe('2');
  expect((await psql(outside, urls.cdc, changes)).output).toContain('"audit" does not exist');

  operator.configure({ ...declared, hosts: JSON.parse(marked) });
  const status = await operator.npm('status');
  expect(status.output).toContain('the logical slot audit of database shop was lost');
  expect(status.status).toBe(1);
  await operator.type(/acknowledge that: (.*)$/m.exec(status.output)?.[1] ?? 'false');
  await operator.deploy();
  expect(await operator.must('status')).toContain('Cluster is healthy');
});
