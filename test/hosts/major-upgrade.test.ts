/** An upgrade to PostgreSQL 18 on three machines, with TLS, roles and a slot. */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { addLayer, imageOf } from '../cluster/major-upgrade/layer.js';
import { example } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { storeKeys } from '../support/s3-store.js';
import { eventuallyAsk, psql } from './application.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 4 * commandDeadline });

const changes = "select data from pg_logical_slot_get_changes('audit', null, null)";

let rig: Rig;
let operator: Operator;
let declared: Readonly<Record<string, unknown>>;

const outside = (command: readonly string[]) => rig.asOperator(command);
const urlOf = async (role: string) => operator.must('url', '--role', role, '--database', 'shop');

beforeAll(async () => {
  rig = await openRig(3);
  declared = { ...example, logicalReplication: true, hosts: hostsSetting(rig.hosts), backup: await openStore(rig) };
  operator = await Operator.open(rig, { ...declared, postgresVersion: 17 }, { env: storeKeys });
  addLayer(operator.project);
  for (const postgresVersion of [17, 18]) await rig.host(1).load(imageOf(operator.project, { postgresVersion }));
  await operator.deploy();
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it('keeps the URLs, the rights, the rows and the slot, for any checkout', async () => {
  const [shop, analyst, cdc] = [await urlOf('shop'), await urlOf('analyst'), await urlOf('cdc')];
  const create = "select pg_create_logical_replication_slot('audit', 'test_decoding', failover => true)";
  expect(await psql(outside, cdc, create)).toMatchObject({ status: 0 });
  expect(await psql(outside, shop, "create table orders as select 'tea' as name")).toMatchObject({ status: 0 });
  operator.configure({ ...declared, postgresVersion: 18 });
  let isDeployed = false;
  const deploying = operator.deploy().finally(() => (isDeployed = true));
  // the consumer polls, and its errors during the pause are no fault
  const poll = async () => psql(outside, cdc, changes).then(() => isDeployed);
  const [output] = await Promise.all([deploying, eventually('the deploy', poll, Boolean, commandDeadline)]);
  console.info(
    output
      .split('\n')
      .filter((line) => /✓|warning/.test(line))
      .join('\n'),
  );
  expect(output).not.toContain('warning: a logical slot');

  expect(analyst).toContain('sslmode=verify-full');
  expect(
    await eventuallyAsk(outside, analyst, "select name, current_setting('server_version') ^@ '18' from orders"),
  ).toBe('tea|t');
  expect((await psql(outside, analyst, 'delete from orders')).output).toContain('permission denied');

  rmSync(operator.project.file(''), { recursive: true });
  await operator.deploy();
  expect(await urlOf('shop')).toBe(shop);
  expect(await operator.must('status')).toContain('Cluster is healthy');

  expect(await psql(outside, shop, "insert into orders values ('unread')")).toMatchObject({ status: 0 });
  await rig.host(1).powerOff();
  let read = '';
  const readOn = async () => (read += await eventuallyAsk(outside, cdc, changes));
  expect(await eventually('a change', readOn, Boolean, 60_000)).toContain("name[text]:'unread'");
});
