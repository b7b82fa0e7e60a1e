/** A write load on a group whose primary changes. */
import { expect } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { secrets } from '../../support/node-container.js';
import { WriteLoad } from '../../support/write-load.js';
import { findLost, isAcknowledged, rangesQuery, type Range } from '../../support/write-record.js';
import type { Server, ServerGroup } from './server-group.js';

const login = { user: 'postgres', password: secrets.superuser_password, database: 'postgres' };
/** Longer than commits are held by an aborted switchover. */
const patience = { connect: 5_000, statement: 10_000 };
const warm = 40;
export const clients = 4;

export async function beginLoad({ servers }: ServerGroup): Promise<WriteLoad> {
  const endpoints = servers.map(({ ports }) => ({ host: '127.0.0.1', port: ports.postgres }));
  return WriteLoad.begin({ endpoints, login, clients, patience });
}

export async function goesOn(load: WriteLoad): Promise<void> {
  const already = load.acknowledged;
  await eventually(
    `${warm} more acknowledged writes`,
    () => load.acknowledged,
    (now) => now >= already + warm,
    wide,
  );
}

/** Ends the load. */
export async function nothingLost(load: WriteLoad, primary: Server): Promise<void> {
  await load.end();
  const { rows } = await primary.query<Range>(rangesQuery);
  expect(findLost(load.writes.filter(isAcknowledged), rows)).toEqual([]);
}
