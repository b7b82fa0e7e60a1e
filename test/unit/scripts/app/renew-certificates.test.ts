import { afterEach, describe, expect, it, vi } from 'vitest';
import type { DeclaredCluster } from '../../../../cluster/inventory.js';
import { checkSettings } from '../../../../cluster/settings/checks.js';
import { renewCertificates } from '../../../../scripts/app/renew-certificates.js';
import { hostsIn, three } from '../fake-machines.js';

const { run } = vi.hoisted(() => ({ run: vi.fn<(env: NodeJS.ProcessEnv, command: string) => boolean>() }));
vi.mock('../../../../scripts/lib/shell.js', () => ({
  $:
    ({ env }: { env: NodeJS.ProcessEnv }) =>
    (words: readonly string[]) =>
      Promise.resolve({ ok: run(env, words.join('').trim()) }),
}));

afterEach(() => {
  run.mockReset();
  vi.unstubAllEnvs();
});

function cluster(prefix: string, given: Readonly<Record<string, unknown>>, home?: string): DeclaredCluster {
  const settings = checkSettings({ prefix, ...given }, 'test');
  return { prefix, stack: 'platform', hosts: settings.hosts, home, settings };
}

describe('a deploy of an app', () => {
  it('renews only the certificates that its clusters have issued, each in its own place', async () => {
    vi.stubEnv('PGRAFT_HOSTS', 'root@192.0.2.9');
    run.mockReturnValue(true);
    const hosts = hostsIn(three);
    await renewCertificates([
      cluster('plain', {}),
      cluster('local', { tls: true }, '/teams/local'),
      cluster('bought', { hosts, tls: { certificate: 'db.crt', key: 'db.key' } }),
      cluster('spread', { hosts }),
    ]);
    expect(run.mock.calls).toMatchObject([
      [{ PGRAFT_PREFIX: 'local', PGRAFT_HOSTS: '', PGRAFT_HOME: '/teams/local' }, 'rotate-tls --if-due'],
      [{ PGRAFT_PREFIX: 'spread', PGRAFT_HOSTS: JSON.stringify(hosts) }, 'rotate-tls --if-due'],
    ]);
  });

  it('fails if that does, and says that the stack is deployed', async () => {
    run.mockReturnValue(false);
    await expect(renewCertificates([cluster('shop', { tls: true })])).rejects.toThrow(
      /stack is deployed, but the certificate of cluster shop may be due.*--if-due/,
    );
  });
});
