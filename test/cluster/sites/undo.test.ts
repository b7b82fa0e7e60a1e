/** A promotion is undone while one server of the source is at fault. The tests follow each other. */
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { stallRaft } from './stall-raft.js';
import { TwoSites } from './two-sites.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 10 * 60_000 });

let sites: TwoSites;
let primary: string;
let standby: string;

beforeAll(async () => {
  sites = await TwoSites.open();
  await followNotes(sites);
});
beforeEach(async () => {
  primary = await sites.app.primary(sites.prefix('east'));
  standby = (await sites.servers('east')).find((server) => server !== primary) ?? '';
  await sites.killAfter('demotion.:', 'west', 'promote');
});
afterAll(async () => {
  await sites.close();
});

const undo = async () => sites.must('west', 'promote', '--undo');

/** Afterwards it has the oldest WAL, and runs without a mark. */
async function demoteWithoutStandby(note: string): Promise<void> {
  await docker('stop', standby);
  await writeNote(sites, 'east', note);
  await sites.killAfter('demotion archive', 'west', 'promote');
  await docker('start', standby);
}

it('a standby that has missed the demotion does not elect without the newest server', async () => {
  await demoteWithoutStandby('missed');
  await Promise.all([undo(), stallRaft(primary)]);
  expect(await sites.app.primary(sites.prefix('east'))).toBe(primary);
  await writeNote(sites, 'east', 'undone');
  await sites.archive('east');
  await sites.awaitAnswer('west', allNotes, 'first missed undone');
});

it('a standby that cannot write its mark does not keep the source down', async () => {
  const aside = '/var/lib/postgresql/cluster/demoted.new';
  await docker('exec', standby, 'mkdir', aside);
  await demoteWithoutStandby('unwritable');
  expect(await undo()).toContain(`not every server has stopped before the election (${standby}:`);
  await docker('exec', standby, 'rmdir', aside);
  await writeNote(sites, 'east', 'undone');
  await sites.archive('east');
  // its vote may have abandoned archived WAL
  await sites.must('west', 'follow', '--again');
  await sites.awaitAnswer('west', allNotes, 'first missed undone unwritable undone');
});

it('the others elect a primary if the newest server does not start', async () => {
  await writeNote(sites, 'east', 'acknowledged');
  await sites.stopDemoted('east');
  const signalEntryPoint = async (signal: string) => docker('exec', primary, 'pkill', signal, '--oldest', '--parent=1');
  const resumeAfterElection = async () => {
    const elected = async () => sites.app.primary(sites.prefix('east')).catch(() => undefined);
    expect(await eventually('a primary', elected, Boolean, 240_000)).not.toBe(primary);
    await signalEntryPoint('-CONT');
  };
  await signalEntryPoint('-STOP');
  await Promise.all([undo(), resumeAfterElection()]);
  await writeNote(sites, 'east', 'undone');
  expect(await sites.sql('east', allNotes)).toContain('acknowledged undone');
});
