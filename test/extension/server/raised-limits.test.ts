/** R20: a failover during a deploy that raises max_connections leaves a primary with a higher limit than the rest. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { wide } from '../../support/eventually.js';
import { ServerGroup, type Server } from './server-group.js';
import { healthy } from './serving.js';

const deployed = 2;
const raised = '130';

let group: ServerGroup;
beforeAll(async () => {
  group = await ServerGroup.create(['primary', 'replica1', 'replica2'], (_, { id }) =>
    id === deployed
      ? [
          '--env',
          `PGRAFT_POSTGRES_SETTINGS=shared_buffers = '32MB'\nmax_connections = '${raised}'`,
          '--env',
          'PGRAFT_MAX_CONSUMERS=30',
        ]
      : [],
  );
  await group.form();
});
afterAll(() => {
  (group as ServerGroup | undefined)?.remove();
});
beforeEach(() => {
  group.showLogsOnFailure();
});

it('the others take what it has, and go on replaying', async () => {
  const [newPrimary] = group.standbys as [Server];
  expect(await group.primary.value('SELECT pgraft_transfer_leadership($1)', [deployed])).toBe(true);
  await newPrimary.shows({ role: 'primary', writable: true }, wide);

  // Both standbys restart together. The new primary may briefly lose its majority, and then one of them leads.
  const { primary } = await healthy(group, wide);
  await group.write(primary);
  await healthy(group, wide);
  expect(await group.each((server) => server.value('SHOW max_connections'))).toEqual([raised, raised, raised]);
  expect(await group.each((server) => server.value('SHOW max_wal_senders'))).toEqual(['54', '54', '54']);
});
