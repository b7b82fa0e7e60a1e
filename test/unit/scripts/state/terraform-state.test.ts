import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lockInfoPath, statePath } from '../../../../cluster/state-path.js';
import { backUpState, deployedIds, foreignObjects, otherClusters } from '../../../../scripts/state/terraform-state.js';
import { fakeClock } from '../fakes.js';

describe('deployedIds', () => {
  let directory: string;
  let path: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-state-'));
    path = join(directory, 'terraform.cluster.tfstate');
  });
  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  it('are those of Docker objects, hooks left out', async () => {
    const instance = (id: string | null) => ({ schema_version: 2, attributes: { id, name: 'any' } });
    const resources = [
      { mode: 'managed', type: 'docker_container', name: 'primary', instances: [instance('c1'), instance('c2')] },
      { mode: 'managed', type: 'docker_volume', name: 'primary_data', instances: [instance('pgraft-primary-data')] },
      { mode: 'managed', type: 'docker_network', name: 'network', instances: [instance(null)] },
      { mode: 'managed', type: 'terraform_data', name: 'leave1', instances: [instance('7f')] },
    ];
    writeFileSync(path, JSON.stringify({ version: 4, serial: 9, resources }));
    expect(await deployedIds(path)).toEqual(new Set(['c1', 'c2', 'pgraft-primary-data']));
  });

  it('are none without a state, and after a destroy', async () => {
    expect(await deployedIds(path)).toEqual(new Set());
    writeFileSync(path, JSON.stringify({ version: 4, resources: [] }));
    expect(await deployedIds(path)).toEqual(new Set());
  });

  it('are none while the first deploy of all has only locked its state', async () => {
    writeFileSync(path, '');
    expect(await deployedIds(path, fakeClock())).toEqual(new Set());
  });

  it('are not taken for none while a later one writes', async () => {
    writeFileSync(path, '');
    writeFileSync(`${path}.backup`, '{"resources": []}');
    await expect(deployedIds(path, fakeClock())).rejects.toThrow('waited 2s for a complete Terraform state');
  });

  it.each(['{', '{"resources": [{}]}'])('are not guessed from a damaged state: %j', async (text) => {
    writeFileSync(path, text);
    await expect(deployedIds(path, fakeClock())).rejects.toThrow(`${path} is damaged`);
  });

  it('are not taken for none where OpenTofu has encrypted the state', async () => {
    writeFileSync(
      path,
      JSON.stringify({ serial: 3, lineage: 'a', encrypted_data: 'c2VjcmV0', encryption_version: 'v0' }),
    );
    const reading = deployedIds(path, fakeClock());
    await expect(reading).rejects.toThrow(`${path} is encrypted (TF_ENCRYPTION of OpenTofu)`);
    await expect(reading).rejects.toThrow(
      `Move the files terraform.*.tfstate away from ${directory} and run npm run adopt`,
    );
  });

  it('are read once Terraform has written the state to its end', async () => {
    const whole = JSON.stringify({
      resources: [{ type: 'docker_network', instances: [{ attributes: { id: 'n1' } }] }],
    });
    writeFileSync(path, whole.slice(0, 20));
    const clock = fakeClock();
    const sleep = async (ms: number) => {
      writeFileSync(path, whole);
      return clock.sleep(ms);
    };
    expect(await deployedIds(path, { ...clock, sleep })).toEqual(new Set(['n1']));
  });
});

describe('a state that a killed Terraform left truncated', () => {
  const whole = JSON.stringify({ resources: [{ type: 'docker_network', instances: [{ attributes: { id: 'n1' } }] }] });
  const half = whole.slice(0, 20);
  const nobody = () => false;
  let root: string;
  let path: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'pgraft-state-'));
    path = statePath(root, 'pgx');
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, whole);
    writeFileSync(lockInfoPath(path), '{}');
  });
  afterEach(() => {
    rmSync(root, { recursive: true });
  });

  it.each([half, ''])('is replaced by the last hook’s backup: %j', async (left) => {
    await backUpState('pgx', root);
    writeFileSync(path, left);
    expect(await deployedIds(path, fakeClock(), nobody)).toEqual(new Set(['n1']));
    expect(readFileSync(path, 'utf8')).toBe(whole);
  });

  it('is no state that OpenTofu has encrypted, which stays as it is', async () => {
    const encrypted = JSON.stringify({ serial: 3, encrypted_data: 'c2VjcmV0' });
    writeFileSync(path, encrypted);
    await expect(deployedIds(path, fakeClock(), nobody)).rejects.toThrow('is encrypted');
    expect(readFileSync(path, 'utf8')).toBe(encrypted);
  });

  it('is removed when there is no backup: nothing had been created', async () => {
    writeFileSync(path, half);
    expect(await deployedIds(path, fakeClock(), nobody)).toEqual(new Set());
    expect(existsSync(path)).toBe(false);
  });

  it.each([
    ['while a Terraform works here', () => true, whole],
    ['when the backup is damaged, too', nobody, half],
  ])('stays %s, and is named', async (_, isWorking, backup) => {
    writeFileSync(`${path}.backup`, backup);
    writeFileSync(path, half);
    await expect(deployedIds(path, fakeClock(), isWorking)).rejects.toThrow(`${path} is damaged`);
    expect(readFileSync(path, 'utf8')).toBe(half);
  });
});

describe('foreignObjects', () => {
  const object = (type: string, name: string) => ({ type, name, id: `id of ${name}` });

  it('are none in the state of the cluster itself, whose image all clusters share', () => {
    const own = [
      object('docker_container', 'pgraft-primary'),
      object('docker_volume', 'pgraft-primary-data'),
      object('docker_image', 'postgres-pgraft:17-0a1b2c3d4e5f'),
    ];
    expect(foreignObjects(own, 'pgraft')).toEqual([]);
  });

  it('are those of another cluster, and what no stack of ours declares', () => {
    const others = [object('docker_container', 'shop-primary'), object('aws_instance', '')];
    expect(foreignObjects(others, 'pgraft')).toEqual(['docker_container shop-primary', 'aws_instance id of ']);
  });
});

const one = (type: string, name: string) => ({ type, name: 'x', instances: [{ attributes: { id: name, name } }] });

describe('otherClusters', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'pgraft-others-'));
  });
  afterEach(() => {
    rmSync(root, { recursive: true });
  });

  const state = (prefix: string, text: string) => {
    mkdirSync(join(root, '.pgraft', prefix), { recursive: true });
    writeFileSync(join(root, '.pgraft', prefix, 'terraform.cluster.tfstate'), text);
  };

  it('are those whose state still has containers or volumes', async () => {
    const resources = [one('docker_container', 'shop-primary'), one('docker_volume', 'shop-primary-data')];
    state('shop', JSON.stringify({ version: 4, resources }));
    state('pgraft', JSON.stringify({ version: 4, resources: [one('docker_container', 'pgraft-primary')] }));
    state('gone', JSON.stringify({ version: 4, resources: [] }));
    mkdirSync(join(root, '.pgraft', 'empty'));
    expect(await otherClusters('pgraft', root)).toEqual([
      { prefix: 'shop', servers: ['shop-primary'], volumes: ['shop-primary-data'] },
    ]);
  });

  it('are none where nothing was ever deployed', async () => {
    expect(await otherClusters('pgraft', root)).toEqual([]);
  });
});
