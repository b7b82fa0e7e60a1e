/** What one real server keeps of its log, and what it adds to an audit by itself. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readEarlierLog } from '../../../scripts/access/earlier-logs.js';
import { openEngines } from '../../../scripts/access/engines.js';
import { companionRoleSql } from '../../../scripts/catalog/statements.js';
import { eventually } from '../../support/eventually.js';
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

/** @returns what the server has logged meanwhile */
async function loggedDuring(work: () => Promise<unknown>): Promise<string> {
  const [before, after] = [randomUUID(), randomUUID()];
  const mark = async (name: string) => {
    server.sql(`select '${name}'`);
    await server.logs(`,select '${name}'`);
  };
  await mark(before);
  await work();
  await mark(after);
  const [, between = 'no marks'] =
    new RegExp(`,select '${before}'.*\\n([^]*)^.*,select '${after}'`, 'm').exec(server.log()) ?? [];
  return between;
}

const unaudited = (text: string) =>
  server.exec(['env', 'PGOPTIONS=-c pgaudit.log=none', 'psql', '-XAtqc', text]).trim();

/** Of the worker that checks the replication role: the first may have begun before. */
async function awaitTwoChecks(): Promise<void> {
  const scans = () =>
    Number(unaudited("select seq_scan + idx_scan from pg_stat_sys_tables where relname = 'pg_init_privs'"));
  for (const which of ['a check', 'another check']) {
    const before = scans();
    await eventually(which, scans, (now) => now > before, 60_000);
  }
}

it('repeats no statement that an audit records', async () => {
  const store = 'repo1-path=/var/lib/pgbackrest/one\nrepo1-cipher-pass=secret\nschedule=never\nwaiting=64\n';
  server.exec(['pgraft-node', 'backup-settings'], store);
  server.sql(companionRoleSql('pgraft_exporter', 'secret'));
  const logged = await loggedDuring(async () => {
    server.exec(['bash', '-c', 'source "$(command -v pgraft-node)"; is_primary; refresh_archive; command_health']);
    const asExporter = [
      'env',
      'PGPASSWORD=secret',
      'psql',
      '-h',
      '127.0.0.1',
      '-U',
      'pgraft_exporter',
      '-d',
      'postgres',
    ];
    server.exec([...asExporter, '-Xc', 'select count(*) from pg_stat_activity']);
    await awaitTwoChecks();
  });
  expect(logged).not.toMatch(/LOG: +(AUDIT|statement)|no marks/);
});

it.each([
  ['nologin', /AUDIT: .*ALTER ROLE pgraft_replication LOGIN/],
  ["password 'other'", /AUDIT: .*ALTER ROLE pgraft_replication PASSWORD <REDACTED>/],
])('has the repair of a replication role with %s audited', async (harm, record) => {
  const logged = await loggedDuring(async () => {
    unaudited(`alter role pgraft_replication ${harm}`);
    await awaitTwoChecks();
  });
  expect(logged).toMatch(record);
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
