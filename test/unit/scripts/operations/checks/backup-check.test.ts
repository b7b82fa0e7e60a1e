/** A new cluster on machines must have backups with a recipient, or say that it wants none. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Marker } from '../../../../../cluster/marker.js';
import { restoreRequest } from '../../../../../cluster/settings/restore.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { openDocker, type Docker } from '../../../../../scripts/access/docker.js';
import { rules } from '../../../../../scripts/operations/checks/rules.js';
import { walkRules } from '../../../../../scripts/operations/checks/walk-rules.js';
import { settingsForDestroy } from '../../../../../scripts/operations/deploy/destroy-settings.js';
import { beginFirstDeploy, changeRecord, finishFirstDeploy } from '../../../../../scripts/state/deploy-record.js';
import { clusterOn, hostsIn, prefix, three, threeMachines } from '../../fake-machines.js';
import { idleEngines } from '../../fakes.js';
import { pendingDeploy } from './pending.js';

const s3 = { bucket: 'shop', endpoint: 's3.example.com' };
const recipients = [await identityToRecipient(await generateIdentity())];
const [silent, keyless] = [clusterOn(threeMachines), clusterOn(threeMachines, { backup: { s3 } })];
const formed = { id: 'ours', mayBeginEmpty: false, objects: [] };

interface Found {
  readonly volumes?: string[];
  readonly marker?: Marker;
}

async function refusalsOf(cluster: HookCluster, { volumes = [], marker }: Found = {}): Promise<readonly string[]> {
  const docker: Docker = {
    ...openDocker(idleEngines),
    objects: async () => Promise.resolve({ containers: [], volumes, networks: [] }),
  };
  const deploy = await pendingDeploy({ cluster, docker, marker: async () => Promise.resolve(marker) });
  const own = rules.filter(({ name }) => name === 'backup choice');
  return (await walkRules(own, deploy)).refusals;
}

beforeEach(() => {
  const home = mkdtempSync(join(tmpdir(), 'pgraft-backup-check-'));
  vi.stubEnv('PGRAFT_HOME', home);
  return () => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  };
});

describe('a deploy that creates empty data on machines', () => {
  it('is refused if it does not mention backup, with the answer in the form of its settings', async () => {
    expect(await refusalsOf(silent)).toEqual([expect.stringMatching(/do not mention backup.*PGRAFT_BACKUP=false/)]);
    expect(await refusalsOf({ ...silent, ownStack: true })).toEqual([
      expect.stringMatching(/set backup: false\. .*recover.*set restoreFrom/),
    ]);
  });

  it('is refused if its backups have no recipient', async () => {
    expect(await refusalsOf(keyless)).toEqual([expect.stringMatching(/has no recipients.*age-keygen/)]);
  });

  it('is refused also when beginEmpty replaces a lost cluster', async () => {
    expect(await refusalsOf(silent, { marker: { ...formed, mayBeginEmpty: true } })).toHaveLength(1);
  });

  it.each([false, { s3, recipients }])('goes ahead with backup: %j', async (backup) => {
    expect(await refusalsOf(clusterOn(threeMachines, { backup }))).toEqual([]);
  });
});

describe.each([
  ['without backup', silent],
  ['without recipients', keyless],
])('a cluster %s is not refused', (_, cluster) => {
  it.each<[string, Partial<HookCluster>, Found]>([
    ['on one machine', { machines: undefined }, {}],
    ['as a standby cluster', { standbyOf: { cluster: 'east' } }, {}],
    ['with restoreFrom', { restoreFrom: restoreRequest.parse({}) }, { marker: { ...formed, mayBeginEmpty: true } }],
    ['once it has formed', {}, { marker: formed }],
    ['if it has a volume that no state knows, as a copy or before adopt', {}, { volumes: [`${prefix}-replica1-data`] }],
  ])('%s', async (_, declared, found) => {
    expect(await refusalsOf({ ...cluster, ...declared }, found)).toEqual([]);
  });

  it('during the command restore', async () => {
    changeRecord(prefix, { restore: restoreRequest.parse({}) });
    expect(await refusalsOf(cluster)).toEqual([]);
  });

  it('when its first deploy is resumed', async () => {
    beginFirstDeploy(prefix);
    expect(await refusalsOf(cluster)).toEqual([]);
  });
});

it('a destroy leaves the protection out only while the first deploy is unfinished', () => {
  const isProtected = () =>
    settingsForDestroy(parseSettings({ context: { prefix, hosts: hostsIn(three) } })).protectData;
  expect(isProtected()).toBe(true);
  beginFirstDeploy(prefix);
  expect(isProtected()).toBe(false);
  finishFirstDeploy(prefix);
  expect(isProtected()).toBe(true);
});
