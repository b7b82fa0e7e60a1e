import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { recordPath } from '../../../../cluster/cluster-record.js';
import { isHalfway, modeOf, readMode, type Mode, type ModeFacts } from '../../../../scripts/access/mode.js';
import type { Mark } from '../../../../scripts/access/image/volume-reading.js';
import { writeSite, type Following, type Site } from '../../../../scripts/access/site.js';
import { projectDirectory } from '../../../../scripts/lib/paths.js';
import { machinesIn } from '../fake-machines.js';
import { FakeVolumes } from '../fake-volumes.js';

const following = { source: 'east' } as Following;
const demotion = { id: 'a', target: 'west', voters: [1, 2, 3] };
const promotion = (stage: 'asked' | 'accepted' | 'done') => ({ id: 'a', source: 'east', stage });
const unfinished = { firstDeploy: { attempt: 1, finished: false } };
const restore = { ...unfinished, restore: { to: 'latest', allowPartial: false, restorePoint: false } };

const voters = (...marks: Mark[][]) => marks.map((own) => ({ votes: true, marks: own }));

function facts(site: Site, rest: Partial<ModeFacts> = {}): ModeFacts {
  return { servers: voters([], [], []), records: { site, isDeclared: false }, local: {}, ...rest };
}

describe('the mode', () => {
  const declared = { records: { site: {}, isDeclared: true } };

  it.each<[string, Mode, ModeFacts]>([
    ['no server', 'absent', facts({}, { servers: [], local: unfinished })],
    ['no majority', 'unknown', facts({}, { records: undefined, local: restore })],
    ['a release without records', 'serving', facts({})],
    ['a first deploy', 'forming', facts({}, { local: unfinished })],
    ['a restore that has created nothing yet', 'restoring', facts({}, { servers: [], local: restore })],
    ['a restore', 'restoring', facts({}, { local: restore })],
    ['a restore that another checkout has finished', 'serving', facts({}, { ...declared, local: restore })],
    ['the first deploy of a standby cluster', 'following', facts({ following }, { local: unfinished })],
    ['a promotion that can be undone', 'following', facts({ following, promotion: promotion('asked') })],
    ['an accepted promotion', 'promoting', facts({ following, promotion: promotion('accepted') })],
    ['a takeover that is complete', 'serving', facts({ promotion: promotion('done') })],
    ['a demotion', 'demoted', facts({ demotion })],
    ['a server that missed a promotion', 'serving', facts({}, { servers: voters([], [], ['following']) })],
    ['an undecided upgrade', 'upgrading', facts({}, { ...declared, servers: voters([], [], ['upgrade']) })],
  ])('with %s is %s', (_, mode, given) => {
    expect(modeOf(given)).toBe(mode);
  });

  it('is halfway while a majority of the voters has no mark', () => {
    const halfway = (servers: ModeFacts['servers']) => isHalfway(facts({ demotion }, { servers }));
    const report = { votes: false, marks: ['demoted'] } as const;
    expect(halfway(voters([], [], ['demoted']))).toBe(true);
    expect(halfway(voters([], ['demoted'], ['demoted']))).toBe(false);
    expect(halfway(voters([], ['demoted']))).toBe(false);
    expect(halfway([...voters([], [], ['demoted']), report, report])).toBe(true);
    expect(isHalfway(facts({}))).toBe(false);
  });
});

describe('the reading, in a real shell,', () => {
  const prefix = 'mode';
  let servers: FakeVolumes;

  beforeEach(() => {
    servers = new FakeVolumes(prefix).add([1, 2, 3]);
    vi.stubEnv('PGRAFT_HOME', servers.path(0));
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    servers.close();
  });

  function write(path: string, text = ''): void {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  function mark(file: string): void {
    for (const id of [1, 2, 3]) write(servers.path(id, file));
  }

  const read = async (onlyRunning = false) => readMode(prefix, servers.docker, { onlyRunning });

  it.each([
    ['cluster/demoted', 'volume/modes.sh', /demoted_file="\$cluster_dir\/demoted"/],
    [
      'cluster/follow/source',
      'volume/modes.sh',
      /follow_dir="\$cluster_dir\/follow"[^]*source_file="\$follow_dir\/source"/,
    ],
  ])('finds the mark %s of %s, with one command a server', async (file, script, definition) => {
    expect(readFileSync(join(projectDirectory, 'images/server/node', script), 'utf8')).toMatch(definition);
    await writeSite(prefix, servers.docker, { demotion });
    expect(await read()).toMatchObject({ mode: 'demoted', isHalfway: true });
    mark(file);
    servers.calls.length = 0;
    expect(await read()).toEqual({ mode: 'demoted', isHalfway: false, site: { demotion } });
    expect(servers.calls).toEqual(['exec 1', 'exec 2', 'exec 3']);
  });

  it('finds an upgrade until it is committed', async () => {
    mark('18/upgrade/marked');
    expect((await read()).mode).toBe('upgrading');
    mark('18/main/PG_VERSION');
    expect((await read()).mode).toBe('serving');
  });

  it('reads stopped servers, unless it may start no container', async () => {
    await writeSite(prefix, servers.docker, { demotion });
    servers.conditions.set(2, 'stopped').set(3, 'stopped');
    servers.calls.length = 0;
    expect((await read(true)).mode).toBe('unknown');
    expect(servers.calls).toEqual(['exec 1']);
    expect((await read()).mode).toBe('demoted');
  });

  it('does not take a machine that gives no answer for an empty one', async () => {
    const machines = machinesIn({ 1: 'active' }).map((one) => ({ ...one, problem: 'it does not answer' }));
    const objects = { containers: [], volumes: [], networks: [] };
    const modeWith = async (rest: object) => readMode(prefix, servers.docker, { objects: { ...objects, ...rest } });
    expect((await modeWith({ machines })).mode).toBe('unknown');
    expect((await modeWith({})).mode).toBe('absent');
  });

  it("takes this checkout's record, and does without a damaged one", async () => {
    write(recordPath(projectDirectory, prefix), JSON.stringify(unfinished));
    expect((await read()).mode).toBe('forming');
    write(recordPath(projectDirectory, prefix), '{');
    expect((await read()).mode).toBe('serving');
  });
});
