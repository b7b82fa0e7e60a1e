import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { forgetInitialized, isInitialized, noteInitialized } from '../../../../scripts/lib/terraform-init.js';

describe('terraform init', () => {
  let directory = '';
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text, { mode: 0o755 });
  };
  const stack = (more: object) => JSON.stringify({ terraform: { backend: 'a' }, provider: { docker: [{}] }, ...more });
  const terraform = () => join(directory, 'bin/terraform');
  const isNeeded = () => !isInitialized(directory, terraform());

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-init-'));
    write('cdk.tf.json', stack({}));
    for (const name of ['bin/terraform', '.terraform.lock.hcl', '.terraform/terraform.tfstate', 'mirror/provider'])
      write(name, 'first');
    mkdirSync(join(directory, '.terraform/providers'));
    symlinkSync(join(directory, 'mirror'), join(directory, '.terraform/providers/docker'));
    expect(isNeeded()).toBe(true);
    noteInitialized(directory, terraform());
  });
  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  it('is not needed again for other resources', () => {
    write('cdk.tf.json', stack({ resource: { docker_network: {} } }));
    expect(isNeeded()).toBe(false);
  });

  it.each([
    ['cdk.tf.json', stack({ terraform: { backend: 'b' } })],
    ['cdk.tf.json', stack({ provider: { docker: [{}], random: [{}] } })],
    ['cdk.tf.json', stack({ module: { network: {} } })],
    ['override.tf', ''],
    ['.terraform.lock.hcl', 'other'],
    ['.terraform/terraform.tfstate', 'other'],
    ['mirror/provider', 'another build'],
    ['bin/terraform', 'another version'],
  ])('is needed when %s becomes %s', (name, text) => {
    write(name, text);
    expect(isNeeded()).toBe(true);
  });

  it.each(['.terraform', '.terraform.lock.hcl', 'mirror'])('is needed without %s', (name) => {
    rmSync(join(directory, name), { recursive: true });
    expect(isNeeded()).toBe(true);
  });

  it('is needed when a power loss has filled its note with zeros', () => {
    const notes = readdirSync(join(directory, '.terraform')).filter((name) => name.includes('pgraft'));
    expect(notes).toHaveLength(1);
    for (const name of notes) write(join('.terraform', name), '\0'.repeat(64));
    expect(isNeeded()).toBe(true);
  });

  it('is needed after a failure', () => {
    forgetInitialized(directory);
    expect(isNeeded()).toBe(true);
  });
});
