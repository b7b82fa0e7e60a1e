/** The pooler's build patches and compiles Debian's PgBouncer, before and after Debian fixes what we repair. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { companionContext } from '../../../../cluster/image-tag.js';
import { docker, run } from '../../../support/shell.js';
import { advisories } from './advisories.js';

const context = companionContext('pooler', join(import.meta.dirname, '../../../..'));
const buildDeadline = 15 * 60_000;
let container: string;

/** The Dockerfile's instruction that has this text, as a script. */
function step(text: string): string {
  const lines = readFileSync(join(context, 'Dockerfile'), 'utf8').replaceAll('\\\n', '').split('\n');
  const found = lines.find((line) => line.startsWith('RUN ') && line.includes(text));
  if (found === undefined) throw new Error(`the pooler's Dockerfile runs no ${text}`);
  return found.slice('RUN '.length);
}

const shell = async (script: string) =>
  run('docker', ['exec', container, 'sh', '-ec', script], { deadline: buildDeadline });

/** Runs the Dockerfile's step that patches and compiles, on Debian's source after this script has changed it. */
async function buildAfter(change: string) {
  const changed = await shell(`rm -r /pgbouncer; cp -a /debian /pgbouncer; cd /pgbouncer; ${change}`);
  expect(changed.status, changed.output).toBe(0);
  return shell(step('apply.sh'));
}

function itHasNoFault(): void {
  for (const [title, check] of Object.entries(advisories)) it(title, async () => check(container));
}

beforeAll(async () => {
  const built = await run('docker', ['build', '--force-rm', '--quiet', '--target', 'build', context], {
    deadline: buildDeadline,
  });
  expect(built.status, built.output).toBe(0);
  container = await docker('run', '--detach', '--rm', '--network', 'host', built.stdout.trim(), 'sleep', '3600');
}, buildDeadline);
afterAll(async () => {
  await run('docker', ['rm', '--force', container]);
});

describe("with Debian's source as it is,", itHasNoFault);

describe('with a later source of Debian', () => {
  beforeAll(async () => {
    // The step that reads the source also adds deb-src, which the image has already.
    const download = step('dpkg-source').replace(/^.*?cd \/tmp/, 'cd /tmp');
    const { status, output } = await shell(`rm -r /pgbouncer; ${download}; cp -a /pgbouncer /debian`);
    expect(status, output).toBe(0);
  }, buildDeadline);

  describe('that has the fixes,', () => {
    it(
      'the build leaves our repairs out',
      async () => {
        // Our own patches play Debian's. They would not apply a second time.
        const { status, stdout, output } = await buildAfter(`
          bash /tmp/repairs/apply.sh .
          cp /tmp/repairs/CVE-2026-145682.patch debian/patches
          echo CVE-2026-145682.patch >>debian/patches/series
          sed -i '2a\\  * Fix CVE-2026-145685: Bound the nonce.' debian/changelog`);
        expect(status, output).toBe(0);
        expect(stdout.match(/^CVE-\S+ our repair is left out/gm)).toHaveLength(Object.keys(advisories).length);
      },
      buildDeadline,
    );

    itHasNoFault();
  });

  it('that only mentions an advisory, and which our repair does not fit, the build fails', async () => {
    const { status, stderr } = await buildAfter(`
      sed -i "s/^PACKAGE_VERSION=.*/PACKAGE_VERSION='1.24.1'/" configure
      : >debian/patches/series
      sed -i 's/input = ibuf;/input = \\&ibuf[0];/' src/proto.c
      sed -i '2a\\  * CVE-2026-145685: not fixed yet.' debian/changelog`);
    expect(status).toBe(1);
    expect(stderr).toContain('Our repair of CVE-2026-145685 does not fit');
  });
});
