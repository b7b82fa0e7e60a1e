/** When a standby cluster's server restarts itself for its source's limits. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { pollArchive } from '../../support/poll-archive.js';
import { docker } from '../../support/shell.js';
import { lastPoll, stopProcess } from './follower.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { TwoSites } from './two-sites.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;
let west: string;

async function archiveLimit(limit: number, note: string): Promise<void> {
  await sites.mustDeploy('east', { postgresSettings: { max_connections: limit } });
  await writeNote(sites, 'east', note);
  await sites.archive('east');
}

beforeAll(async () => {
  sites = await TwoSites.undeployed({ nodes: 1 });
  west = sites.server('west', 'primary');
  await sites.mustDeploy('east', { postgresSettings: { max_connections: 120 } });
  await followNotes(sites);
});
afterAll(async () => sites.close());

it('a paused replay stays paused after the source has lowered a limit', async () => {
  await archiveLimit(110, 'lowered');
  await sites.awaitAnswer('west', allNotes, 'first lowered');
  await docker('exec', west, 'pgraft-node', 'promotion', 'hold');
  await pollArchive([west]);
  expect(await sites.ask(west, "select pg_is_wal_replay_paused(), current_setting('max_connections')")).toBe('t|120');
  await docker('exec', west, 'pgraft-node', 'promotion', 'resume');
});

it('a forced promotion that meets the restart for a raised limit has the commits after it', async () => {
  await sites.awaitAnswer('west', allNotes, 'first lowered');
  // the shutdown waits for it
  const resumeCheckpointer = await stopProcess(sites, 'west', 'checkpointer');
  await archiveLimit(130, 'raised');
  await docker('kill', sites.server('east', 'primary'));
  const answer = async () => sites.ask(west, 'select 1');
  await eventually('the shutdown to begin', answer, (one) => one === undefined, 90_000);
  const endShutdown = async () => {
    const request = async () => lastPoll(sites, 'west');
    await eventually("the promotion's poll", request, (text) => text.startsWith('survey'), 90_000);
    await resumeCheckpointer();
  };
  await Promise.all([sites.must('west', 'promote', '--force'), endShutdown()]);
  expect(await sites.sql('west', allNotes)).toBe('first lowered raised');
});
