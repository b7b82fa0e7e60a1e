/** The embedded provider under a real Terraform and a real engine, one story from the first apply to the destroy. */
import { rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removeObjectsWith } from '../support/docker-objects.js';
import { goDeadline } from './go-build.js';
import { docker, Workbench } from './workbench.js';

const one = 'docker_container.server["pgstack-one"]';
const two = 'docker_container.server["pgstack-two"]';
const hookOne = 'terraform_data.hook["pgstack-one"]';
const hookTwo = 'terraform_data.hook["pgstack-two"]';
const replace = ['delete', 'create'];

describe('the embedded provider', () => {
  let bench: Workbench;

  beforeAll(async () => {
    await removeObjectsWith('label=pgprov=terraform'); // of a run that was killed
    bench = await Workbench.open();
  }, goDeadline);

  afterAll(async () => {
    await bench.terraform('destroy', '-auto-approve');
    await docker('rmi', '-f', 'pgstack-terraform:1', 'pgstack-terraform:latest');
    await bench.close();
  });

  test('makes image, network, volumes and running containers in one apply', async () => {
    const output = await bench.apply();

    expect(output).toContain('Apply complete! Resources: 8 added, 0 changed, 0 destroyed.');
    expect(await docker('inspect', '-f', '{{.State.Running}}', 'pgstack-one', 'pgstack-two')).toBe('true\ntrue');
    expect(await docker('exec', 'pgstack-one', 'cat', '/greeting')).toBe('hello');
    // the servers find each other by name
    expect(await docker('exec', 'pgstack-one', 'getent', 'hosts', 'pgstack-two')).toMatch(
      /^\d+\.\d+\.\d+\.\d+\s+pgstack-two/,
    );
  });

  test('has nothing to do in a second plan', async () => {
    expect(await bench.plan()).toEqual([]);
  });

  test('replaces each container when its environment changes, and what hangs on its id', async () => {
    expect(await bench.plan('-var', 'flavour=other')).toEqual([
      { address: one, actions: replace },
      { address: two, actions: replace },
      { address: hookOne, actions: replace },
      { address: hookTwo, actions: replace },
    ]);
  });

  test('changes the memory limit in place, and leaves what hangs on the id', async () => {
    const larger = ['-var', 'memory=96'];
    expect(await bench.plan(...larger)).toEqual([
      { address: one, actions: ['update'] },
      { address: two, actions: ['update'] },
    ]);
    await bench.apply(...larger);
    expect(await docker('inspect', '-f', '{{.HostConfig.Memory}}', 'pgstack-one')).toBe(String(96 * 1024 * 1024));
    await bench.apply();
  });

  test('touches a stopped container in no plan, and would make it anew, as it publishes no ports', async () => {
    await docker('stop', '-t', '10', 'pgstack-one');
    try {
      expect(await bench.plan()).toEqual([
        { address: one, actions: replace },
        { address: hookOne, actions: replace },
      ]);
      expect(await docker('inspect', '-f', '{{.State.Running}}', 'pgstack-one')).toBe('false');
    } finally {
      await docker('start', 'pgstack-one');
    }
    expect(await bench.plan()).toEqual([]);
  });

  test('makes a lost container again, with the data it had', async () => {
    await docker('exec', 'pgstack-two', 'sh', '-c', 'echo precious > /data/row');
    await docker('rm', '-f', 'pgstack-two');

    expect(await bench.plan()).toEqual([
      { address: two, actions: ['create'] },
      { address: hookTwo, actions: replace },
    ]);
    await bench.apply();
    expect(await docker('exec', 'pgstack-two', 'cat', '/data/row')).toBe('precious');
  });

  test('leaves a volume that was made again by hand, without its labels, as it is', async () => {
    await docker('rm', '-f', 'pgstack-two');
    await docker('volume', 'rm', 'pgstack-two-data');
    await docker('volume', 'create', 'pgstack-two-data');

    expect(await bench.plan()).toEqual([
      { address: two, actions: ['create'] },
      { address: hookTwo, actions: replace },
    ]);
    await bench.apply();
    expect(await bench.plan()).toEqual([]);
  });

  test('takes the image from the engine when its build block goes, and touches no container', async () => {
    const without = ['-var', 'build=false'];
    expect(await bench.plan(...without)).toEqual([{ address: 'docker_image.node', actions: replace }]);
    await bench.apply(...without);
    expect(await bench.plan(...without)).toEqual([]);
  });

  test('leaves nothing but the kept image after a destroy', async () => {
    await bench.terraform('destroy', '-auto-approve');

    expect(await docker('ps', '-aq', '--filter', 'label=pgprov=terraform')).toBe('');
    expect(await docker('volume', 'ls', '-q', '--filter', 'label=pgprov=terraform')).toBe('');
    expect(await docker('network', 'ls', '-q', '--filter', 'label=pgprov=terraform')).toBe('');
    expect(await docker('images', '-q', 'pgstack-terraform:1')).not.toBe('');
  });

  test('refuses an attribute that it does not serve, instead of ignoring it', async () => {
    const file = `${bench.directory}/extra.tf`;
    await writeFile(file, 'resource "docker_volume" "extra" {\n  driver_opts = { type = "tmpfs" }\n}\n');
    try {
      await expect(bench.terraform('validate')).rejects.toThrow(/An argument named "driver_opts" is not expected here/);
    } finally {
      await rm(file);
    }
  });
});
