/** TLS in the life of a cluster on one machine: turned on under writes, required, rotated, replaced and turned off. */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { dayMs, firstIn, namesOf } from '../../cluster/certificates.js';
import { poolerLines, serverLines, signerOf, type TlsState } from '../../scripts/state/tls-state.js';
import { companyCertificate, issued, writeIdentity } from '../support/certificates.js';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, dockerLines, mustRun } from '../support/shell.js';
import { Writers } from '../support/writers.js';
import { ask } from './pooler-clients.js';

const context = { nodes: 3, pooler: true, exporter: true };
const servers = ['primary', 'replica1', 'replica2'];
const deadline = 60_000;
const isEncrypted = 'select ssl from pg_stat_ssl where pid = pg_backend_pid()';

let project: ClusterProject;
let plainUrls: string[];
/** Printed once: no later change may need other ones. */
let tlsUrls: string[];
let containers: string[];
let writers: Writers[] = [];

const stored = () => JSON.parse(readFileSync(project.file('tls.json'), 'utf8')) as TlsState;
const running = async () => dockerLines('ps', '--quiet', '--filter', `label=pgraft.cluster=${project.prefix}`);

/** Of the session address, both pools, and a standby. */
async function urls(): Promise<string[]> {
  const addresses = [['--session'], ['--pooler'], ['--pooler', '--read-only'], ['--read-only']];
  const printed = [];
  for (const address of addresses) {
    const { status, stdout, output } = await project.npm('url', '--driver', 'node-postgres', ...address);
    expect(status, output).toBe(0);
    printed.push(stdout.trim());
  }
  return printed;
}

async function deploy(settings: object): Promise<void> {
  project.configure({ ...context, ...settings });
  await project.mustStart();
}

async function expectEncrypted(all: readonly string[]): Promise<void> {
  for (const url of all) {
    expect(url).toContain('sslmode=verify-full');
    // a pool replaces its plain connections within seconds
    await eventually('TLS up to the server', async () => ask(url, isEncrypted), Boolean, deadline);
  }
}

async function expectUndisturbed(): Promise<void> {
  for (const one of writers) {
    const before = one.written;
    await eventually('more writes', () => one.written > before + 10, Boolean, deadline);
    expect(one.errors).toEqual([]);
  }
}

async function endWriters(): Promise<void> {
  await Promise.all(writers.splice(0).map(async (one) => one.end()));
}

async function send(name: string, program: string, input: string): Promise<void> {
  await mustRun('docker', ['exec', '--interactive', project.container(name), program, 'tls'], { input });
}

beforeAll(async () => {
  project = await ClusterProject.open(context);
  await project.mustStart();
  plainUrls = await urls();
  await ask(plainUrls[0] ?? '', 'create table written (client int)');
  containers = await running();
  writers = plainUrls.slice(0, 2).map((url) => new Writers(url, 2, 20));
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await endWriters();
  await project.close();
});

it('is turned on by a deploy that replaces no container and ends no session', async () => {
  project.configure({ ...context, tls: true });
  expect((await project.npm('plan')).stdout).toContain('turns TLS on');
  await project.mustStart();
  await expectUndisturbed();
  expect(await running()).toEqual(containers);
  tlsUrls = await urls();
  await expectEncrypted(tlsUrls);
  const streams = 'select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl';
  expect(await project.sqlAtPrimary(streams)).toBe('2');
  expect(await ask(plainUrls[0] ?? '', isEncrypted)).toBe(false);
  expect((await project.npm('plan')).status).toBe(0);
});

it("has clients refuse another CA's certificate at every address", async () => {
  const { ca } = writeIdentity(project.directory, await issued());
  for (const url of tlsUrls) {
    const misled = url.replace(/sslrootcert=.*/, `sslrootcert=${encodeURIComponent(ca)}`);
    await expect(ask(misled, 'select 1')).rejects.toThrow('unable to verify');
  }
});

it('refuses plain text with requireTls, while open sessions, the exporter and our commands go on', async () => {
  await deploy({ tls: true, requireTls: true });
  await expectUndisturbed();
  await endWriters();
  for (const url of plainUrls) await expect(ask(url, 'select 1')).rejects.toThrow(/no encryption|SSL required/);
  for (const url of [plainUrls[0], plainUrls[3]]) {
    const { output } = await project.run('psql', [`${url}?sslmode=disable&replication=true`, '-c', 'IDENTIFY_SYSTEM']);
    expect(output).toMatch(/rejects replication connection .* no encryption/);
  }
  const status = await project.npm('status');
  expect(status.status, status.output).toBe(0);
  expect(status.stdout).toContain('TLS is required');
  expect(status.stdout).not.toMatch(/docker exec|gets no metrics/);
});

it('passes a cancel request of the pool to the server', async () => {
  const url = tlsUrls[1] ?? '';
  const { output } = await project.run('timeout', ['--signal=INT', '5', 'psql', url, '-c', 'select pg_sleep(60)']);
  expect(output).toContain('canceling statement due to user request');
});

