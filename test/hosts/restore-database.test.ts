/** `restore --database` from S3, with the temporary server on one machine and the primary on another. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { storeKeys } from '../support/s3-store.js';
import { commandDeadline, hostsSetting, objectsOn, Operator } from './operator.js';
import { openRig, type Rig } from './rig.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: commandDeadline, hookTimeout: 2 * commandDeadline });

let rig: Rig;
let operator: Operator;

const sql = async (database: string, text: string) => operator.must('psql', '--', '-Atq', '-d', database, '-c', text);

beforeAll(async () => {
  rig = await openRig(3);
  await rig.host(1).load(ensureImage());
  const settings = { backup: await openStore(rig), hosts: hostsSetting(rig.hosts) };
  operator = await Operator.open(rig, settings, { env: storeKeys });
  await operator.deploy();
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it('brings back every row, and leaves nothing on the machines', async () => {
  await operator.must('backup');
  await sql('app', 'create table orders as select generate_series(1, 200000) as id');
  await operator.must('switchover', 'replica2');
  const moment = await sql('app', 'select now()');
  await sql('app', 'drop table orders');
  const objects = async () => (await objectsOn(rig.hosts)).filter((name) => !name.endsWith('-lock')).sort();
  const before = await objects();
  await operator.must('restore', '--database', 'app', '--to', moment, '--into', 'app_before');
  expect(await sql('app_before', 'select count(*) from orders')).toBe('200000');
  expect(await objects()).toEqual(before);
});
