import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

const script = join(import.meta.dirname, '../../../images/server/node/backups/role-keys.pl');
const [token, roles] = ['/latest/api/token', '/latest/meta-data/iam/security-credentials/'];
const keys =
  '{\n  "Code" : "Success",\n  "Token" : "to\\/ken==",\n  "AccessKeyId" : "ASIA1",\n  "SecretAccessKey" : "se/c+ret"\n}';

/** Asks a mock of IMDSv2 on loopback. @param changes its answers by path: a body, a status, or null to hang up */
async function asked(changes: Readonly<Record<string, string | number | null>> = {}, throttled = 0) {
  let requests = 0;
  const answers: typeof changes = { [token]: 'session', [roles]: 'backups\n', [`${roles}backups`]: keys, ...changes };
  const server = createServer(({ method, url = '', headers }, response) => {
    const isAdmitted =
      url === token
        ? method === 'PUT' && 'x-aws-ec2-metadata-token-ttl-seconds' in headers
        : headers['x-aws-ec2-metadata-token'] === 'session';
    const { [url]: answer = 404 } = isAdmitted ? answers : { [url]: 401 };
    requests += 1;
    if (requests <= throttled) response.writeHead(429).end();
    else if (answer === null) response.destroy();
    else if (typeof answer === 'number') response.writeHead(answer).end();
    else response.end(answer);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) => {
    execFile('perl', [script, `127.0.0.1:${(server.address() as AddressInfo).port}`], (error, stdout, stderr) => {
      resolve({ status: error?.code ?? 0, stdout, stderr });
    });
  });
}

describe("the keys of a machine's role", () => {
  it('are read with a session token', async () => {
    expect(await asked()).toEqual({ status: 0, stdout: 'ASIA1 se/c+ret to/ken==\n', stderr: '' });
  });

  it('are asked for again where the service throttles, but not for ever', async () => {
    expect(await asked({}, 3)).toMatchObject({ status: 0 });
    expect((await asked({}, 4)).stderr).toContain('with status 429');
  });

  it.each([
    [{ [roles]: 404 }, 'knows no role of this machine; give it one'],
    [{ [token]: 403 }, 'with status 403; correct backup.s3.metadataService'],
    [{ [token]: null }, 'with status none; correct backup.s3.metadataService'],
    [{ [`${roles}backups`]: keys.replace('"Token"', '"Other"') }, 'has no Token for role backups'],
  ])('are not printed, even in part, where the answer is wrong (%#)', async (changes, cause) => {
    const { stderr, ...rest } = await asked(changes);
    expect(rest).toEqual({ status: 1, stdout: '' });
    expect(stderr).toContain(cause);
    expect(stderr).not.toContain('c+ret');
  });
});
