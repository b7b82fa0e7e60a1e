import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { lastingPart } from '../../../../../cluster/declaration.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import { libraryRefusals } from '../../../../../scripts/operations/upgrade/libraries.js';
import { declarationRefusals } from '../../../../../scripts/operations/upgrade/other-changes.js';
import { keepDeb } from '../../../../support/package-files.js';

function clusterOf(given: Record<string, unknown>) {
  const settings = checkSettings({ backup: true, packages: ['postgresql-17-pgvector', 'less'], ...given }, 'test');
  return hookCluster(settings, `postgres-pgraft:${settings.postgresVersion}-0123456789ab`);
}

describe('the declaration of an upgrade', () => {
  const refusals = (given: Record<string, unknown>, before: Record<string, unknown> = {}, version = '0.2.0') =>
    declarationRefusals(
      clusterOf({ postgresVersion: 18, ...given }),
      { version, ...lastingPart({ cluster: clusterOf(before) }) },
      '0.2.0',
    ).join('\n');

  it.each([
    {},
    { packages: ['less', 'postgresql-18-pgvector'] },
    { postgresRelease: '18.7' },
    { maxUpgradePause: 300 },
  ])('may also change %j', (given) => {
    expect(refusals(given)).toBe('');
  });

  it.each([
    { nodes: 5 },
    { packages: ['less'] },
    { postgresSettings: { work_mem: '8MB' } },
    { pooler: true },
    { patchDate: '2027-01-05' },
    { dropDatabases: ['old'] },
  ])('may not also change %j', (given) => {
    expect(refusals(given)).toContain('it changes more than postgresVersion');
  });

  it('may add the successor of a .deb file, and may not change or remove that file', () => {
    const [older, newer] = [keepDeb('postgresql-17-tiny').path, keepDeb('postgresql-18-tiny').path];
    const upgrade = (...packages: string[]) => refusals({ packages }, { packages: [older] });
    expect([upgrade(older, newer), upgrade(older, 'postgresql-18-tiny')]).toEqual(['', '']);
    const updated = keepDeb('postgresql-17-tiny', { version: '2' }).path;
    for (const packages of [[newer], [updated, newer], [older, newer, keepDeb('other').path]])
      expect(upgrade(...packages)).toContain('it changes more than postgresVersion');
  });

  it('needs a deploy of this version before it', () => {
    expect(refusals({}, {}, '0.1.9')).toContain('pgraft-cluster 0.2.0 has not deployed this cluster yet');
    expect(declarationRefusals(clusterOf({ postgresVersion: 18 }), undefined, '0.2.0')).toHaveLength(1);
  });

  it('needs backups, or a word that there are none', () => {
    const without = { backup: false };
    expect(refusals(without, without)).toContain('the cluster has no backups');
    expect(refusals({ ...without, upgradeWithoutBackup: true }, without)).toBe('');
  });
});

describe('the image of an upgrade', () => {
  const before = 'libc6 2.41-12\nlibicu76 76.1-4\npostgresql-17 17.12-0+deb13u1';
  const after = `${before.replace('-12', '-12+deb13u1')}\npostgresql-18 18.7-1.pgdg13+1`;

  it('may have an 18 of the same day, and fixes of glibc', () => {
    expect(libraryRefusals(before, after)).toEqual([]);
  });

  it.each([
    ['18.7', '18.6', 'PostgreSQL 18.6 is older than 17.12'],
    ['17.12', '17.13', 'set postgresRelease to 18.8 or newer'],
    ['2.41', '2.43', 'glibc 2.43 and the servers 2.41'],
    ['libicu76', 'libicu78', 'ICU 78 and the servers 76'],
  ])('is refused if %s is %s', (from, to, refusal) => {
    expect(libraryRefusals(before, after.replace(from, to))).toEqual([expect.stringContaining(refusal)]);
  });
});
