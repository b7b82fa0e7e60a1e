/** A standby cluster while its source fails over, rolls, and begins a new archive. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { namesAskedFor, namesPrinted } from '../../support/metric-names.js';
import { expressions } from '../../support/monitoring-files.js';
import { docker } from '../../support/shell.js';
import { checksumsIn } from '../disaster/site.js';
import { allNotes, createNotes, writeNote } from './notes.js';
import { TwoSites } from './two-sites.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 10 * 60_000 });

/** For each failover, whether its abandoned WAL reaches the archive. */
const failovers = byDepth({
  small: [false, true, false],
  full: [false, false, false, true, false, false, false, true, false, false],
});
// only the test closes a segment
const settings = { archive_timeout: '1h' };

let sites: TwoSites;

async function expectFollowed(text: string): Promise<void> {
  await writeNote(sites, 'east', text);
  await sites.archive('east');
  await sites.awaitAnswer('west', allNotes, await sites.sql('east', allNotes));
}

async function metrics(): Promise<string> {
  const request = 'exec 3<>/dev/tcp/127.0.0.1/8008; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3';
  return docker('exec', sites.server('west', 'primary'), 'bash', '-c', request);
}

/** Kills the primary after a commit that no standby has got. */
async function abandonCommit(isArchived: boolean): Promise<void> {
  const primary = await sites.app.primary(sites.prefix('east'));
  const psql = 'psql -U postgres -d app -XAtq';
  const script = `kill -STOP $(${psql} -c 'select pid from pg_stat_replication')
    ${psql} -c 'set synchronous_commit = local' -c "insert into notes (text) values ('abandoned')"
    ${isArchived ? 'pgbackrest --stanza=pgraft check' : ''}`;
  await docker('exec', primary, 'bash', '-ec', script);
  // a failover before that would let a server that had not fetched it follow
  const servers = await sites.servers('east');
  await docker('pause', ...servers);
  if (isArchived) await sites.awaitAnswer('west', "select count(*) from notes where text = 'abandoned'", '1');
  await docker('kill', primary);
  await docker('unpause', ...servers.filter((server) => server !== primary));
  await sites.must('east', 'start');
  expect(await sites.sql('east', allNotes)).not.toContain('abandoned');
}

beforeAll(async () => {
  sites = await TwoSites.open({ postgresSettings: settings });
  await createNotes(sites);
  await sites.mustDeploy('west', { ...sites.standby('west'), nodes: 2 });
});
afterAll(async () => {
  await sites.close();
});

it('follows each failover unless abandoned WAL was archived, and is then restored again', async () => {
  for (const [index, isArchived] of failovers.entries()) {
    await expectFollowed(`before-${index}`);
    await abandonCommit(isArchived);
    if (!isArchived) continue;
    await sites.archive('east');
    const servers = await sites.servers('west');
    const answers = async () => Promise.all(servers.map(async (server) => sites.ask(server, 'select 1')));
    await eventually('no server to serve', answers, (all) => all.every((one) => one === undefined), 60_000);
    for (const args of [['status'], ['promote'], ['promote', '--force']]) {
      const { status, output } = await sites.command('west', ...args);
      expect([status, output]).toEqual([1, expect.stringContaining('must be restored again')]);
    }
    expect(await metrics()).toContain('\npgraft_standby_cluster_following 0');
    await sites.must('west', 'follow');
  }
  await expectFollowed('after');
  expect(await metrics()).toMatch(/\npgraft_standby_cluster_following 1\n[^]*\npgraft_standby_cluster_lag_seconds 0/);
  const asked = namesAskedFor(expressions().join('\n')).filter((name) => name.includes('_standby_cluster_'));
  expect(namesPrinted(await metrics())).toEqual(expect.arrayContaining(asked));
});

it('follows a primary that is stopped, and a limit that the source raises', async () => {
  await docker('stop', await sites.app.primary(sites.prefix('east')));
  await sites.must('east', 'start');
  await expectFollowed('stopped');
  await sites.mustDeploy('east', { postgresSettings: { ...settings, max_connections: 120 } });
  await expectFollowed('raised');
});

it('is rolled and grown by a deploy, which writes nothing to the store, and refuses to drop standbyOf', async () => {
  const props = { nodes: 3, postgresSettings: { ...settings, max_connections: 120 } };
  sites.declare('west', { ...sites.standby('west'), ...props });
  expect((await sites.app.review()).output).toMatch(
    /\*\*Safe\*\*: changes the standby cluster[^]*replaced, one at a time/,
  );
  const east = await sites.servers('east');
  await docker('pause', ...east);
  // its servers may be trying their own store
  const stored = () => checksumsIn(sites.store.bucket).filter((line) => !line.includes('-trial/'));
  const before = stored();
  await sites.mustDeploy('west', { ...sites.standby('west'), ...props });
  expect(stored()).toEqual(before);
  await docker('unpause', ...east);
  await sites.must('east', 'start');
  await expectFollowed('rolled');
  const refused = await sites.deploy('west', props);
  expect([refused.status, refused.output.replaceAll(/\s+/g, ' ')]).toEqual([
    1,
    expect.stringContaining('a deploy never promotes a cluster'),
  ]);
  await sites.mustDeploy('west', { ...sites.standby('west'), ...props });
});

it('says that the source has begun a new archive, and follows that with its key and a rotated password', async () => {
  await sites.must('east', 'rotate-password', 'app');
  await sites.must('east', 'backup', '--new-archive');
  const refused = await sites.command('west', 'promote', '--force');
  expect([refused.status, refused.output]).toEqual([1, expect.stringContaining('has begun archive')]);
  sites.forgetFolder();
  await sites.must('west', 'follow');
  await expectFollowed('new-archive');
  expect((await sites.url('west')).split('@')[0]).toBe((await sites.url('east')).split('@')[0]);
});

it('is promoted by force when the source and the store are gone', async () => {
  const expected = await sites.sql('east', allNotes);
  await docker('kill', ...(await sites.servers('east')));
  await sites.store.leave(sites.prefix('west'));
  const refused = await sites.command('west', 'promote', '--force');
  expect([refused.status, refused.output]).toEqual([1, expect.stringContaining('--allow-partial')]);
  const { output } = await sites.command('west', 'promote', '--force', '--allow-partial');
  expect(output).toMatch(/The last commit that cluster \S+ has is of 20[^]*may still accept writes/);
  expect(await sites.sql('west', allNotes)).toBe(expected);
});
