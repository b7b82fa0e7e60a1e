/** Trials with TLS, in containers that have a server's environment but none of its addresses. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ensureImage } from '../../support/image.js';
import { serverCertificate, tlsLines } from '../../support/server-certificate.js';

const image = ensureImage();
const machine = [
  ...['PGRAFT_NODE_ID=2', 'PGRAFT_NAME=replica1', 'PGRAFT_TLS=required', 'PGRAFT_CONFIRM_MEMBERSHIP=yes'],
  ...['PGRAFT_LISTEN_ADDRESS=10.0.0.2:7001', 'PGRAFT_ADVERTISE_ADDRESS=10.0.0.2:7001'],
  ...['PGRAFT_POSTGRES_ADDRESS=10.0.0.2', 'PGRAFT_HEALTH_ADDRESS=10.0.0.2:8010', 'PGPORT=5440'],
].flatMap((variable) => ['--env', variable]);

function trying(command: string, input: string, options: readonly string[] = machine) {
  const args = ['run', '--rm', '--interactive', '--network', 'none', '--no-healthcheck', ...options, image, command];
  const { status, stdout, stderr } = spawnSync('docker', args, { input, encoding: 'utf8', timeout: 120_000 });
  return { status, said: stdout + stderr };
}

it("try-settings passes with a machine's addresses", () => {
  expect(trying('try-settings', "work_mem = '8MB'\n")).toEqual({ status: 0, said: '' });
});

it("try-tls takes a certificate, with a server's environment or without", () => {
  const input = tlsLines(serverCertificate());
  expect(trying('try-tls', input)).toEqual({ status: 0, said: '' });
  expect(trying('try-tls', input, [])).toEqual({ status: 0, said: '' });
});

it('try-tls refuses one that breaks channel binding', () => {
  const { status, said } = trying('try-tls', tlsLines(serverCertificate({ signer: 'ed25519' })));
  expect(said).toContain('signed with ED25519, which breaks the channel binding of logins');
  expect(status).toBe(1);
});
