/** One app with all that 1c339b6 accepted and 7b03924 refused, deployed by 1c339b6 and then by this version. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createServer as createTlsServer, type Server } from 'node:tls';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { loadSettings } from '../../cluster/settings/load.js';
import { OwnApp } from '../support/own-app.js';
import { serverCertificate } from '../support/server-certificate.js';
import { docker, mustRun, type Ended } from '../support/shell.js';
import { ensureImage } from '../support/image.js';

const { certificate, key, authority } = serverCertificate();
let app: OwnApp;
let gateway: Server;
let provider: Record<string, string>;
let shop: object;
let audit: object;
let sessionPort: number;
let network: string;

interface Edits {
  /** The id of the user's own network. */
  readonly networkId?: string;
  readonly clusterId?: string;
  readonly props?: object;
  readonly hasAudit?: boolean;
}

function declare({ networkId = `${app.prefix}-network`, clusterId = 'db', props, hasAudit = true }: Edits = {}): void {
  const { host, ...others } = provider;
  app.write(
    `docker.addOverride('host', new cdktf.TerraformVariable(stack, 'engine', { default: '${host ?? ''}' }).stringValue);
    new PgraftCluster(stack, '${clusterId}', ${JSON.stringify({ ...shop, ...props })});
    ${hasAudit ? `new PgraftCluster(stack, 'audit', ${JSON.stringify(audit)});` : ''}
    new cdktf.TerraformResource(stack, '${networkId}', { terraformResourceType: 'docker_network' })
      .addOverride('name', '${app.prefix}-own');`,
    { provider: others },
  );
}

const networkId = async () => docker('network', 'inspect', '--format', '{{.Id}}', `${app.prefix}-network`);

function expectRefused({ status, output }: Ended, words: string): void {
  expect(output.replaceAll(/[\s│]+/g, ' ')).toContain(words);
  expect(status, output).toBe(1);
}

async function expectEmptyPlan(): Promise<void> {
  const { status, output } = await app.terraform('plan', '-detailed-exitcode');
  expect(status, output).toBe(0);
}

beforeAll(async () => {
  app = await OwnApp.open();
  const engine = await docker('context', 'inspect', '--format', '{{.Endpoints.docker.Host}}');
  // the engine, for clients with this test's certificate
  gateway = createTlsServer({ cert: certificate, key, ca: authority, requestCert: true }, (client) => {
    const socket = connect(new URL(engine).pathname).on('error', () => client.destroy());
    client.on('error', () => socket.destroy());
    client.pipe(socket).pipe(client);
  });
  const [pool, tlsPort] = [await app.takePorts(2), await app.takePorts(1)];
  await once(gateway.listen(tlsPort, '127.0.0.1'), 'listening');
  // the embedded provider has no cert_material
  provider =
    loadSettings(join(import.meta.dirname, '..', '..')).dockerProvider === 'embedded'
      ? { host: engine }
      : { host: `tcp://127.0.0.1:${tlsPort}`, cert_material: certificate, key_material: key };
  shop = { prefix: app.prefix, nodes: 1, pooler: { port: pool }, ...(await app.clusterPorts()) };
  audit = { prefix: `${app.prefix}-audit`, nodes: 1, postgresPort: pool + 345, raftPort: await app.takePorts() };
  sessionPort = pool - 345;
  await app.withRelease('1c339b6', async () => {
    declare();
    await app.mustDeploy();
  });
  await app.sql('create table kept as select generate_series(1, 1000) as n');
  network = await networkId();
}, 15 * 60_000);
afterAll(async () => {
  gateway.close();
  await app.close();
});

it('is deployed unchanged, and keeps its network and its rows', async () => {
  await app.mustDeploy();
  expect(await networkId()).toBe(network);
  expect(await app.sql('select count(*), sum(n) from kept')).toBe('1000|500500');
  expect(await app.sql('show max_worker_processes')).toBe('9');
  await expectEmptyPlan();
}, 600_000);

it('has its session address on a free port', async () => {
  const url = (await app.command(['url', '--session'])).stdout.trim();
  expect(url).toContain(`@127.0.0.1:${sessionPort}/app`);
  const psql = ['run', '--rm', '--network', 'host', '--entrypoint', 'psql', ensureImage(), url, '-Atc'];
  expect((await mustRun('docker', [...psql, "select to_regclass('kept')"])).stdout.trim()).toBe('kept');
});

it('is neither reviewed, changed nor destroyed while DOCKER_HOST names another engine', async () => {
  const methods = new Set<string | undefined>();
  const empty = createHttpServer(({ method, url = '' }, response) => {
    methods.add(method);
    response.setHeader('API-Version', '1.41').setHeader('Content-Type', 'application/json');
    response.end(/\/(json|networks)(\?|$)/.test(url) ? '[]' : '{}');
  });
  const path = join(app.directory, 'other.sock');
  await once(empty.listen(path), 'listening');
  const usual = app.env['DOCKER_HOST'];
  app.env['DOCKER_HOST'] = `unix://${path}`;
  onTestFinished(() => {
    app.env['DOCKER_HOST'] = usual;
    empty.close();
  });
  const before = await app.servers();
  const words = `(DOCKER_HOST) has neither the network nor a container that Terraform's state has for cluster ${app.prefix}`;
  declare({ props: { postgresSettings: { shared_buffers: '40MB' } } });
  expectRefused(await app.review(), words);
  expectRefused(await app.deploy(), words);
  expectRefused(await app.destroy(), words);
  expect(await app.servers()).toEqual(before);
  expect([...methods].filter((method) => method !== 'GET' && method !== 'HEAD')).toEqual([]);
  // the destroy has removed the user's own network
  app.env['DOCKER_HOST'] = usual;
  declare();
  await app.mustDeploy();
});

it('does not replace its network because the construct or the other network is renamed', async () => {
  declare({ clusterId: 'orders' });
  expectRefused(await app.plan(), "The state has the cluster's network at docker_network.db_network");
  declare({ networkId: 'own' });
  expectRefused(await app.plan(), `The state has the network ${app.prefix}-own where that of cluster ${app.prefix}`);
});

it('keeps its session address when the other cluster is removed, and follows the advice about the network', async () => {
  const moved = await app.inStack(['state', 'mv', `docker_network.${app.prefix}-network`, 'docker_network.own']);
  expect(moved.status, moved.output).toBe(0);
  declare({ networkId: 'own', hasAudit: false });
  expectRefused(await app.deploy(), `would go from port ${sessionPort} to ${sessionPort + 690}`);
  const pooler = async () => docker('inspect', '--format', '{{.Id}}', `${app.prefix}-rw`);
  const before = await pooler();
  shop = { ...shop, pooler: { port: sessionPort + 345, sessionPort } };
  declare({ networkId: 'own', hasAudit: false });
  await app.mustDeploy();
  expect([await pooler(), await networkId()]).toEqual([before, network]);
});

it('does not give up the address that its network has since 7b03924', async () => {
  declare({ hasAudit: false });
  expectRefused(await app.plan(), `The state has the cluster's network at docker_network.${app.prefix}-network`);
});

it('is changed and destroyed through the implicit provider if the only one has an alias', async () => {
  const props = { ...shop, postgresSettings: { work_mem: '5MB' } };
  app.declare('db', props, { provider: { alias: 'other' } });
  await app.mustDeploy();
  expect(await app.sql('show work_mem')).toBe('5MB');
  expect(await networkId()).toBe(network);
  const { status, output } = await app.destroy();
  expect(status, output).toBe(0);
});
