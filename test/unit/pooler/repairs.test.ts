/** Which of our repairs the build applies to a source of PgBouncer. A script plays the program `patch`. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

const root = join(import.meta.dirname, '../../..');
const folder = join(root, 'images/pooler/repairs');
const all = readdirSync(folder)
  .filter((name) => name.endsWith('.patch'))
  .map((name) => basename(name, '.patch'));
const id = 'CVE-2026-145685';
const others = all.filter((one) => one !== id);

interface Source {
  readonly version?: string;
  /** The text of each entry, the newest first. */
  readonly changelog?: readonly string[];
  /** The description of each patch, by its name. */
  readonly patches?: Readonly<Record<string, string>>;
  /** @default - all patches */
  readonly series?: string;
  readonly fits?: boolean;
}

function build({ version = '1.24.1', changelog = ['* Upload.'], patches = {}, series, fits = true }: Source) {
  const source = mkdtempSync(join(tmpdir(), 'pgraft-repairs-'));
  onTestFinished(() => {
    rmSync(source, { recursive: true });
  });
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(source, path)), { recursive: true });
    writeFileSync(join(source, path), text, { mode: 0o755 });
  };
  const entry = (text: string) =>
    `pgbouncer (1.26.2+really${version}-1) trixie; urgency=high\n\n${text.replace(/^/gm, '  ')}\n\n -- A <a@example.com>  date\n`;
  write('configure', `PACKAGE_NAME='PgBouncer'\nPACKAGE_VERSION='${version}'\n`);
  write('debian/changelog', changelog.map(entry).join('\n'));
  for (const [name, description] of Object.entries(patches)) {
    write(`debian/patches/${name}`, `${description}\n--- a/NEWS.md\n+++ b/NEWS.md\n+(fixes ${id})\n`);
    write('debian/patches/series', series ?? Object.keys(patches).join('\n'));
  }
  write('tried', '');
  write('bin/patch', `#!/bin/bash\necho "$*" >>tried\nexit ${fits ? 0 : 1}\n`);
  const env = { PATH: `${source}/bin:${process.env['PATH'] ?? ''}` };
  const ended = spawnSync('bash', [join(folder, 'apply.sh'), source], { env, encoding: 'utf8' });
  return { ...ended, tried: readFileSync(join(source, 'tried'), 'utf8').match(/CVE-[\d-]+/g) ?? [] };
}

describe('the repairs of PgBouncer', () => {
  it.each(['1.24.1', '1.9.0', '1.26.1', '1.26.2rc1'])('are all applied to version %s', (version) => {
    expect(build({ version })).toMatchObject({ status: 0, tried: all });
  });

  it.each(['1.26.2', '1.26.10', '1.27.0', '2.0'])('are left out of version %s', (version) => {
    const { status, stdout, tried } = build({ version });
    expect({ status, tried }).toEqual({ status: 0, tried: [] });
    expect(stdout).toContain(`${id}: our repair is left out, because version ${version} shows a fix\n`);
  });

  it.each<Source>([
    { patches: { [`${id}.patch`]: '' } },
    { patches: { 'debian-config': '', [`upstream/0003-${id}-Fix-an-overflow.patch`]: '' } },
    { patches: { [id]: '' }, series: `\n# security\n${id} -p1\n` },
    { patches: { '0001-Fix-an-overflow.patch': `Subject: [PATCH] Fix an overflow (fixes\n ${id})` } },
    { changelog: [`* ${id}: Bound the nonce.\n  A server could overflow a buffer.`] },
    { changelog: [`* Security update.\n    * Fix ${id}: The fix for CVE-2026-6665 was\n      incomplete.`] },
    { changelog: ['* Rebuild.', `* Fix ${id}. (Closes: #1)\n* Do not run a slow test.`] },
  ])('leave out only the one that Debian has fixed: %j', (source) => {
    expect(build(source)).toMatchObject({ status: 0, tried: others });
  });

  it.each<Source>([
    { patches: { [`${id}.patch`]: '' }, series: `#${id}.patch\n# ${id}.patch\n` },
    { patches: { [`${id}0.patch`]: `Subject: Another one (fixes ${id}0)` } },
    { patches: { [`${id}-d1.patch`]: '', [`${id}-tests.patch`]: '' } },
    { patches: { 'cleanup.patch': `Description: This is needed before ${id} can be fixed.` } },
    { patches: { 'regression.patch': `Subject: Revert "Fix an overflow (fixes ${id})"` } },
    { changelog: [`* Fix ${id}0: Another one.`] },
    { changelog: [`* ${id}: not affected.`] },
    { changelog: [`* ${id}: A minor issue, which is\n  postponed.`] },
    { changelog: [`* ${id} remains open.`] },
    { changelog: [`* Fix ${id} in part.`] },
    { changelog: [`* Fix CVE-2027-1: This is similar to\n  ${id}: a buffer overflows.`] },
    { changelog: [`* Revert the fix for ${id}.`, `* Fix ${id}: Bound the nonce.`] },
  ])('are all applied although the source mentions one: %j', (source) => {
    expect(build(source)).toMatchObject({ status: 0, tried: all });
  });

  it('stop the build if one does not fit a source that shows no fix', () => {
    const { status, stderr } = build({ fits: false });
    expect(status).toBe(1);
    expect(stderr).toMatch(/^Our repair of CVE-\S+ does not fit Debian's PgBouncer 1\.24\.1, which shows no fix/);
  });

  it('stop the build if the source states no version', () => {
    const { status, stderr, tried } = build({ version: '' });
    expect({ status, tried }).toEqual({ status: 1, tried: [] });
    expect(stderr).toContain('does not state its version');
  });

  it.each(all)('SECURITY.md links that of %s', (advisory) => {
    expect(readFileSync(join(root, 'SECURITY.md'), 'utf8')).toContain(`(images/pooler/repairs/${advisory}.patch)`);
  });
});
