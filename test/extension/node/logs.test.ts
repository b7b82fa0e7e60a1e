/** What one real server keeps of its log, and what it adds to an audit by itself. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readEarlierLog } from '../../../scripts/access/earlier-logs.js';
import { openEngines } from '../../../scripts/access/engines.js';
import { ensureImageFor } from '../../support/image.js';
import { docker, NodeContainer } from '../../support/node-container.js';
import { awaitWritable, formAlone } from './one-server.js';

const prefix = `pglogs-${process.pid}`;
const place = { prefix, network: `${prefix}-network`, image: ensureImageFor({ packages: ['postgresql-17-pgaudit'] }) };
const server = new NodeContainer({
  place,
  name: 'primary',
  id: 1,
  settings: "shared_buffers = '32MB'\npgaudit.log = 'all'\nlog_statement = 'ddl'",
  options: ['--no-healthcheck', '--env', 'PGRAFT_PRELOAD_LIBRARIES=pgaudit'],
});

async function earlier(): Promise<string> {
  const source = { name: server.name, container: server.hostname, engine: openEngines().engineOf(server.hostname) };
  const { lines, problem } = await readEarlierLog(source, server.volume, undefined);
  expect(problem).toBeUndefined();
  return lines.map(({ text }) => `${text}\n`).join('');
}

beforeAll(async () => {
  docker(['network', 'create', place.network]);
  await formAlone(server);
});
afterAll(() => {
  server.dispose();
  docker(['network', 'rm', place.network]);
});

it('repeats no statement that an audit records, but for the repair of the replication role', async () => {
  const store = 'repo1-path=/var/lib/pgbackrest/one\nrepo1-cipher-pass=secret\nschedule=never\nwaiting=64\n';
  server.exec(['pgraft-node', 'backup-settings'], store);
  const mark = async (name: string) => {
    server.sql(`select '${name}'`);
    await server.logs(`,select '${name}'`);
  };
  await mark('before');
  server.exec(['bash', '-c', 'source "$(command -v pgraft-node)"; is_primary; refresh_archive; command_health']);
  await mark('after');
  const [, between] = /,select 'before'.*\n([^]*)^.*,select 'after'/m.exec(server.log()) ?? [];
  // the lines of a background worker name no user
  expect(between).not.toMatch(/postgres@postgres LOG: +(AUDIT|statement)/);
});

it('creates a table about the archive that is missing', () => {
  server.sql('drop table pgraft_damaged_wal');
  server.exec(['bash', '-c', 'source "$(command -v pgraft-node)"; create_records']);
  expect(server.sql('select count(*) from pgraft_damaged_wal')).toBe('0');
});

it('keeps the whole log of a container that was replaced, apart from that of the present one', async () => {
  docker(['restart', server.hostname]);
  await awaitWritable(server);
  expect(await earlier()).toBe('');
  docker(['stop', server.hostname]);
  const first = server.log();
  expect(first).toMatch(/has stopped\n$/);
  server.removeContainer();
  server.create();
  await awaitWritable(server);
  expect(await earlier()).toBe(first);
  docker(['stop', server.hostname]);
  expect(await earlier()).toBe(first);
});
