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
  const causes = (after: Attributes, deployed: Attributes = before) =>
    causesOf({
      address: 'docker_container.primary',
      action: 'replace',
      before: deployed,
      after,
      unknown: {},
      reason: undefined,
    });

  it('has no cause in the zero values that the provider stores for unset attributes', () => {
    expect(causes({ shm_size: 128, memory: null, volumes: volumes(null) })).toEqual([
      { setting: 'sharedMemory', from: '64 MiB', to: '128 MiB' },
    ]);
  });

  it('has a cause in a CPU limit, but none in how the provider spells it', () => {
    expect(causes({ cpus: '1.5' }, { cpus: '' })).toEqual([{ setting: 'cpus', from: 'no limit', to: '1.5 CPUs' }]);
    expect(causes({ cpus: null }, { cpus: '2.0' })).toEqual([{ setting: 'cpus', from: '2 CPUs', to: 'no limit' }]);
    expect(causes({ cpus: '10' }, { cpus: '10.' })).toEqual([]);
  });

  it('has a cause in a nested attribute that is set', () => {
    expect(causes({ shm_size: 64, volumes: volumes(true) })).toEqual([{ setting: 'constructs/ (volumes)' }]);
  });
});
