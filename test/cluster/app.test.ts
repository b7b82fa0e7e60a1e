/** The commands in a user's own app, with nothing that names the cluster. The tests follow each other. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { OwnApp } from '../support/own-app.js';
import { docker } from '../support/shell.js';

let app: OwnApp;
let props: object;

const command = async (...args: string[]) => app.command(args, '');
const cluster = (more = {}) => `new PgraftCluster(stack, '${app.prefix}', ${JSON.stringify({ ...props, ...more })});`;
const hasShop = async () => (await app.sql("select count(*) from pg_database where datname = 'shop'")) === '1';

beforeAll(async () => {
  app = await OwnApp.open();
  props = { nodes: 1, home: 'secrets', databases: { shop: { owner: 'app' } }, ...(await app.clusterPorts()) };
});
afterAll(async () => {
  await app.close();
});

it('start creates no standalone cluster under the name of that of the app', async () => {
  app.write(cluster());
  const { status, output } = await command('start');
  expect(status, output).toBe(1);
  expect(output).toContain(`cluster ${app.prefix} has no server; in the cluster's app, run`);
});

it('deploy creates the cluster, and status finds it without touching the output of the app', async () => {
  app.write(cluster());
  const deployed = await command('deploy');
  expect(deployed.status, deployed.output).toBe(0);
  rmSync(join(app.directory, 'cdktf.out'), { recursive: true });

  const { status, output } = await command('status');
  expect(status, output).toBe(0);
  expect(output).toContain(`${app.prefix}-primary`);
  expect(['cdktf.out', `.pgraft/${app.prefix}`].filter((path) => existsSync(join(app.directory, path)))).toEqual([]);
});

it("plan is one command, and names the stack's other changes", async () => {
  const other = "new cdktf.TerraformResource(stack, 'mine', { terraformResourceType: 'terraform_data' });";
  app.write(cluster() + other);
  const { status, output } = await command('plan');
  expect(status, output).toBe(2);
  expect(output).toMatch(/\*\*No change\*\*[^]*1 other resource .*: terraform_data\.mine\.$/m);
});

it('plan goes on without Docker, and deploy applies no such plan', async () => {
  app.write(cluster(), { provider: { host: `unix://${app.directory}/no-engine.sock` } });
  const planned = await command('plan');
  expect(planned.status, planned.output).toBe(0);
  expect(planned.stdout).toContain('Terraform planned with -refresh=false');
  const { status, stderr } = await command('deploy');
  expect(status).toBe(1);
  expect(stderr).toContain('nothing was deployed');
});

it('deploy stops at Dangerous unless that is allowed', async () => {
  app.write(cluster({ databases: {}, dropDatabases: ['shop'] }));
  const stopped = await command('deploy');
  expect(stopped.status, stopped.output).toBe(3);
  expect(await hasShop()).toBe(true);

  const allowed = await command('deploy', '--allow-dangerous');
  expect(allowed.status, allowed.output).toBe(0);
  expect(await hasShop()).toBe(false);
});

it('deploy stops when the line of the cluster is deleted', async () => {
  app.write('');
  const { status, output } = await command('deploy');
  expect(status, output).toBe(3);
  expect(output).toContain(`removes cluster ${app.prefix} and all its data`);
});

it('several clusters are listed, and PGRAFT_PREFIX chooses', async () => {
  const second = `const second = new cdktf.TerraformStack(app, 'second');
    new cdktf.TerraformProvider(second, 'docker', { terraformResourceType: 'docker', terraformGeneratorMetadata: { providerName: 'docker' } });
    new PgraftCluster(second, '${app.prefix}-b', ${JSON.stringify(await app.clusterPorts())});`;
  app.write(cluster() + second);
  expect(await command('status')).toMatchObject({
    status: 1,
    output: `error: this app has several clusters: ${app.prefix}, ${app.prefix}-b; choose one, as with PGRAFT_PREFIX=${app.prefix}\n`,
  });
  expect((await command('deploy')).output).toContain('several stacks: platform, second; choose one, as with --stack');
  expect((await command('plan', '--stack', 'third')).output).toContain('no such stack; choose one of platform, second');
  expect((await app.command(['status'])).status).toBe(0);
});

it('a broken app is reported, and keeps nobody from a cluster that is named', async () => {
  writeFileSync(join(app.directory, 'main.js'), "throw new Error('a typo');");
  const { status, output } = await command('status');
  expect(status).toBe(1);
  expect(output).toMatch(/a typo[^]*name the cluster with PGRAFT_PREFIX/);
  expect(await app.command(['psql', '--', '-XAtc', 'select 1'])).toMatchObject({ status: 0, stdout: '1\n' });
});

it('deploy creates no empty cluster in place of one that is lost', async () => {
  app.write(cluster());
  await docker('rm', '--force', `${app.prefix}-primary`);
  await docker('volume', 'rm', `${app.prefix}-primary-data`);
  const { status, output } = await command('deploy', '--allow-dangerous');
  expect(status, output).toBe(1);
  expect(output).toMatch(/\*\*Dangerous\*\*[^]*restoreFrom[^]*nothing was deployed/);
  expect(await app.servers()).toEqual({});
});

it('deploy creates a standalone cluster too, and stops at Dangerous', async () => {
  const project = await ClusterProject.open({ nodes: 1, databases: { shop: { owner: 'app' } } });
  onTestFinished(async () => project.close());
  const created = await project.run('node', ['scripts/run.mjs', 'deploy']);
  expect(created.status, created.output).toBe(0);
  expect(created.stdout).toMatch(/creates cluster[^]*Cluster is healthy/);

  project.configure({ nodes: 1, dropDatabases: ['shop'] });
  const stopped = await project.run('node', ['scripts/run.mjs', 'deploy']);
  expect(stopped.status, stopped.output).toBe(3);
  expect((await project.npm('psql', '--', '-d', 'shop', '-c', 'select 1')).status).toBe(0);
});
