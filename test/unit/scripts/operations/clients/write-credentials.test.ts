import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import { writeCredentials } from '../../../../../scripts/operations/clients/write-credentials.js';
import { ok } from '../../fakes.js';

it('has the URLs of the poolers in the volume only while there are poolers', async () => {
  const volume = mkdtempSync(join(tmpdir(), 'pgraft-credentials-'));
  onTestFinished(() => {
    rmSync(volume, { recursive: true });
  });
  const docker = openEngines();
  vi.spyOn(docker.engines[0], 'runContainer').mockImplementation(async ({ command }, { input }) => {
    const args = command.map((word) => word.replace('/credentials', volume));
    return Promise.resolve(ok(execFileSync('sh', args, { input, encoding: 'utf8' })));
  });
  const filesWith = async (poolers?: object[]) => {
    const cluster = { prefix: 'pgraft', nodes: [{ hostname: 'pgraft-primary' }], server: { image: 'server' }, poolers };
    await writeCredentials(cluster as unknown as HookCluster, { application_password: 'secret' }, docker);
    return readdirSync(volume).sort();
  };
  const poolers = [{ container: 'pgraft-rw', leads: 'primary' }];
  expect(await filesWith(poolers)).toEqual(['password', 'pooler_url', 'session_url', 'url']);
  expect(await filesWith()).toEqual(['password', 'url']);
});
