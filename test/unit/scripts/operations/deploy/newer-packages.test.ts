import { rmSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { clusterDirectory } from '../../../../../scripts/lib/paths.js';
import {
  findNewerPackages,
  lookupLines,
  patchAdvice,
} from '../../../../../scripts/operations/deploy/newer-packages.js';
import { rememberSettings } from '../../../../../scripts/state/deploy-record.js';
import { dockerAnswering, runningImages } from '../../fakes.js';

const prefix = 'unit-patch';
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(clusterDirectory(prefix), { recursive: true, force: true });
});

it('each image is asked once, and one that cannot be asked is not called current', async () => {
  const docker = dockerAnswering((args) => {
    if (args[0] === 'ps')
      return runningImages({ 'e:1': 'exporter', 's:1': 'server', 'p:1': 'pooler', 'holder:1': 'holder' }).repeat(2);
    if (args.includes('e:1')) return { exitCode: 100, stderr: 'E: Failed to fetch InRelease' };
    if (args.includes('s:1')) return '0 upgraded, 0 newly installed\n';
    return 'Inst libnew (1.0-1 Debian:13 [amd64])\nInst pgbouncer [1.24.1-1] (1.24.1-1+deb13u1 Debian:13 [amd64]) []\n';
  });
  expect((await findNewerPackages(prefix, docker)).flatMap(lookupLines)).toEqual([
    'No package in the image of the servers (s:1) has a newer version.',
    'These packages in the image of the poolers (p:1) have newer versions:',
    '  pgbouncer  1.24.1-1 → 1.24.1-1+deb13u1',
    expect.stringMatching(/^warning: the image of the exporter \(e:1\) was not checked .*Failed to fetch/),
  ]);
});

it('a package from a file is no reason for the edit, which would not change it', async () => {
  const docker = dockerAnswering((args) =>
    args[0] === 'ps'
      ? runningImages({ 's:1': 'server' }, `less,own=1.0-1@sha256:${'a'.repeat(64)}`)
      : 'Inst own [1.0-1] (2.0-1 Debian:13 [amd64])\n',
  );
  const lookups = await findNewerPackages(prefix, docker);
  expect(lookups.flatMap(({ newer }) => newer)).toEqual([]);
  expect(lookups.flatMap(lookupLines)).toEqual([
    'own 1.0-1 comes from a .deb file, and apt offers 2.0-1. To update it, replace the file in packages.',
    'No other package in the image of the servers (s:1) has a newer version.',
  ]);
});

it('the edit names the source of the settings that wins', () => {
  const advice = (isInApp = false) =>
    patchAdvice(parseSettings({ context: { prefix } }), isInApp, new Date('2027-01-05'));
  expect(advice(true)).toContain("set the prop patchDate to '2027-01-05'");
  expect(advice()).toContain('set "patchDate": "2027-01-05" in the context of cdktf.json');
  rememberSettings(prefix, { patchDate: '2027-01-01' });
  expect(advice()).toContain(`${prefix}/settings.json`);
  vi.stubEnv('PGRAFT_PATCH_DATE', '2027-01-02');
  expect(advice()).toContain('set PGRAFT_PATCH_DATE to 2027-01-05');
});
