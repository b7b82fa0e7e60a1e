import { afterEach, describe, expect, it, vi } from 'vitest';
import { buildArgumentsOf, imageTag, versionOfImage } from '../../../cluster/image-tag.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { needsRestart, ownedPostgresSetting, refusedValue } from '../../../cluster/settings/postgres.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';

const settings = (given: Record<string, unknown>) => checkSettings(given, 'test');

afterEach(() => {
  vi.unstubAllEnvs();
});

describe('postgresVersion', () => {
  it.each([16, 19, 18.1, '18beta'])('= %j is refused with the choice', (postgresVersion) => {
    expect(() => settings({ postgresVersion })).toThrow(/postgresVersion = .* from 17 to 18/);
  });

  it('takes only a release that its image has', () => {
    expect(settings({ postgresVersion: 18, postgresRelease: '18.7-1.pgdg13+1' }).postgresVersion).toBe(18);
    expect(settings({ postgresVersion: 18, postgresRelease: '17.12' }).postgresRelease).toBe('17.12');
    expect(() => settings({ postgresRelease: '18.7' })).toThrow('no release of PostgreSQL 17');
  });

  it('decides which predefined roles there are', () => {
    const roles = { admin: { memberOf: ['pg_signal_autovacuum_worker'] } };
    expect(settings({ postgresVersion: 18, roles }).roles).toMatchObject(roles);
    expect(() => settings({ roles })).toThrow('pg_signal_autovacuum_worker');
  });
});

describe('the image', () => {
  it.each([17, 18])('of PostgreSQL %i has that in its tag', (postgresVersion) => {
    expect(versionOfImage(imageTag(projectDirectory, { postgresVersion, packages: ['less'] }))).toBe(postgresVersion);
  });

  it('has the packages for tests only on request, and then another tag', () => {
    const [older, newer] = [settings({}), settings({ postgresVersion: 18 })];
    vi.stubEnv('PGRAFT_TEST_PACKAGES', '');
    const usual = imageTag(projectDirectory, newer);
    expect(buildArgumentsOf(newer)).toEqual({ PG_MAJOR: '18' });
    vi.stubEnv('PGRAFT_TEST_PACKAGES', 'forky');
    expect(buildArgumentsOf(newer)).toEqual({ PG_MAJOR: '18', BASE: 'postgres-pgraft-forky:18' });
    expect(imageTag(projectDirectory, newer)).not.toBe(usual);
    expect(buildArgumentsOf(older)).toEqual({});
  });
});

describe("PostgreSQL 18's settings", () => {
  it('leave the slots and origins to the cluster', () => {
    expect(ownedPostgresSetting('idle_replication_slot_timeout')).toContain('absent server');
    expect(ownedPostgresSetting('max_active_replication_origins')).toContain('maxConsumers');
  });

  it('replace the servers only if they need a start', () => {
    expect(['io_method', 'io_workers'].map(needsRestart)).toEqual([true, false]);
  });

  it("cannot hide PostgreSQL's own extensions", () => {
    expect(refusedValue('extension_control_path', '/mine')).toContain('add $system');
    expect(refusedValue('extension_control_path', '/mine:$system')).toBeUndefined();
  });
});
