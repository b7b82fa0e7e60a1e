import { afterEach, describe, expect, it, vi } from 'vitest';
import { foreignState, statePath } from '../../../cluster/state-path.js';

describe('a shell in which plain cdktf would keep the state elsewhere', () => {
  it.each([
    [{ TF_WORKSPACE: 'staging' }, 'TF_WORKSPACE is staging'],
    [{ TF_ENCRYPTION: 'key_provider {}', TERRAFORM_BINARY_NAME: '/usr/bin/tofu' }, 'TF_ENCRYPTION is set'],
  ])('is refused: %j', (environment, cause) => {
    expect(foreignState(environment)).toContain(cause);
  });

  it.each([
    {},
    { TF_WORKSPACE: 'default' },
    { TF_WORKSPACE: '', TF_ENCRYPTION: '', TERRAFORM_BINARY_NAME: 'tofu' },
    // Terraform does not read it
    { TF_ENCRYPTION: 'key_provider {}' },
  ])('is no other one: %j', (environment) => {
    expect(foreignState(environment)).toBeUndefined();
  });
});

describe('the files of a cluster', () => {
  afterEach(() => {
    vi.unstubAllEnvs();
  });

  it.each([
    ['', '/project/.pgraft/demo/terraform.cluster.tfstate'],
    ['shared', '/project/shared/demo/terraform.cluster.tfstate'],
    ['/srv/clusters', '/srv/clusters/demo/terraform.cluster.tfstate'],
  ])('are in PGRAFT_HOME = %j', (home, path) => {
    vi.stubEnv('PGRAFT_HOME', home);
    expect(statePath('/project', 'demo')).toBe(path);
  });
});
