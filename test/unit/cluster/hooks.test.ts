import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hookAddress, hookAt, hookNames, hookTable } from '../../../cluster/hooks.js';

describe('the table of hooks', () => {
  it('names every script of scripts/hooks, and no other', () => {
    const scripts = readdirSync(join(import.meta.dirname, '../../../scripts/hooks'));
    // run.mjs runs `engine` before others
    const named = ['engine', ...hookNames.flatMap((hook) => [hook, hookTable[hook].onDestroy ?? []].flat())];
    expect(scripts.filter((file) => file.endsWith('.ts')).sort()).toEqual(named.map((name) => `${name}.ts`).sort());
  });

  it('finds each hook by its address', () => {
    expect(hookNames.map((hook) => hookAt(hookAddress(hook)))).toEqual(hookNames);
    expect(hookAt('terraform_data.roll9')).toBe('roll');
  });

  it.each(['docker_volume.credentials', 'terraform_data.joiner', 'terraform_data.sweep'])(
    'has no hook at %s',
    (other) => {
      expect(hookAt(other)).toBeUndefined();
    },
  );
});
