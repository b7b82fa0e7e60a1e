/** The WAL of the source changes while a promotion is under way. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { docker } from '../../support/shell.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { TwoSites } from './two-sites.js';
import { writeWalUntilStop } from './wal-writer.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;

beforeAll(async () => {
  sites = await TwoSites.open();
  await followNotes(sites);
});
afterAll(async () => {
  await sites.close();
});

/** The primary is down while the last WAL is archived, and returns with more. @returns its container */
async function returnWithMoreWal(name: string, { isMarked = true } = {}): Promise<string> {
  await sites.killAfter('demotion.:', 'west', 'promote');
  await writeNote(sites, 'east', `before ${name}`);
  const primary = await sites.stopDemoted('east');
  if (!isMarked) await docker('exec', primary, 'rm', '/var/lib/postgresql/cluster/demoted');
  await archiveWithout(primary);
  return primary;
}

async function archiveWithout(server: string): Promise<void> {
  await docker('kill', server);
  await sites.killAfter('demotion archive', 'west', 'promote');
  await docker('start', server);
}

/** @returns its output */
async function undo(name: string): Promise<string> {
  const output = await sites.must('west', 'promote', '--undo');
  await writeNote(sites, 'east', `after ${name}`);
  expect(await sites.sql('east', allNotes)).toContain(`before ${name} after ${name}`);
  return output;
}

it.each([
  ['has been demoted', true],
  ['has missed the demotion', false],
])('an undo leaves no gap in the archive, when a primary with more WAL returns that %s', async (name, isMarked) => {
  await returnWithMoreWal(name, { isMarked });
  expect(await undo(name)).not.toContain('warning');
  await sites.archive('east');
  await sites.awaitAnswer('west', allNotes, await sites.sql('east', allNotes));
  await sites.must('east', 'verify');
});

it('an undo that takes archived WAL back does not claim that the standby cluster follows', async () => {
  const primary = await sites.app.primary(sites.prefix('east'));
  await sites.killAfter('demotion.:', 'west', 'promote');
  await writeNote(sites, 'east', 'before longer');
  await writeWalUntilStop(primary);
  await sites.killAfter('demotion archive', 'west', 'promote');
  await sites.awaitAnswer('west', "select count(*) from notes where text = 'before longer'", '1');
  await archiveWithout(primary);
  expect(await undo('longer')).toContain('must be restored again');
  await sites.archive('east');
  await sites.awaitStatus('west', 'must be restored again');
  // from the backup before the undo, so the archive has no gap
  await sites.must('west', 'follow');
  await sites.awaitAnswer('west', allNotes, await sites.sql('east', allNotes));
});

it('an interrupted undo records the gap if a paused failover needs that primary, and a backup follows by itself', async () => {
  await sites.sql('east', "select pgraft_set_config('failover_enabled', 'false')");
  const primary = await returnWithMoreWal('paused');
  await sites.killAfter(`${primary} .*demotion lift`, 'west', 'promote', '--undo');
  const output = await undo('paused');
  await sites.sql('east', "select pgraft_set_config('failover_enabled', 'true')");
  await sites.awaitStatus('east', 'Before a gap');
  expect(output).toContain('counts as a gap in the archive');
  await sites.must('west', 'follow', '--again');
  await sites.awaitAnswer('west', allNotes, await sites.sql('east', allNotes));
});

it('a forced promotion keeps to the commit that it has accepted, when the source fails over meanwhile', async () => {
  await writeNote(sites, 'east', 'accepted');
  await sites.archive('east');
  const expected = await sites.sql('east', allNotes);
  await sites.killAfter('stage.:.accepted', 'west', 'promote', '--force');
  await docker('kill', await sites.app.primary(sites.prefix('east')));
  await sites.must('east', 'start');
  await writeNote(sites, 'east', 'after-failover');
  await sites.archive('east');
  expect(await sites.must('west', 'promote', '--force')).toContain('may still accept writes');
  await writeNote(sites, 'west', 'promoted');
  expect(await sites.sql('west', allNotes)).toBe(`${expected} promoted`);
  await sites.must('west', 'verify');
});

it('a forced promotion follows a failover of the source that precedes its acceptance', async () => {
  await sites.mustDeploy('east', sites.standby('east'));
  await sites.must('east', 'follow', '--allow-dangerous');
  await sites.killAfter('promotion hold', 'east', 'promote', '--force');
  expect((await sites.command('east', 'status')).output).toMatch(/its replay is paused; .*promote.*--force/);
  await docker('kill', await sites.app.primary(sites.prefix('west')));
  await sites.must('west', 'start');
  await writeNote(sites, 'west', 'after-failover');
  await sites.archive('west');
  await sites.must('east', 'promote', '--force');
  expect(await sites.sql('east', allNotes)).toBe(await sites.sql('west', allNotes));
  await sites.must('east', 'verify');
});
