import { afterAll, beforeAll, describe, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { dueBackups } from './due-backups.js';
import { ServerGroup } from './server-group.js';

const command = 'test ! -e /tmp/archive/%f && mkdir -p /tmp/archive && cp %p /tmp/archive/%f';

let group: ServerGroup;

beforeAll(async () => {
  group = await ServerGroup.create(['primary'], () => [
    ...['--env', `PGRAFT_POSTGRES_SETTINGS=archive_command = '${command}'`],
  ]);
  await group.form();
});
afterAll(() => {
  group.remove();
});

describe('the backup that is due', () => {
  dueBackups(() => group.primary);
});

describe("an archive_command of the user's own, which refuses what it has", () => {
  const archived = async () =>
    group.primary.value('SELECT last_archived_wal FROM pg_stat_archiver WHERE failed_count = 0');
  const write = async () => {
    await group.primary.query('CREATE TABLE IF NOT EXISTS written (id int)');
    await group.primary.query('INSERT INTO written VALUES (1)');
    const end = await group.primary.value('SELECT pg_walfile_name(pg_switch_wal())');
    await eventually(`${String(end)} in the archive`, archived, (last) => last === end, 30_000);
  };

  it('is asked for each segment once, also after another promotion', async () => {
    await write();
    docker(['restart', group.primary.hostname]);
    await group.primary.shows({ writable: true, promotion_timeline: 3 }, 30_000);
    await write();
  });
});
