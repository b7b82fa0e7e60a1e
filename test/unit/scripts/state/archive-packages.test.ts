import { describe, expect, it } from 'vitest';
import { imageTag } from '../../../../cluster/image-tag.js';
import { restoreRequest } from '../../../../cluster/settings/restore.js';
import { checkSettings } from '../../../../cluster/settings/checks.js';
import { projectDirectory } from '../../../../scripts/lib/paths.js';
import { lineReport } from '../../../../scripts/lib/report.js';
import { findSource } from '../../../../scripts/operations/backups/restore-source.js';
import { packagesToRead, settingsToRead } from '../../../../scripts/state/archive-packages.js';
import { recordSource } from '../../../../scripts/state/archive-source.js';
import { currentArchive } from '../../../../scripts/state/archives.js';
import { keepDeb } from '../../../support/package-files.js';
import { backup, FakeWorld } from '../fake-world.js';
import { silentReport } from '../fakes.js';

const archiveWith = (packages: string[], postgresVersion = 17) => ({
  ...{ name: 'shop-1', encryption: 'key' },
  source: { packages, preloadLibraries: [], postgresVersion },
});
const settingsWith = (packages: string[], postgresVersion = 17) => checkSettings({ packages, postgresVersion }, 'test');

describe('the files of an archive', () => {
  it('are recorded without their paths, and named by a recovery that lacks them', async () => {
    const { path, fingerprint, text } = keepDeb('tiny');
    const world = new FakeWorld();
    const site = world.addCluster('shop', { backup, packages: [path, 'less'] });
    recordSource(site.cluster);
    expect(currentArchive('shop')?.source?.packages).toEqual(['less', fingerprint]);
    site.isDestroyed = true;
    const recover = async () =>
      world.command(site, async ({ docker }) => findSource(site.cluster, restoreRequest.parse({}), docker));
    await recover();
    site.redeclare({ packages: [] });
    await expect(recover()).rejects.toThrow(`may need ${text}; add its path to packages`);
  });

  it('are found among the declared ones by their names, with a warning for other bytes', () => {
    const [former, present] = [keepDeb('tiny'), keepDeb('tiny', { version: '2' })];
    const wanted = ['less', former.fingerprint];
    const lines: string[] = [];
    const read = (...declared: string[]) =>
      packagesToRead(
        archiveWith(wanted),
        { wanted, declared },
        lineReport((line) => lines.push(line)),
      );
    expect(read(former.path, keepDeb('other').path)).toEqual([former.path, 'less']);
    expect(lines).toEqual([]);
    expect(read(present.path)).toEqual([present.path, 'less']);
    expect(lines.join()).toContain(`was written with ${former.text}, and is read with ${present.text}`);
    expect(read('tiny')).toEqual(['less', 'tiny']);
    expect(() => read('gone.deb')).toThrow(/may need the .deb file of tiny 1.0 [^]*"gone.deb": there is no such file/);
  });

  it("are those of the archive's own version of PostgreSQL", () => {
    const [older, newer] = [keepDeb('postgresql-17-tiny'), keepDeb('postgresql-18-tiny')];
    const [before, after] = [archiveWith([older.fingerprint]), archiveWith([older.fingerprint, newer.fingerprint], 18)];
    const [both, tidied] = [settingsWith([older.path, newer.path], 18), settingsWith([newer.path], 18)];
    expect(settingsToRead(before, both, silentReport())).toMatchObject({ postgresVersion: 17, packages: [older.path] });
    expect(settingsToRead(after, tidied, silentReport()).packages).toEqual([newer.path]);
    expect(() => settingsToRead(before, tidied, silentReport())).toThrow(older.text);
  });

  it("give a rehearsal the cluster's own image, even if no code declares them", () => {
    const { path, fingerprint } = keepDeb('tiny');
    const settings = settingsToRead(archiveWith([fingerprint]), settingsWith([]), silentReport());
    expect(imageTag(projectDirectory, settings)).toBe(imageTag(projectDirectory, settingsWith([path])));
  });
});
