/** Which client certificates a server accepts after the steps of a deploy. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { catalogOf } from '../../../../../cluster/catalog.js';
import { certificatesIn } from '../../../../../cluster/certificates.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { readAccess } from '../../../../../scripts/access/server-access.js';
import { clientIdentity } from '../../../../../scripts/catalog/client-certificate.js';
import { newPassword } from '../../../../../scripts/catalog/passwords.js';
import { awaitPrimary, type Query } from '../../../../../scripts/catalog/session.js';
import { enforceCertificates } from '../../../../../scripts/operations/access/client-authorities.js';
import { enforceAccess } from '../../../../../scripts/operations/access/enforce.js';
import type { Run } from '../../../../../scripts/operations/shared/step.js';

vi.mock('../../../../../scripts/catalog/session.js');
vi.mock('../../../../../scripts/access/recover-secrets.js');

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-authorities-'));
  vi.stubEnv('PGRAFT_HOME', home);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

function scene() {
  const verifiers = new Map<string, string>();
  const query = async (_: string, { values: [names] }: { values: [string[]] }) =>
    Promise.resolve(
      [...verifiers].filter(([role]) => names.includes(role)).map(([role, verifier]) => ({ role, verifier })),
    );
  vi.mocked(awaitPrimary).mockResolvedValue(query as Query);
  let stored = '';
  const exec: Docker['exec'] = async (_, command, { input = '' }) => {
    if (command.at(-1) === 'set') stored = input;
    return Promise.resolve({ ok: true, stdout: stored, problem: '' });
  };
  const containers = [{ container: 'db-primary', status: 'running' }];
  const docker = { exec, objects: async () => Promise.resolve({ containers }) } as unknown as Docker;
  const live = { prefix: 'db', docker, secrets: { superuser_password: 'key' } } as Live;
  const notes: string[] = [];
  const declaring = (...roles: string[]) =>
    ({
      cluster: { prefix: 'db', tls: {}, nodes: containers },
      catalog: catalogOf({ roles: Object.fromEntries(roles.map((role) => [role, { clientCertificate: true }])) }),
      hook: 'catalog',
      docker,
      report: { note: (line: string) => notes.push(line) },
      withLive: async (work: (one: Live) => Promise<unknown>) => work(live),
    }) as unknown as Run;
  const issue = async (role: string) => {
    const { password, verifier } = newPassword('key', role, true);
    verifiers.set(role, verifier);
    return new X509Certificate((await clientIdentity(role, password)).certificate);
  };
  const accepts = async (...certificates: X509Certificate[]) => {
    const authorities = certificatesIn((await readAccess('db', docker)).clientAuthority ?? '');
    return certificates.map((one) => authorities.some(({ publicKey }) => one.verify(publicKey)));
  };
  const deploy = async (...roles: string[]) => {
    await enforceAccess(declaring(...roles));
    await enforceCertificates(declaring(...roles));
  };
  return { verifiers, notes, declaring, issue, accepts, deploy };
}

it("does not accept a renamed role's certificate for the next role of its former name", async () => {
  const { verifiers, notes, issue, accepts, deploy } = scene();
  const former = await issue('billing');
  await deploy('billing');
  verifiers.set('retired', verifiers.get('billing') ?? '');
  const next = await issue('billing');
  await deploy('billing', 'retired');
  expect(await accepts(former, next)).toEqual([false, true]);
  expect(notes).toEqual([expect.stringContaining('role retired cannot log in')]);
});

it('sends no withdrawn CA with the rules, which open a restored server', async () => {
  const { declaring, issue, accepts, deploy } = scene();
  const [former, other] = [await issue('billing'), await issue('other')];
  await deploy('billing', 'other');
  await issue('billing');
  await enforceAccess(declaring('billing', 'other'));
  expect(await accepts(former, other)).toEqual([false, true]);
});
