/** R49: what the servers do when a deploy dies between its pause of failover and the primary's restart. */
import { expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { shareServers } from '../../support/shared-servers.js';
import { ServerGroup, type Server } from './server-group.js';
import { healthy } from './serving.js';

const deadline = 60_000;
const set = async (server: Server, key: string, value: string) =>
  server.query('SELECT pgraft_set_config($1, $2)', [key, value]);
const pauseOn = async (server: Server) => [
  (await server.status()).failover_enabled,
  await server.value('SHOW pgraft.pause_limit'),
];

let group: ServerGroup;
shareServers(async ({ own }) => {
  group = own(await ServerGroup.create(['primary', 'replica1', 'replica2']));
  await group.form();
});

it("a deploy ends its own pause, and neither limits nor ends a user's", async () => {
  const { primary } = await healthy(group, deadline);
  await set(primary, 'pause_limit', '600');
  expect(await pauseOn(primary)).toEqual([false, '600']);
  await set(primary, 'pause_limit', '0');
  expect(await pauseOn(primary)).toEqual([true, '0']);

  await set(primary, 'pause_limit', '600');
  await set(primary, 'failover_enabled', 'false');
  for (const seconds of ['1', '0']) {
    await set(primary, 'pause_limit', seconds);
    expect(await pauseOn(primary)).toEqual([false, '0']);
  }
  await set(primary, 'failover_enabled', 'true');
  for (const bad of ['', '-1', '3601', '5s'])
    await expect(set(primary, 'pause_limit', bad)).rejects.toMatchObject({ code: '22023' });
});

it('the others end the pause and write, and the former primary comes back as their standby', async () => {
  const { primary, standbys } = await healthy(group, deadline);
  await group.write(primary);
  primary.exec(['pgraft-node', 'lower']);
  const began = performance.now();
  await set(primary, 'pause_limit', '8');
  docker(['stop', primary.hostname]);
  const statuses = async () => Promise.all(standbys.map(async (server) => server.status()));
  await eventually('another primary', statuses, (seen) => seen.some(({ writable }) => writable), deadline);
  expect(performance.now() - began).toBeGreaterThan(8_000);
  docker(['start', primary.hostname]);
  await group.write((await healthy(group, deadline)).primary);
});

it('a server that took lower and can follow another primary restarts, and answers reads', async () => {
  const [standby] = (await healthy(group, deadline)).standbys as [Server];
  standby.exec(['pgraft-node', 'lower']);
  docker(['restart', standby.hostname]);
  await healthy(group, deadline);
  expect(await standby.value('SHOW hot_standby')).toBe('on');
});
