/** A cluster in a user's stack is known by its prefix, and lives on the engine of its provider. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programVersion } from '../../base/version.mjs';
import { objectsWith } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { docker, run } from '../support/shell.js';

let app: OwnApp;
let engine: string;
let props: object;

/** The default provider has no engine, and the dependency fails if anything of the cluster precedes it. */
function declare(scope: string, id: string, changes: object = {}, { stack = 'platform', disk = 'a' } = {}): void {
  const first = `test -z "$(docker --host ${engine} volume ls --quiet --filter name=${app.prefix})"`;
  app.write(
    `const provider = new cdktf.TerraformProvider(stack, 'prod', {
      terraformResourceType: 'docker',
      terraformProviderSource: 'kreuzwerker/docker',
      terraformGeneratorMetadata: docker.terraformGeneratorMetadata,
    });
    provider.addOverride('alias', 'prod');
    provider.addOverride('host', '${engine}');
    const disk = new cdktf.TerraformResource(stack, 'disk', { terraformResourceType: 'terraform_data' });
    disk.addOverride('triggers_replace', '${disk}');
    if (${stack === 'platform' && disk === 'a'})
      disk.addOverride('provisioner', [{ 'local-exec': { command: ${JSON.stringify(`${first} && touch ../../../prepared`)} } }]);
    new PgraftCluster(${scope}, '${id}', { ...${JSON.stringify({ ...props, ...changes })}, provider, dependsOn: [disk] });`,
    { stack },
  );
}

const expectEmptyPlan = async () => {
  const { status, output } = await app.terraform('plan', '-detailed-exitcode');
  expect(status, output).toBe(0);
};

beforeAll(async () => {
  app = await OwnApp.open();
  engine = await docker('context', 'inspect', '--format', '{{.Endpoints.docker.Host}}');
  app.env['DOCKER_HOST'] = `unix://${join(app.directory, 'no-engine.sock')}`;
  props = { prefix: app.prefix, nodes: 1, memory: 512, ...(await app.clusterPorts()) };
});
afterAll(async () => {
  await app.close();
});

it('is created after its dependencies, on the engine of its provider', async () => {
  declare('stack', 'db');
  const { output } = await app.mustDeploy();
  expect(existsSync(join(app.directory, 'prepared'))).toBe(true);
  expect(output).toMatch(/terraform_data\.disk: Creation complete[^]*-guard: Creating/);
  await app.sql('create table kept as select generate_series(1, 1000) as n');
});

it('does not change when its construct is renamed and moved', async () => {
  declare("new Construct(stack, 'data')", 'Orders');
  await expectEmptyPlan();
});

it('keeps its server when the memory limit grows and a dependency is replaced', async () => {
  const before = await app.servers();
  declare('stack', 'db', { memory: 1536 }, { disk: 'b' });
  await app.mustDeploy();
  expect(await app.servers()).toEqual(before);
  expect(await docker('inspect', '--format', '{{.HostConfig.Memory}}', `${app.prefix}-primary`)).toBe(
    String(1536 * 2 ** 20),
  );
  await expectEmptyPlan();
});

function install(version: string): void {
  const file = join(app.directory, 'node_modules', 'pgraft-cluster', 'package.json');
  writeFileSync(file, JSON.stringify({ ...(JSON.parse(readFileSync(file, 'utf8')) as object), version }));
}

it('keeps its server when a newer version deploys it', async () => {
  const before = await app.servers();
  install('99.0.0');
  expect((await app.command(['--version'])).stdout).toBe('99.0.0\n');
  expect((await app.review()).stdout).toContain(`records version 99.0.0 in place of ${programVersion()}`);
  await app.mustDeploy();
  expect(await app.servers()).toEqual(before);
  expect(await app.sql('select pgraft_get_cluster_version()')).toBe('99.0.0');
  await expectEmptyPlan();
});

it('is then changed by no older one, also from a fresh runner and after a failed deploy', async () => {
  const before = await app.servers();
  const expectRefused = ({ status, output }: { status: number | null; output: string }) => {
    expect(output).toContain('get pgraft-cluster 99.0.0 or newer');
    expect(status).toBe(1);
  };
  install(programVersion());
  try {
    rmSync(join(app.directory, '.pgraft'), { recursive: true });
    declare('stack', 'db', { memory: 1536, sharedMemory: 128, roles: { shop: {} } }, { disk: 'b' });
    expect((await app.review()).stdout).toContain('Get pgraft-cluster 99.0.0 or newer');
    expectRefused(await app.deploy());
    expectRefused(await app.destroy());
    // as a failed deploy leaves the state
    expect((await app.terraform('state', 'rm', `terraform_data.${app.prefix}-version`)).status).toBe(0);
    expectRefused(await app.deploy());
    declare('stack', 'db', { memory: 1536, roles: { shop: {} } }, { disk: 'b' });
    expectRefused(await app.deploy());
    expect(await app.servers()).toEqual(before);
    expect(await app.sql("select count(*) from pg_roles where rolname = 'shop'")).toBe('0');
  } finally {
    install('99.0.0');
    declare('stack', 'db', { memory: 1536 }, { disk: 'b' });
  }
  await app.mustDeploy();
});

it('refuses a renamed stack, and says how to get back', async () => {
  declare('stack', 'db', {}, { stack: 'renamed' });
  const { status, output } = await app.deploy();
  expect(status, output).toBe(1);
  expect(output).toContain("this stack was renamed or has lost its state. Put the stack's name");
  expect(output).toMatch(/If no state has the cluster, .* adopt/);
});

it('does not wait for the ports of a cluster that another stack has', async () => {
  declare('stack', 'db', { prefix: `${app.prefix}-rival` }, { stack: 'rival' });
  const { status, output } = await app.deploy();
  expect(status, output).toBe(1);
  expect(output).toContain(
    `is in use by container ${app.prefix}-primary; stop that, or choose other ports with the prop`,
  );
  expect(output).not.toContain('this deploy to remove');
  expect(await app.sql('select count(*) from kept')).toBe('1000');
});

it('is replaced by a working cluster on the same ports when its prefix changes', async () => {
  const prefix = `${app.prefix}-new`;
  declare('stack', 'db', { prefix }, { disk: 'b' });
  // a server that is slow to stop: its entry point handles the signal only once the new guard waits
  await docker('kill', '--signal', 'STOP', `${app.prefix}-primary`);
  let printed = '';
  const deploying = app.deploy((text) => (printed += text));
  try {
    await eventually(
      'the guard to wait',
      () => printed,
      (text) => text.includes('this deploy to remove cluster'),
      50_000,
    );
  } finally {
    await run('docker', ['kill', '--signal', 'CONT', `${app.prefix}-primary`]);
    await deploying;
  }
  const { status, output } = await deploying;
  expect(status, output).toBe(0);
  expect(await objectsWith(`label=pgraft.cluster=${app.prefix}`)).toEqual([]);
  expect(await app.sql("select to_regclass('kept') is null", prefix)).toBe('t');
  await app.sql('create table written ()', prefix);
});
