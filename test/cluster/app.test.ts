/** The commands in a user's own app, with nothing that names the cluster. The tests follow each other. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { OwnApp } from '../support/own-app.js';
import { docker, run } from '../support/shell.js';

let app: OwnApp;
let props: object;
const ageKey = await generateIdentity();

const command = async (...args: string[]) => app.command(args, '');
const type = async (script: string) => run('sh', ['-c', script], { cwd: app.directory, env: app.env });
const forget = () => {
  rmSync(join(app.directory, 'secrets'), { recursive: true, force: true });
};
const cluster = (more = {}) => `new PgraftCluster(stack, '${app.prefix}', ${JSON.stringify({ ...props, ...more })});`;
const hasShop = async () => (await app.sql("select count(*) from pg_database where datname = 'shop'")) === '1';

beforeAll(async () => {
  app = await OwnApp.open();
  props = {
    nodes: 1,
    home: 'secrets',
    databases: { shop: { owner: 'app' } },
    preloadLibraries: ['auto_explain'],
    backup: { schedule: 'never', recipients: [await identityToRecipient(ageKey)] },
    ...(await app.clusterPorts()),
  };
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
  for (const { status, output } of [await command('deploy'), await app.command(['plan'])]) {
    expect(status, output).toBe(3);
    expect(output).toContain(`removes cluster ${app.prefix} and all its data`);
  }
});

it('plan reviews a standalone cluster of a name that the app lacks, and deploy creates none', async () => {
  app.write(cluster());
  const planned = await app.command(['plan'], `${app.prefix}-s`);
  expect(planned.status, planned.output).toBe(2);
  expect(planned.stderr).toContain('reviews a standalone one');
  expect(planned.stdout).toContain(`creates cluster ${app.prefix}-s`);
  const { status, stderr } = await app.command(['deploy'], `${app.prefix}-s`);
  expect(stderr).toContain('this app has no such cluster');
  expect(status).toBe(1);
});

it('without cdktf.json, a command finds the cluster by its name, and deploy gives it no second state', async () => {
  const config = join(app.directory, 'cdktf.json');
  renameSync(config, `${config}.aside`);
  onTestFinished(() => {
    renameSync(`${config}.aside`, config);
  });
  expect(await app.command(['psql', '--', '-XAtc', 'select 1'])).toMatchObject({ status: 0, output: '1\n' });
  const { status, stderr } = await type(
    `PGRAFT_PREFIX=${app.prefix} node node_modules/pgraft-cluster/scripts/run.mjs deploy`,
  );
  expect(stderr).toContain(
    'belongs to a stack of your own; run npx --no-install pgraft-cluster deploy in the directory of its app',
  );
  expect(status).toBe(1);
});

it('restore --as gives a copy the libraries from a new checkout, and prints what finds the copy', async () => {
  const copy = `${app.prefix}-c`;
  const made = await command('backup');
  expect(made.status, made.output).toBe(0);
  forget();
  const { status, stdout, output } = await command('restore', '--to', 'latest', '--as', copy);
  expect(status, output).toBe(0);
  expect(await app.sql('show shared_preload_libraries', copy)).toContain('auto_explain');
  const found = /Commands find it after: (.*)/.exec(stdout)?.[1] ?? '';
  expect(found).toBe(`export PGRAFT_PREFIX=${copy} PGRAFT_HOME=secrets`);
  const planned = await type(`${found}; npx --no-install pgraft-cluster plan`);
  expect(planned.status, planned.output).toBe(0);
  const destroyed = await type(`${found}; npx --no-install pgraft-cluster destroy --yes`);
  expect(destroyed.status, destroyed.output).toBe(0);
  expect(await app.servers(copy)).toEqual({});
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
  // an engine that has a cluster pgraft would lead to that one
  const { status, output } = await type(
    `DOCKER_HOST=unix://${app.directory}/no-engine.sock npx --no-install pgraft-cluster status`,
  );
  expect(status).toBe(1);
  expect(output).toMatch(/a typo[^]*name the cluster with PGRAFT_PREFIX/);
  expect(await app.command(['psql', '--', '-XAtc', 'select 1'])).toMatchObject({ status: 0, stdout: '1\n' });
});

it('neither deploy nor start creates an empty cluster in place of one that is lost', async () => {
  app.write(cluster());
  await docker('rm', '--force', `${app.prefix}-primary`);
  await docker('volume', 'rm', `${app.prefix}-primary-data`);
  const { status, output } = await command('deploy', '--allow-dangerous');
  expect(status, output).toBe(1);
  expect(output).toMatch(/\*\*Dangerous\*\*[^]*restoreFrom[^]*nothing was deployed/);
  const started = await type(`PGRAFT_PREFIX=${app.prefix} PGRAFT_HOME=secrets npx --no-install pgraft-cluster start`);
  expect(started.stderr).toContain(`cluster ${app.prefix} has no server`);
  expect(await app.servers()).toEqual({});
});

it("backups finds a lost cluster's store in the app, and needs only the age key", async () => {
  forget();
  const { status, output } = await type(`PGRAFT_AGE_KEY=${ageKey} npx --no-install pgraft-cluster backups`);
  expect(status, output).toBe(0);
  expect(output).toMatch(/^\d{8}-\d{6}F .* full/m);
});

it('deploy creates a standalone cluster too, and stops at Dangerous or at an edit that it has not reviewed', async () => {
  const project = await ClusterProject.open({ nodes: 1, databases: { shop: { owner: 'app' } } });
  onTestFinished(async () => project.close());
  const created = await project.run('node', ['scripts/run.mjs', 'deploy']);
  expect(created.status, created.output).toBe(0);
  expect(created.stdout).toMatch(/creates cluster[^]*Cluster is healthy/);

  project.configure({ nodes: 1, dropDatabases: ['shop'] });
  const stopped = await project.run('node', ['scripts/run.mjs', 'deploy']);
  expect(stopped.status, stopped.output).toBe(3);

  // the dangerous edit is saved just after Terraform has planned without it
  const [config, programs] = [join(project.directory, 'cdktf.json'), join(project.directory, 'editor')];
  renameSync(config, `${config}.edited`);
  project.configure({ nodes: 1 });
  mkdirSync(programs);
  const name = process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform';
  const real = (await run('sh', ['-c', `command -v ${name}`])).stdout.trim();
  const script = `#!/bin/sh\ntest "$1" != show || cp '${config}.edited' '${config}'\nexec '${real}' "$@"\n`;
  writeFileSync(join(programs, name), script, { mode: 0o755 });
  const env = { PATH: `${programs}:${process.env['PATH'] ?? ''}` };
  const edited = await project.run('node', ['scripts/run.mjs', 'deploy'], { env });
  expect(edited.stderr).toContain('the settings were edited during the review');
  expect(edited.status).toBe(1);
  expect((await project.npm('psql', '--', '-d', 'shop', '-c', 'select 1')).status).toBe(0);
});
