import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { archiveLines } from '../../../scripts/operations/backups/backup-settings.js';
import { eventually } from '../../support/eventually.js';
import { ensureImage } from '../../support/image.js';
import { docker, run } from '../../support/shell.js';

describe('a mistake in the settings of an S3 store', () => {
  let container: string;
  let certificate: string;

  beforeAll(async () => {
    const stores = readFileSync(join(import.meta.dirname, 'wrong-stores.pl'), 'utf8');
    const options = ['--detach', '--rm', '--network', 'none', '--no-healthcheck', '--entrypoint', 'timeout'];
    container = await docker('run', ...options, ensureImage(), '300', 'perl', '-e', stores);
    const isReady = async () => run('docker', ['exec', container, 'bash', '-c', ': </dev/tcp/127.0.0.1/9443']);
    await eventually('the stores to listen', isReady, ({ status }) => status === 0, 30_000);
    certificate = await docker('exec', container, 'base64', '-w0', '/tmp/certificate.pem');
  }, 10 * 60_000);
  afterAll(async () => {
    await docker('rm', '--force', container);
  });

  const attempt = async (command: readonly string[], changed: object, ...more: string[]) => {
    const right = { bucket: 'right', endpoint: 'localhost:9443', region: 'r', path: '/', key: 'k', secret: 's' };
    const lines = archiveLines({ name: 'one', encryption: 'x', s3: { ...right, certificate, ...changed } });
    const input = [...lines, ...more].join('\n');
    return run('docker', ['exec', '--interactive', container, ...command], { input, deadline: 20_000 });
  };

  it.each([
    [{ endpoint: 'localhost:9080' }, 'the store answers without TLS'],
    [{ endpoint: 'localhost:9081' }, 'localhost:9081 does not answer within 5 s'],
    [{ endpoint: 'localhost:9082' }, 'nothing listens at localhost:9082'],
    [{ endpoint: 'store.invalid' }, 'the name store.invalid is not found'],
    [{ endpoint: '127.0.0.1:9443' }, 'certificate is for another host'],
    [{ certificate: undefined }, 'certificate is not trusted (self-signed certificate)'],
    [{ bucket: 'moved' }, 'the store has no such bucket (/moved)'],
    [{ bucket: 'locked' }, 'the store refuses access (/locked/one)'],
    [{ bucket: 'abroad' }, 'the bucket is in another region'],
  ])('%j is named within ten seconds by the trial of a deploy', async (changed, cause) => {
    const { status, stderr, milliseconds } = await attempt(['pgraft-node', 'try-backups'], changed);
    expect(stderr).toContain(cause);
    expect(status).toBe(1);
    expect(milliseconds).toBeLessThan(10_000);
  });

  it.each([['list-archive'], ['restore', 'to=latest']])('is named by %s too', async (command, ...more) => {
    const { stderr, milliseconds } = await attempt(['pgraft-node', command], { endpoint: 'localhost:9080' }, ...more);
    expect(stderr).toContain('the store answers without TLS');
    expect(milliseconds).toBeLessThan(10_000);
  });

  it.each(['right', 'busy'])('is not seen in a store that is %s', async (bucket) => {
    const script = `source "$(readlink -f "$(command -v pgraft-node)")"
      read_store; mkdir -p /tmp/store; write_store /tmp/store/store.conf /tmp/certificate; expect_store /tmp/store`;
    expect(await attempt(['bash', '-c', script], { bucket })).toMatchObject({ status: 0, stderr: '' });
  });
});
