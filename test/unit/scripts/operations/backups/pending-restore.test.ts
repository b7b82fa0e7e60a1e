import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { restoreRequest } from '../../../../../cluster/settings/restore.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { currentArchive, keepArchive } from '../../../../../scripts/state/archives.js';
import {
  closeArchivesToRestore,
  expectNoRestore,
  pendingRestore,
} from '../../../../../scripts/operations/backups/pending-restore.js';
import { staleWarning } from '../../../../../scripts/operations/backups/restore-source.js';
import { container, fakeDocker, ok, state, stateLines } from '../../fakes.js';

const plain = hookCluster(parseSettings({}), 'image');
const restoring = { ...plain, restoreFrom: restoreRequest.parse({}) };
const archive = { name: 'pgraft-20260101-000000', encryption: 'key' };

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-pending-'));
  vi.stubEnv('PGRAFT_HOME', home);
  keepArchive('pgraft', archive);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

it('empty data never stands in for a requested restore', () => {
  expectNoRestore(plain);
  expect(() => {
    expectNoRestore(restoring);
  }).toThrow('no empty cluster is created');
});

it.each([
  ['is closed for a restore', restoring, 'none', undefined],
  ['stays open while there is data', restoring, 'present', archive],
  ['stays open without a restore', plain, 'none', archive],
] as const)('the archive %s', async (_, cluster, data, open) => {
  const answer = () => ok(stateLines(state({ data })));
  const docker = fakeDocker([container(1)], answer, { volumes: ['pgraft-primary-data'] });
  await closeArchivesToRestore(cluster, docker);
  expect(currentArchive('pgraft')).toEqual(open);
});

it('a restore is refused while dropDatabases has a name, unless the cluster has data', async () => {
  const dropping = hookCluster(parseSettings({ context: { dropDatabases: ['shop'] } }), 'image');
  const pending = async (data: 'none' | 'present') =>
    pendingRestore(
      { ...dropping, restoreFrom: restoring.restoreFrom },
      fakeDocker([container(1)], () => ok(stateLines(state({ data }))), { volumes: ['pgraft-primary-data'] }),
    );
  await expect(pending('none')).rejects.toThrow('which the restored cluster would drop again');
  expect(await pending('present')).toBeUndefined();
});

it('restoreFrom gets a warning once there is a later archive than it selects', () => {
  expect(staleWarning(restoring, { archive })).toBeUndefined();
  keepArchive('pgraft', { ...archive, name: 'pgraft-20260202-000000' });
  expect(staleWarning(restoring, { archive })).toContain('leaves out the later data in pgraft-20260202-000000');
  expect(staleWarning(plain, { archive })).toBeUndefined();
});