it('leads no client of the pool to a server that its CA does not vouch for', async () => {
  const url = tlsUrls[2] ?? '';
  const since = new Date();
  await send('ro', 'pgraft-pooler', poolerLines({ ...stored(), authority: (await issued()).authority }));
  await docker('restart', project.container('ro'));
  const client = () => new pg.Client({ connectionString: url, connectionTimeoutMillis: 3_000 });
  const tried = async () => {
    await expect(
      client()
        .on('error', () => undefined)
        .connect(),
    ).rejects.toThrow();
    return (await mustRun('docker', ['logs', project.container('ro')])).output;
  };
  await eventually('the rejection', tried, (log) => log.includes('pgraft-relay: TLS with'), deadline);
  const { output } = await mustRun('docker', ['logs', '--since', since.toISOString(), project.container('replica1')]);
  const attempts = output.split('could not accept SSL connection').length - 1;
  expect(attempts).toBeGreaterThan(0);
  expect(attempts / ((Date.now() - since.getTime()) / 1_000), 'attempts a second').toBeLessThan(3);
  await project.mustStart();
  await expectEncrypted([url]);
});

it('is not healthy while a pooler that has missed requireTls accepts plain text', async () => {
  await send('rw', 'pgraft-pooler', poolerLines({ ...stored(), clients: 'allow' }));
  await eventually('plain text', async () => ask(plainUrls[1] ?? '', 'select 1'), Boolean, deadline);
  const { status, stdout } = await project.npm('status');
  expect(stdout).toContain(`${project.container('rw')} accepts clients without TLS`);
  expect(status).toBe(1);
  await project.mustStart();
  await expect(ask(plainUrls[1] ?? '', 'select 1')).rejects.toThrow('SSL required');
});

it('rotate-tls keeps the CA and every session, also from a checkout without the files', async () => {
  const before = stored();
  writers = tlsUrls.slice(0, 2).map((url) => new Writers(url, 2, 20));
  await expectUndisturbed();
  for (const name of ['tls.json', 'ca.crt']) rmSync(project.file(name));
  const rotated = await project.npm('rotate-tls');
  expect(rotated.status, rotated.output).toBe(0);
  expect(stored().authority).toBe(before.authority);
  expect(stored().key).not.toBe(before.key);
  await expectUndisturbed();
  await endWriters();
  await expectEncrypted(tlsUrls);
});

it('says when the certificate has expired, switches over all the same, and rotate-tls repairs it', async () => {
  const [state, [session = '']] = [stored(), tlsUrls];
  const order = { names: namesOf(firstIn(state.certificate)), signer: signerOf(state), now: Date.now() - 731 * dayMs };
  const expired = { ...state, ...(await issued(order)) };
  for (const name of servers) await send(name, 'pgraft-node', serverLines(expired));
  await expect(ask(session, 'select 1')).rejects.toThrow('certificate has expired');
  expect(await project.npm('status')).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('expired on') as string,
  });
  for (const command of ['switchover', 'rotate-tls']) {
    const { status, output } = await project.npm(command);
    expect(status, output).toBe(0);
  }
  await expectEncrypted(tlsUrls);
});

it('gives a new server the certificate, and new poolers too while it is replaced', async () => {
  const tls = { names: ['db.example.com'] };
  await deploy({ tls, requireTls: true, nodes: 4, pooler: { connections: 7 } });
  expect(await project.sql('replica3', 'show ssl')).toBe('on');
  expect(namesOf(firstIn(stored().certificate))).toContain('db.example.com');
  await expectEncrypted(tlsUrls);
});

it("tries a user's certificate first, and changes to one that works", async () => {
  // the same deploy removes the fourth server, which this certificate does not name
  const names = ['IP:127.0.0.1', ...[...servers, 'rw', 'ro'].map((name) => `DNS:${project.container(name)}`)];
  const filesOf = (algorithm: string) => {
    mkdirSync(join(project.directory, algorithm));
    return companyCertificate(join(project.directory, algorithm), names, algorithm);
  };
  const before = stored();
  project.configure({ ...context, tls: filesOf('ed25519'), requireTls: true });
  expect((await project.start()).output).toMatch(/no server was changed: .*channel binding/);
  expect(stored()).toEqual(before);
  const tls = filesOf('rsa:2048');
  await deploy({ tls, requireTls: true });
  expect(readFileSync(project.file('ca.crt'), 'utf8')).toBe(readFileSync(tls.ca, 'utf8'));
  await expectEncrypted(tlsUrls);
});

it('is turned off by a deploy, after which the former URLs work again', async () => {
  await deploy({});
  for (const url of plainUrls) expect(await ask(url, 'select 1')).toBe(1);
  for (const name of servers) expect(await project.sql(name, 'show ssl')).toBe('off');
  expect((await project.npm('url', '--pooler')).stdout.trim()).toBe(plainUrls[1]);
});
