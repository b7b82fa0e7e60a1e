/** An upgrade replaces the poolers before the servers, and a server of 0.4.0 tells a pool nothing about its sessions. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { Writers } from '../support/writers.js';
import { ask, throughPoolers } from './pooler-clients.js';

const released = '242d6835';
const deadline = 10 * 60_000;

let project: ClusterProject;
let pool: string;

async function connect(first: string) {
  const client = new pg.Client({ connectionString: pool }).on('error', () => undefined);
  onTestFinished(async () => client.end());
  await client.connect();
  await client.query(first);
  return async (text: string) => Object.values((await client.query<Record<string, unknown>>(text)).rows[0] ?? {})[0];
}

beforeAll(async () => {
  // with one connection, each client gets that of the one before
  project = await ClusterProject.open({ nodes: 3, pooler: { connections: 1 } });
  await project.checkOut(released);
  const poolerSources = join(project.directory, 'images/pooler');
  rmSync(poolerSources, { recursive: true });
  cpSync(join(import.meta.dirname, '../../images/pooler'), poolerSources, { recursive: true });
  await project.mustStart({}, { deadline });
  pool = await throughPoolers(() => project).url();
  await ask(pool, 'create table written (client int)');
}, 2 * deadline);
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

it('keeps only the six settings with their client in front of servers of 0.4.0, as the pool of 0.4.0 does', async () => {
  expect(await project.sqlAtPrimary('select pgraft_get_cluster_version()')).toBe('0.4.0');
  const first = await connect(`set time zone 'Asia/Tokyo'; set lock_timeout = '7s'; create temporary table scratch ()`);
  const state = `select concat_ws(' ', current_setting('timezone'), current_setting('lock_timeout'), to_regclass('scratch'))`;
  expect(await ask(pool, state)).toBe('Etc/UTC 7s scratch');
  expect(await first(state)).toBe('Asia/Tokyo 7s scratch');
});

it(
  "keeps a client's time zone through the roll, after which all its settings follow it",
  { timeout: deadline },
  async () => {
    const [tokyo, other] = [await connect(`set time zone 'Asia/Tokyo'`), await connect('select')];
    const writers = new Writers(pool, 4, 50);
    project.checkOutThis();
    await project.mustStart({}, { deadline }).finally(async () => writers.end());
    expect(writers.errors).toEqual([]);
    await tokyo(`set lock_timeout = '8s'`);
    const state = `select current_setting('timezone') || ' ' || current_setting('lock_timeout')`;
    expect([await other(state), await tokyo(state)]).toEqual(['Etc/UTC 0', 'Asia/Tokyo 8s']);
  },
);
