/** What the sites learn of each other through the store, with one server each. The tests follow each other. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { pollArchive } from '../../support/poll-archive.js';
import { docker, run } from '../../support/shell.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { TwoSites } from './two-sites.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;
let east: string;

const isFenced = async () => (await run('docker', ['exec', east, 'pgraft-node', 'state'])).stdout.includes('fenced_by');
const logOfEast = async () => (await run('docker', ['logs', east])).output;
const starts = async () => (await logOfEast()).split('starting PostgreSQL').length;

beforeAll(async () => {
  sites = await TwoSites.open({ nodes: 1 });
  east = sites.server('east', 'primary');
  await followNotes(sites);
});
afterAll(async () => {
  await sites.close();
});

it('the standby cluster shows the last sign of life of an idle source, and is healthy', async () => {
  const status = async () => {
    await pollArchive([sites.server('west', 'primary')], 'survey');
    return sites.must('west', 'status');
  };
  await eventually('a sign of life', status, (text) => /last sign of life: .* ago/.test(text), 120_000);
});

it('a source that was not replaced starts while the store is away', async () => {
  await sites.store.leave(sites.prefix('east'));
  await docker('restart', '--time=0', east);
  await sites.awaitAnswer('east', 'select pg_is_in_recovery()', 'f');
  expect(await logOfEast()).toContain('has not told whether this cluster is fenced');
});

it('a source that returns after promote --force --fence never starts PostgreSQL', async () => {
  await writeNote(sites, 'east', 'unarchived');
  await docker('kill', east);
  await sites.store.join(sites.prefix('east'));
  expect(await sites.must('west', 'promote', '--force', '--fence')).toContain('is in the store');
  await writeNote(sites, 'west', 'west');
  const before = await starts();
  await docker('start', east);
  await eventually('the source to be fenced', isFenced, Boolean, 60_000);
  const { status, output } = await sites.command('east', 'status');
  expect([status, output]).toEqual([1, expect.stringContaining(`fenced by cluster ${sites.prefix('west')}`)]);
  expect(await starts()).toBe(before);
});

it('its data can be dumped, and not be changed', async () => {
  const onData = async (...command: string[]) =>
    run('docker', ['exec', east, 'pgraft-node', 'fence', 'run', ...command]);
  const dump = await onData('pg_dump', 'app');
  expect([dump.status, dump.output]).toEqual([0, expect.stringContaining('unarchived')]);
  const write = await onData('psql', 'app', '-c', 'delete from notes');
  expect([write.status, write.output]).toEqual([1, expect.stringContaining('read-only transaction')]);
});

it('promote --unfence takes the fence back, and a new fence stops the running source', async () => {
  await sites.must('east', 'promote', '--unfence');
  await writeNote(sites, 'east', 'again');
  expect(await sites.ask(east, allNotes)).toBe('first unarchived again');
  await sites.must('west', 'promote', '--force', '--fence');
  const answer = async () => sites.ask(east, 'select 1');
  await eventually('the source to stop', answer, (one) => one === undefined, 60_000);
  expect(await isFenced()).toBe(true);
});

it('the fenced site becomes a standby cluster only by --allow-dangerous', async () => {
  await sites.mustDeploy('east', sites.standby('east'));
  expect((await sites.command('east', 'follow')).status).toBe(3);
  await sites.archive('west');
  await sites.must('east', 'follow', '--allow-dangerous');
  expect(await sites.ask(east, allNotes)).toBe('first west');
});

it('it is promoted back, and the fence of its former archive does not stop it', async () => {
  await sites.must('east', 'promote');
  await docker('restart', '--time=0', east);
  await sites.awaitAnswer('east', 'select pg_is_in_recovery()', 'f');
  expect(await isFenced()).toBe(false);
});

it('the standby cluster is unhealthy once its source backs up to another place', async () => {
  await sites.must('west', 'follow');
  const { backup } = sites.common.east;
  await sites.mustDeploy('east', { backup: { ...backup, s3: { ...sites.store.settings, path: '/elsewhere' } } });
  await pollArchive([sites.server('west', 'primary')], 'survey');
  await sites.awaitStatus('west', 'has ended: cluster');
  const { status, output } = await sites.command('west', 'status');
  expect([status, output]).toEqual([1, expect.stringMatching(/Ready to take over: no[^]*backs up to archive \S+ now/)]);
});

it('a destroy leaves its note beside the archive', async () => {
  const { status, output } = await sites.store.until(sites.prefix('east'), async () =>
    sites.store.until(sites.prefix('west'), async () => sites.app.destroy()),
  );
  expect(status, output).toBe(0);
  const place = join(sites.store.bucket, 'elsewhere');
  const notes = readdirSync(place, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ended'));
  expect(notes.map((name) => readFileSync(join(place, name), 'utf8'))).toEqual(['destroyed\n']);
});
