/** A planned promotion that is killed, finished or undone, and a demoted site that nothing revives. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker, run } from '../../support/shell.js';
import type { WriteLoad } from '../../support/write-load.js';
import { stallRaft } from './stall-raft.js';
import { expectOneWriter, TwoSites, type SiteName } from './two-sites.js';

vi.setConfig({ testTimeout: 20 * 60_000, hookTimeout: 10 * 60_000 });

/** In their order. The other servers may not have got the step when the first has done it. */
const steps = [
  'stage.:.asked',
  'demotion.:',
  'replica[12] pgraft-node demotion stop',
  'demotion archive',
  'stage.:.accepted',
  'promotion end',
  'donor.:',
  'promotion seed',
  'promotion join',
  'stage.:.done',
  'promotedAt',
  'backup-settings',
];

let sites: TwoSites;
let load: WriteLoad;

async function writable(site: SiteName): Promise<string[]> {
  const servers = await sites.servers(site);
  const answers = await Promise.all(servers.map(async (server) => sites.ask(server, 'select pg_is_in_recovery()')));
  return servers.filter((_, index) => answers[index] === 'f');
}

async function refusal(site: SiteName, ...args: string[]): Promise<string> {
  const { status, output } = await sites.command(site, ...args);
  expect(status, output).toBe(1);
  return output;
}

beforeAll(async () => {
  sites = await TwoSites.open();
  await sites.sql('east', 'create table filler as select n, repeat(md5(n::text), 31) from generate_series(1, 90000) n');
  await sites.mustDeploy('west', sites.standby('west'));
  load = await sites.beginWrites();
});
afterAll(async () => {
  await (load as WriteLoad | undefined)?.end();
  await sites.close();
});

it('has every server of the source write its pages before the pause', async () => {
  const before = await sites.sql('east', 'select pg_current_wal_lsn()');
  await sites.killAfter('stage.:.asked', 'west', 'promote');
  expect((await sites.command('west', 'status')).output).toMatch(/a promotion has begun.*--undo/);
  const isWritten = `select redo_lsn >= '${before}' from pg_control_checkpoint()`;
  const servers = await sites.servers('east');
  expect(await Promise.all(servers.map(async (server) => sites.ask(server, isWritten)))).toEqual(['t', 't', 't']);
});

it('is not undone while a server of the target is silent, and abandons no WAL when the old primary answers slowly', async () => {
  const primary = await sites.app.primary(sites.prefix('east'));
  await sites.killAfter('demotion archive', 'west', 'promote');
  const silent = sites.server('west', 'replica2');
  await docker('stop', silent);
  expect(await refusal('west', 'promote', '--undo')).toContain('has to answer');
  expect([await writable('east'), await writable('west')]).toEqual([[], []]);
  await docker('start', silent);
  const acknowledged = load.acknowledged;
  const [output] = await Promise.all([sites.must('west', 'promote', '--undo'), stallRaft(primary)]);
  expect(output).toContain('accepts writes again');
  expect(await writable('east')).toEqual([primary]);
  await eventually(
    'a write',
    () => load.acknowledged,
    (count) => count > acknowledged,
    30_000,
  );
  await sites.expectAllWrites('east', load);
  expect(await writable('west')).toEqual([]);
});

it('is finished after a kill at each step, with one site that acknowledges', async () => {
  const began = performance.now();
  for (const step of steps) {
    await sites.killAfter(step, 'west', 'promote');
    if (step === 'promotion end') expect(await refusal('west', 'promote', '--undo')).toContain('cannot be undone');
    if (step === 'promotion seed') await docker('restart', '--time=0', ...(await sites.servers('west')));
  }
  await sites.must('west', 'promote');
  await expectOneWriter('west', load, began);
  await sites.expectAllWrites('west', load);
  await sites.must('west', 'verify');
});

it('neither a restart, start, recover nor a replaced server makes the demoted site writable', async () => {
  const servers = await sites.servers('east');
  await docker('restart', ...servers);
  for (const args of [['status'], ['start'], ['recover', 'primary']])
    expect(await refusal('east', ...args)).toContain(`demoted in favour of cluster ${sites.prefix('west')}`);
  expect((await run('docker', ['exec', sites.server('east', 'primary'), 'pgraft-node', 'recover'])).stderr).toContain(
    'demoted',
  );
  await docker('rm', '--force', sites.server('east', 'replica1'), sites.server('east', 'replica2'));
  await docker('volume', 'rm', sites.server('east', 'replica1-data'), sites.server('east', 'replica2-data'));
  expect((await sites.deploy('east', {})).output).toContain('is demoted in favour of');
  expect(await writable('east')).toEqual([]);
});

it('nor does restoreFrom after all its volumes are lost, and standbyOf brings it back as a standby', async () => {
  await docker('rm', '--force', ...(await sites.servers('east')));
  const volumes = await docker('volume', 'ls', '--quiet', '--filter', `label=pgraft.cluster=${sites.prefix('east')}`);
  await docker('volume', 'rm', ...volumes.split('\n'));
  const refused = await sites.deploy('east', { restoreFrom: { to: 'latest' } });
  expect([refused.status, refused.output.replaceAll(/\s+/g, ' ')]).toEqual([
    1,
    expect.stringContaining('a restore must not make it accept writes'),
  ]);
  expect(await writable('east')).toEqual([]);
  await sites.mustDeploy('east', { ...sites.standby('east'), beginEmpty: 'its volumes are lost' });
  await sites.must('east', 'status');
});

it('is finished with another donor if that has failed, and it follows later', async () => {
  const began = performance.now();
  const failed = sites.server('east', 'primary');
  await sites.killAfter('promotion seed', 'east', 'promote');
  await docker('kill', failed);
  expect(await refusal('east', 'promote')).toContain(`is promoted, but ${failed} does not run`);
  await expectOneWriter('east', load, began);
  await sites.must('east', 'start');
  await sites.expectAllWrites('east', load);
  await sites.must('east', 'verify');
});
