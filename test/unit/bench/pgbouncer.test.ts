import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { barePgbouncer } from '../../../bench/peers/pgbouncer.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';

describe('the bare PgBouncer', () => {
  const args = barePgbouncer('pooler', '172.30.7.2', 'postgresql://app:a%22b%40@127.0.0.1:6432/app');

  it("has the URL's login as its file of users takes it", () => {
    expect(args).toContain('USERS="app" "a""b@"');
  });

  it('pools as ours does', () => {
    const ours = readFileSync(join(projectDirectory, 'images', 'pooler', 'pgraft-pooler'), 'utf8');
    const lines = ours.replace(/\$\{PGRAFT_POOL_SIZE:-(\d+)\}/, '$1').split('\n');
    const bare = args.find((arg) => arg.startsWith('SETTINGS='))?.split('\n') ?? [];
    const pooling = bare.slice(bare.indexOf('pool_mode = transaction'));
    expect(pooling.length).toBeGreaterThan(2);
    expect(lines).toEqual(expect.arrayContaining(pooling));
  });
});
