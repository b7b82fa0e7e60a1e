/** More promotions than the promotion history keeps, in an image that keeps 10 instead of 512. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { imageContext, imageTag } from '../../cluster/image-tag.js';
import { eventually } from '../support/eventually.js';
import { buildImage } from '../support/image.js';
import { major } from '../support/postgres-version.js';
import { application, FaultCluster, superuser, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, restart, start } from './verbs/containers.js';
import { partition } from './verbs/network.js';
import { whole } from './verify.js';
import { shareCheckpoint } from './write-alone.js';

const kept = 10;
const deadline = 60_000;
const root = join(import.meta.dirname, '..', '..');
let cluster: FaultCluster;
let acknowledged = 0;

function shortHistoryImage(): string {
  const context = mkdtempSync(join(tmpdir(), 'pgraft-short-history-'));
  try {
    cpSync(imageContext(root), context, { recursive: true });
    const types = join(context, 'pgraft/core/types.h');
    writeFileSync(types, readFileSync(types, 'utf8').replace(/(#define PGRAFT_MAX_PROMOTIONS\s+)\d+/, `$1${kept}`));
    return buildImage(`${imageTag(root)}-history${kept}`, () => [context]);
  } finally {
    rmSync(context, { recursive: true });
  }
}

beforeAll(async () => {
  cluster = await FaultCluster.form(3, { image: shortHistoryImage() });
  await whole(cluster, deadline);
  await (await cluster.primary()).query('CREATE TABLE kept (id int)', [], application);
}, 600_000);
saveLogsOfFailed('short-history', () => cluster);
afterAll(() => {
  cluster.remove();
});

async function write(): Promise<void> {
  const primary = await cluster.primary(deadline);
  await primary.query('INSERT INTO kept VALUES ($1)', [acknowledged + 1], application, deadline);
  acknowledged += 1;
}

/** Restarts the primary, which also works while a server is down. */
async function promote(times: number): Promise<void> {
  for (let done = 0; done < times; done += 1) {
    await restart(await cluster.primary(deadline)).inject();
    await write();
  }
}

async function everyRowEverywhere(): Promise<void> {
  await whole(cluster, deadline);
  await write();
  const wanted = Array.from({ length: acknowledged }, (_, index) => index + 1).join();
  for (const server of cluster.servers) {
    const query = "SELECT string_agg(id::text, ',' ORDER BY id) AS ids FROM kept";
    const look = async () => (await server.query<{ ids: string }>(query, [], application))[0]?.ids;
    await eventually(`every row on ${server.name}`, look, (ids) => ids === wanted, deadline);
  }
}

const standby = async () => cluster.others(await cluster.primary(deadline))[0] as FaultServer;
const timelinesOf = async (server: FaultServer) =>
  (await server.exec('grep', '-o', '^[0-9]\\+', `${major}/main/pgraft.chain`)).split('\n').map(Number);

it('a server returns after more promotions than are kept', async () => {
  const away = await standby();
  await kill(away).inject();
  await promote(kept + 2);
  expect(await timelinesOf(await cluster.primary())).toHaveLength(kept);
  await start(away);
  await everyRowEverywhere();
}, 300_000);

it('a server returns after a few promotions', async () => {
  const away = await standby();
  await kill(away).inject();
  await promote(3);
  await start(away);
  await everyRowEverywhere();
}, 120_000);

it('a primary with WAL of its own is rewound', async () => {
  const old = await cluster.primary();
  await shareCheckpoint(old);
  const since = new Date();
  const cut = partition(cluster, old, 'to and from');
  await cut.inject();
  await old.query('BEGIN; INSERT INTO kept VALUES (0); SELECT pg_switch_wal(); ROLLBACK', [], {
    ...superuser,
    database: application.database,
  });
  const writable = async () => (await cluster.statuses()).findIndex((status) => status?.writable === true);
  await eventually('another primary', writable, (index) => index >= 0 && cluster.servers[index] !== old, deadline);
  await cut.heal();
  await everyRowEverywhere();
  expect(await old.log(since)).toContain('servers diverged');
  expect(await old.log(since)).not.toContain('clones instead');
}, 120_000);

it('a clone has the history file of every timeline from which a standby may come, and becomes the primary', async () => {
  const clone = await standby();
  const incarnation = async () => clone.exec('cat', `${major}/main/pgraft.incarnation`).catch(() => '');
  const before = await incarnation();
  await clone.exec('pgraft-node', 'reinit');
  await eventually('new data', incarnation, (now) => now !== '' && now !== before, deadline);
  await whole(cluster, deadline);
  const files = (await clone.exec('ls', `${major}/main/pg_wal`))
    .split('\n')
    .filter((name) => name.endsWith('.history'));
  expect(files.map((name) => parseInt(name, 16))).toEqual(await timelinesOf(clone));

  await clone.query('SELECT pgraft_transfer_leadership($1)', [clone.id], undefined, deadline);
  await everyRowEverywhere();
  expect(await cluster.primary()).toBe(clone);
}, 120_000);
