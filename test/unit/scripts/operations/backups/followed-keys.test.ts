import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { writeSite } from '../../../../../scripts/access/site.js';
import { pullArchives } from '../../../../../scripts/operations/backups/archive-record.js';
import {
  followedKeysPath,
  keepFollowedKey,
  readFollowedKeys,
} from '../../../../../scripts/operations/backups/followed-keys.js';
import { FakeVolumes } from '../../fake-volumes.js';

let home: string;
let servers: FakeVolumes;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-keys-'));
  vi.stubEnv('PGRAFT_HOME', home);
  servers = new FakeVolumes('west').add([1, 2, 3]);
});
afterEach(() => {
  vi.unstubAllEnvs();
  servers.close();
  rmSync(home, { recursive: true });
});

const following = (source: string, key: string) => ({
  source,
  archive: { name: `${source}-${key}`, encryption: key },
  copy: 'a',
});

async function pulled(source: string): Promise<string[]> {
  await pullArchives({ prefix: 'west', docker: servers.docker });
  return readFollowedKeys('west', source).map(({ encryption }) => encryption);
}

it('servers with only the record of the site, as those of 0.2.0, give their key to a private file', async () => {
  await writeSite('west', servers.docker, { following: following('east', '1') });
  expect(await pulled('east')).toEqual(['1']);
  expect(statSync(followedKeysPath('west', 'east')).mode & 0o777).toBe(0o600);
});

it('the servers keep each key once, by its source', async () => {
  for (const one of [following('east', '1'), following('north', '2'), following('east', '3'), following('east', '1')])
    await keepFollowedKey('west', servers.docker, one);
  expect([await pulled('east'), await pulled('north')]).toEqual([['1', '3'], ['2']]);
});

it('the file keeps the keys of a former cluster of that name', async () => {
  await keepFollowedKey('west', servers.docker, following('east', '1'));
  await pulled('east');
  await writeSite('west', servers.add([1, 2, 3]).docker, { following: following('east', '2') });
  expect(await pulled('east')).toEqual(['1', '2']);
});
