/** A promotion that is interrupted, and then meets another fault. The tests follow each other. */
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { major } from '../../support/postgres-version.js';
import { docker } from '../../support/shell.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { TwoSites, type SiteName } from './two-sites.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;
const written = ['first'];

async function write(site: SiteName): Promise<void> {
  const text = `${site}-${written.length}`;
  await writeNote(sites, site, text);
  written.push(text);
}

async function expectAllRows(site: SiteName): Promise<void> {
  await write(site);
  expect(await sites.sql(site, allNotes)).toBe(written.join(' '));
}

async function lose(...servers: string[]): Promise<void> {
  await docker('rm', '--force', ...servers);
  await docker('volume', 'rm', ...servers.map((server) => `${server}-data`));
}

beforeAll(async () => {
  sites = await TwoSites.open();
  await followNotes(sites);
});
afterAll(async () => {
  await sites.close();
});

it('follow is Dangerous when the store has lost the archive that the copy is of', async () => {
  const former = readdirSync(sites.store.bucket);
  await sites.must('east', 'backup', '--new-archive');
  await sites.store.remove(former);
  const refused = await sites.command('west', 'follow');
  expect([refused.status, refused.stderr]).toEqual([3, expect.stringContaining('whose store has lost archive')]);
  await sites.must('west', 'follow', '--allow-dangerous');
});

it('is finished with a gap in the archive, and when a server with more WAL returns', async () => {
  await sites.killAfter('demotion.:', 'west', 'promote');
  await sites.store.leave(sites.prefix('east'));
  let segment = '';
  for (let count = 0; count < 2; count += 1) {
    await write('east');
    segment = await sites.sql('east', 'select pg_walfile_name(pg_switch_wal() - 1)');
  }
  await write('east');
  const primary = await sites.stopDemoted('east');
  // ends the push that waits for the store
  await docker('restart', '--time=0', primary);
  await sites.store.join(sites.prefix('east'));
  const push = `pgbackrest --stanza=pgraft --no-archive-async archive-push /var/lib/postgresql/${major}/main/pg_wal/${segment}`;
  await docker('exec', primary, 'sh', '-c', push);
  await sites.awaitStatus('west', 'WAL segment', 180_000);

  await docker('kill', primary);
  await sites.killAfter('demotion archive', 'west', 'promote');
  await docker('start', primary);
  await sites.must('west', 'promote');
  await expectAllRows('west');
});

it('is finished by recover when the first server of the new group is lost', async () => {
  await sites.mustDeploy('east', sites.standby('east'));
  await sites.must('east', 'follow');
  const first = sites.server('east', 'primary');
  await sites.killAfter('promotion seed', 'east', 'promote');
  expect((await sites.command('east', 'recover', 'replica1')).stderr).toContain('is a standby of');
  await docker('network', 'disconnect', `${sites.prefix('east')}-network`, first);
  await sites.killAfter('promotion join', 'east', 'promote');
  await lose(first);
  const stuck = await sites.command('east', 'promote');
  expect([stuck.status, stuck.stderr]).toEqual([1, expect.stringMatching(/if it is lost for good, run [^;]* recover/)]);
  await sites.must('east', 'recover', 'replica1');
  expect((await sites.command('east', 'promote')).stderr).toContain(`is promoted, but ${first} does not run`);
  await sites.mustDeploy('east', sites.standby('east'));
  await expectAllRows('east');
  await sites.must('east', 'verify');
});

it('gives a new target all WAL, when the target is lost before the source has archived it', async () => {
  await sites.must('west', 'follow');
  await sites.killAfter('demotion.:', 'west', 'promote');
  await write('east');
  await sites.stopDemoted('east');
  await lose(...(await sites.servers('west')));
  await sites.mustDeploy('west', { ...sites.standby('west'), beginEmpty: 'its volumes are lost' });
  const refused = await sites.command('west', 'promote');
  expect([refused.status, refused.stderr]).toEqual([1, expect.stringContaining('--force loses nothing')]);
  expect((await sites.command('west', 'promote', '--undo')).stderr).toContain('demoted by another promotion');
  await sites.must('west', 'promote', '--force');
  await expectAllRows('west');
});
