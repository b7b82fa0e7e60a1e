import { describe, expect, it } from 'vitest';
import { causesOf } from '../../../../scripts/plan/causes.js';
import type { Attributes } from '../../../../scripts/plan/terraform-plan.js';

describe('a container that kreuzwerker/docker 3.9.0 replaces', () => {
  const volumes = (readOnly: boolean | null) => [{ volume_name: 'data', host_path: '', read_only: readOnly }];
  const before = {
    shm_size: 64,
    memory: 0,
    cpu_set: '',
    privileged: false,
    sysctls: {},
    user: 'postgres',
    volumes: volumes(false),
  };
  const causes = (after: Attributes) =>
    causesOf({ address: 'docker_container.primary', action: 'replace', before, after, unknown: {}, reason: undefined });

  it('has no cause in the zero values that the provider stores for unset attributes', () => {
    expect(causes({ shm_size: 128, memory: null, volumes: volumes(null) })).toEqual([
      { setting: 'sharedMemory', from: '64 MiB', to: '128 MiB' },
    ]);
  });

  it('has a cause in a nested attribute that is set', () => {
    expect(causes({ shm_size: 64, volumes: volumes(true) })).toEqual([{ setting: 'constructs/ (volumes)' }]);
  });
});
