import { existsSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { offerProvider } from '../../../../scripts/lib/terraform-provider.js';
import { mirrorDirectory } from '../../../../base/docker-provider.mjs';

let stack: string;
beforeEach(() => {
  stack = mkdtempSync(join(tmpdir(), 'pgraft-stack-'));
});
afterEach(() => {
  rmSync(stack, { recursive: true });
});

describe('the mirror of conda-forge’s provider', () => {
  const link = () => join(stack, 'terraform.d', 'plugins');

  it('is offered to the stack only while .env says so', () => {
    for (let time = 0; time < 2; time += 1)
      offerProvider(stack, 'registry', { TERRAFORM_PROVIDER_FROM: 'conda-forge' });
    expect(readlinkSync(link())).toBe(mirrorDirectory());
    offerProvider(stack, 'registry', { TERRAFORM_PROVIDER_FROM: 'registry' });
    expect(() => readlinkSync(link())).toThrow('ENOENT');
  });

  it('does not replace plugins that the user has put there', () => {
    mkdirSync(join(link(), 'own'), { recursive: true });
    offerProvider(stack, 'registry', { TERRAFORM_PROVIDER_FROM: 'conda-forge' });
    expect(existsSync(join(link(), 'own'))).toBe(true);
  });
});

describe('the lock file', () => {
  const path = () => join(stack, '.terraform.lock.hcl');
  const ofCli = { CDKTF_CONTEXT_JSON: '{}' };

  it.each([
    ['registry', 'registry.terraform.io/kreuzwerker/docker'],
    ['embedded', 'pgraft.local/embedded/docker'],
  ] as const)('names the %s provider once for the cdktf CLI, and keeps other entries', (provider, address) => {
    const other = 'provider "registry.opentofu.org/kreuzwerker/docker" {\n  version = "3.9.0"\n}\n';
    writeFileSync(path(), other);
    for (let time = 0; time < 2; time += 1) offerProvider(stack, provider, ofCli);
    expect(readFileSync(path(), 'utf8')).toBe(
      `${other}\nprovider "${address}" {\n  version     = "3.9.0"\n  constraints = "3.9.0"\n}\n`,
    );
  });

  it('is left to Terraform by the commands', () => {
    offerProvider(stack, 'registry', {});
    expect(existsSync(path())).toBe(false);
  });
});
