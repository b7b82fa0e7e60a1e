/** The .deb files of the setting `packages`. dpkg-deb has built those in debs/, one with each compression. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectDirectory } from '../../../base/directories.mjs';
import { readDebFile } from '../../../cluster/deb-file.js';
import { declaredPackages, fileProblems } from '../../../cluster/declared-packages.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { checksumOf, debBytes, keepDeb, keepFile } from '../../support/package-files.js';

const built = (compression: string) => readFileSync(join(import.meta.dirname, 'debs', `${compression}.deb`));
const problemsOf = (packages: string[], postgresVersion = 17) =>
  fileProblems(declaredPackages({ packages, postgresVersion }).files).join('\n');

describe.each(['gzip', 'xz', 'zstd'])('a file of dpkg-deb with %s', (compression) => {
  it('tells its name, version and architecture', () => {
    const bytes = built(compression);
    expect(readDebFile(bytes)).toEqual({
      fingerprint: `postgresql-17-tiny=1:0.4.3-1~pre+b1@sha256:${checksumOf(bytes)}`,
      architecture: 'arm64',
    });
  });

  it('is called cut short wherever its download has ended', () => {
    const bytes = built(compression);
    // the last byte may be padding
    for (let length = 0; length < bytes.length - 1; length += 1)
      expect(() => readDebFile(bytes.subarray(0, length))).toThrow(`cut short after ${length} bytes`);
  });

  it('is called damaged if its control archive is', () => {
    expect(() => readDebFile(built(compression).fill(0xff, 132, 200))).toThrow('the file is damaged (control.tar.');
  });
});

describe('a file that cannot be used', () => {
  it.each([
    ['version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12345\n', 'run git lfs pull'],
    ['<html>Not Found</html>', 'not a Debian package'],
    [debBytes('../escape'), 'its field Package is "../escape"'],
    [debBytes('tiny', { version: '1 $(id)' }), 'its field Version is "1 $(id)"'],
  ])('is named with the cause (%#)', (content, cause) => {
    const path = keepFile(content);
    expect(problemsOf([path])).toContain(`packages has "${path}": `);
    expect(problemsOf([path])).toContain(cause);
  });

  it('leaves the settings valid, and gives a tag that no image has', () => {
    const settings = checkSettings({ packages: ['./vendor/gone.deb'] }, 'test');
    expect(problemsOf([...settings.packages])).toContain('packages has "vendor/gone.deb": there is no such file');
    expect(imageTag(projectDirectory, settings)).not.toBe(imageTag(projectDirectory));
  });

  it('is one whose package is declared twice', () => {
    const { path } = keepDeb('tiny');
    const cause = 'the file has the package tiny, and so has another entry';
    expect(problemsOf([path, 'tiny'])).toContain(cause);
    expect(problemsOf([path, keepDeb('tiny', { version: '2' }).path])).toContain(cause);
    expect(problemsOf([path, resolve(projectDirectory, path)])).toBe('');
  });

  it('is a URL', () => {
    expect(() => checkSettings({ packages: ['https://example.org/tiny.deb'] }, 'test')).toThrow('kept with the code');
  });
});

describe.each(['postgresql-#-tiny', 'tiny-postgresql-#', 'tiny-pg#'])('the files of %s', (pattern) => {
  const [older, newer] = [pattern.replace('#', '17'), pattern.replace('#', '18')];

  it('may be one for each version with PostgreSQL 18, or the newer alone', () => {
    expect(problemsOf([keepDeb(older).path, keepDeb(newer).path], 18)).toBe('');
    expect(problemsOf([keepDeb(older).path, newer], 18)).toBe('');
    expect(problemsOf([keepDeb(newer).path], 18)).toBe('');
  });

  it('must have the declared version, and no later one', () => {
    expect(problemsOf([keepDeb(older).path], 18)).toContain(`add the file of ${newer}`);
    expect(problemsOf([keepDeb(older).path, keepDeb(newer).path])).toContain('in the deploy that upgrades');
  });
});

describe("the image's tag", () => {
  const tagOf = (...packages: string[]) => imageTag(projectDirectory, checkSettings({ packages }, 'test'));

  it('follows the content of a file, and not its place', () => {
    const { path } = keepDeb('tiny');
    const first = tagOf(path, 'less');
    expect(tagOf('less', resolve(projectDirectory, keepDeb('tiny').path))).toBe(first);
    writeFileSync(resolve(projectDirectory, path), debBytes('tiny', { architecture: 'amd64' }));
    expect(tagOf(path, 'less')).not.toBe(first);
  });
});
