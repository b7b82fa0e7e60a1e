/** A promotion is undone while one server of the source is at fault. The tests follow each other. */
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { positionOf } from '../../../scripts/lib/lsn.js';
import { readPosition } from '../../../scripts/operations/recovery/survey.js';
import { eventually } from '../../support/eventually.js';
import { docker } from '../../support/shell.js';
import { allNotes, followNotes, writeNote } from './notes.js';
import { stallRaft } from './stall-raft.js';
import { TwoSites } from './two-sites.js';
import { writeWalUntilStop } from './wal-writer.js';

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

async function endOfWal(server: string): Promise<number> {
  return positionOf(readPosition(await docker('exec', server, 'pgraft-node', 'position'))?.lsn ?? '');
}

/** @param absent misses the note and the demotion: afterwards it has the oldest WAL, and runs without a mark */
async function demoteWithPrimaryAhead(note: string, absent?: string): Promise<void> {
  if (absent !== undefined) await docker('stop', absent);
  await writeNote(sites, 'east', note);
  await writeWalUntilStop(primary);
  await sites.killAfter('demotion archive', 'west', 'promote');
  if (absent !== undefined) await docker('start', absent);
  const standbys = (await sites.servers('east')).filter((server) => server !== primary);
  expect(await endOfWal(primary)).toBeGreaterThan(Math.max(...(await Promise.all(standbys.map(endOfWal)))));
}

it('a standby that has missed the demotion elects no server that lacks archived WAL', async () => {
  await demoteWithPrimaryAhead('missed', standby);
  await Promise.all([undo(), stallRaft(primary)]);
  await writeNote(sites, 'east', 'undone');
  await sites.archive('east');
  await sites.awaitAnswer('west', allNotes, 'first missed undone');
});

it('a standby that cannot write its mark does not keep the source down', async () => {
  const aside = '/var/lib/postgresql/cluster/demoted.new';
  await docker('exec', standby, 'mkdir', aside);
  await demoteWithPrimaryAhead('unwritable', standby);
  expect(await undo()).toContain(`not every server has stopped before the election (${standby}:`);
  await docker('exec', standby, 'rmdir', aside);
  await writeNote(sites, 'east', 'undone');
  await sites.archive('east');
  // its vote may have abandoned archived WAL
  await sites.must('west', 'follow', '--again');
  await sites.awaitAnswer('west', allNotes, 'first missed undone unwritable undone');
});

it('the others elect a primary if the newest server does not start', async () => {
  await demoteWithPrimaryAhead('acknowledged');
  const state = async () => docker('exec', primary, 'pgraft-node', 'state');
  await eventually(`${primary} to wait`, state, (text) => text.includes('phase=waiting'), 30_000);
  const signalEntryPoint = async (signal: string) => docker('exec', primary, 'pkill', signal, '--oldest', '--parent=1');
  const resumeAfterElection = async () => {
    const elected = async () => sites.app.primary(sites.prefix('east')).catch(() => undefined);
    expect(await eventually('a primary', elected, Boolean, 240_000)).not.toBe(primary);
    await signalEntryPoint('-CONT');
  };
  await signalEntryPoint('-STOP');
  const [output] = await Promise.all([undo(), resumeAfterElection()]);
  expect(output).toMatch(new RegExp(`warning: waited .* for ${primary} to start`));
  await writeNote(sites, 'east', 'undone');
  expect(await sites.sql('east', allNotes)).toContain('acknowledged undone');
});
