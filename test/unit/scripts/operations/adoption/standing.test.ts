import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { programVersion } from '../../../../../base/version.mjs';
import { rememberedSettingsPath } from '../../../../../cluster/settings/load.js';
import { lockInfoPath, statePath } from '../../../../../cluster/state-path.js';
import * as records from '../../../../../scripts/access/server-records.js';
import { changeRecord, rememberSettings } from '../../../../../scripts/state/deploy-record.js';
import { clusterDirectory, projectDirectory, writePrivateFile } from '../../../../../scripts/lib/paths.js';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { markDeploy, markFinished } from '../../../../../scripts/operations/adoption/last-deploy.js';
import { takeRemembered } from '../../../../../scripts/operations/adoption/remembered-settings.js';
import { isNewToFolder, readStanding } from '../../../../../scripts/operations/adoption/standing.js';
import { dockerAnswering } from '../../fakes.js';

vi.mock('../../../../../scripts/access/server-records.js', { spy: true });

/** No real cluster has this name. */
const prefix = 'unit-test-standing';
const [folder, copy] = [clusterDirectory(prefix), clusterDirectory(`${prefix}-copy`)];
const state = statePath(projectDirectory, prefix);
const onServers = new Map<string, unknown>();

const docker = dockerAnswering(([command]) => {
  const name = { ps: 'server', network: 'network' }[command ?? ''];
  return name === undefined ? '' : `${name}\t${name}-id\t${prefix}\n`;
});
const kind = async () => (await readStanding(prefix, docker)).kind;

function writeState(serial: number, ids = ['network-id', 'server-id'], lineage = 'first', marker?: string): void {
  const resource = (type: string, name: string, id: string) => ({ type, name, instances: [{ attributes: { id } }] });
  const resources = ids.map((id) => resource('docker_container', id, id));
  if (marker !== undefined) resources.push(resource('terraform_data', 'marker', marker));
  writePrivateFile(state, JSON.stringify({ lineage, serial, resources }));
}

/** Runs `work` in a copy of the folder. */
async function elsewhere(work: () => Promise<void>): Promise<void> {
  cpSync(folder, copy, { recursive: true });
  await work();
  rmSync(folder, { recursive: true });
  cpSync(copy, folder, { recursive: true });
}

beforeEach(() => {
  onServers.clear();
  vi.mocked(records.readServerRecords).mockResolvedValue({
    hasServers: true,
    marksOf: () => [],
    majorityWith: () => undefined,
    get: ({ name }) => onServers.get(name) as never,
  });
  vi.mocked(records.writeServerRecord).mockImplementation(async (_prefix, _docker, { name }, value) =>
    Promise.resolve(void onServers.set(name, value)),
  );
  vi.mocked(records.updateServerRecord).mockImplementation(async (_prefix, _docker, kind, update) =>
    records.writeServerRecord(prefix, docker, kind, await update(onServers.get(kind.name))),
  );
  writeState(10);
  changeRecord(prefix, { version: programVersion() });
});
afterEach(() => {
  for (const directory of [folder, copy]) rmSync(directory, { recursive: true, force: true });
});

describe('a folder', () => {
  it('has deployed last until another one deploys, even if its own deploy is unfinished', async () => {
    await markDeploy(prefix, docker);
    changeRecord(prefix, { unfinished: true });
    expect(await kind()).toBe('last');
    await elsewhere(async () => markDeploy(prefix, docker));
    expect(await kind()).toBe('behind');
  });

  it('has still deployed last when the servers have not taken its id', async () => {
    await markDeploy(prefix, docker);
    vi.mocked(records.writeServerRecord).mockRejectedValue(new records.RecordsUnansweredError('no majority'));
    await markDeploy(prefix, docker);
    expect(await kind()).toBe('last');
  });

  it('is behind if its state alone is older, of another lineage, or gone', async () => {
    await markDeploy(prefix, docker);
    writeState(9);
    expect(await kind()).toBe('behind');
    writeState(11, undefined, 'other');
    expect(await kind()).toBe('behind');
    rmSync(state);
    expect(await kind()).toBe('behind');
  });

  it('is behind, as is the other, if that has deployed between its plan and its apply', async () => {
    await markDeploy(prefix, docker);
    await markFinished(prefix, 'hash', docker);
    expect(await kind()).toBe('last');
    await markDeploy(prefix, docker);
    await elsewhere(async () => markDeploy(prefix, docker));
    const other = (await readStanding(prefix, docker)).last;
    expect(other).toMatchObject({ finished: 'hash' });
    await markFinished(prefix, 'hash', docker);
    expect(await kind()).toBe('behind');
    expect((await readStanding(prefix, docker)).last?.id).not.toBe(other?.id);
  });

  it("is never behind a cluster of a user's stack", async () => {
    await markDeploy(prefix, docker);
    onServers.set('declaration', { cluster: { ownStack: true } });
    rmSync(folder, { recursive: true });
    expect(await kind()).toBe('unknown');
  });
});

describe('a folder that is behind', () => {
  const isNew = async () => isNewToFolder(prefix, { kind: 'behind', identity: 'theirs' }, docker);

  it.each([
    ['their marker', false, ['former-id'], 'theirs'],
    ['their network', false, ['network-id'], 'never given to them'],
    ['neither, and no marker', true, ['former-id'], undefined],
    ['nothing', true, [], undefined],
  ])('and has %s is new to the servers: %s', async (_, expected, ids, marker) => {
    writeState(10, ids, undefined, marker);
    expect(await isNew()).toBe(expected);
  });

  it('is refused with the state of another cluster', async () => {
    writeState(10, ['former-id'], undefined, 'ours');
    await expect(isNew()).rejects.toThrow(/another cluster .* \(id theirs\) .* \(id ours\).* npm run adopt/);
  });
});

describe('the folder of a cluster of a release', () => {
  it('is behind if its state lacks a container, unless a deploy was killed here', async () => {
    expect(await kind()).toBe('unknown');
    writeState(10, ['network-id']);
    expect(await kind()).toBe('behind');
    writeFileSync(lockInfoPath(state), '');
    expect(await kind()).toBe('last');
  });

  it('claims nothing without a state', async () => {
    rmSync(state);
    expect(await kind()).toBe('unknown');
  });
});

describe('settings.json', () => {
  const path = rememberedSettingsPath(projectDirectory, prefix);
  const taken = async () => {
    takeRemembered(prefix, await readStanding(prefix, docker), lineReport(vi.fn()));
    return JSON.parse(readFileSync(path, 'utf8')) as unknown;
  };

  it('may be edited where the last deploy was made, and comes back if it is missing', async () => {
    rememberSettings(prefix, { nodes: 5 });
    await markDeploy(prefix, docker);
    rememberSettings(prefix, { nodes: 7 });
    expect(await taken()).toEqual({ nodes: 7 });
    rmSync(path);
    expect(await taken()).toEqual({ nodes: 5 });
  });

  it.each([
    ['17.9-1', '17.10-1'],
    ['17.11-1', '17.11-1'],
  ])('gives way to that of the last deploy; of release %s and 17.10-1 the newer stays', async (here, kept) => {
    await elsewhere(async () => {
      rememberSettings(prefix, { nodes: 5, postgresRelease: '17.10-1' });
      await markDeploy(prefix, docker);
    });
    rememberSettings(prefix, { nodes: 1, postgresPort: 6000, postgresRelease: here });
    expect(await taken()).toEqual({ nodes: 5, postgresRelease: kept });
  });
});
