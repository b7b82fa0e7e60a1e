/** A standalone cluster whose Terraform is killed before it has saved a new container in the state (decision 0042). */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { terraformBelow } from '../support/terraform-below.js';
import { ClusterProject, type Context } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { faultsOfNothing, runAtTerminal } from '../support/interrupted.js';
import { docker } from '../support/shell.js';

vi.setConfig({ testTimeout: 10 * 60_000 });

let project: ClusterProject;

const idOf = async (name: string) => docker('inspect', '--format', '{{.Id}}', project.container(name));
const members = async () => project.sqlAtPrimary('select count(*) from pgraft_get_nodes()');

/** Deploys `context`, and kills Terraform with its children at `line`. Its state is then as if it had saved nothing of that deploy. */
async function killAt(line: RegExp, context: Context): Promise<void> {
  const path = project.file('terraform.cluster.tfstate');
  const before = readFileSync(path);
  project.configure(context);
  const act = () => {
    for (const { pid } of terraformBelow(process.pid, process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform'))
      process.kill(-pid, 'SIGKILL');
  };
  const killed = await runAtTerminal(project, 'npm start', { line }, { act });
  expect([killed.interrupted, killed.status], killed.output).toEqual([true, 1]);
  writeFileSync(path, before);
}

async function expectSettled(servers: readonly string[]): Promise<void> {
  const plan = await project.npm('plan');
  expect(plan.status, plan.output).toBe(0);
  expect(await members()).toBe(String(servers.length));
  for (const name of servers) expect(await project.sql(name, 'table kept')).toBe('1');
}

beforeAll(async () => {
  project = await ClusterProject.open({ nodes: 2 });
  await project.mustStart();
  await project.sqlAtPrimary('create table kept as select 1');
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await project.close();
});

it('deploy has a new member leave before it deletes its volume, once the growth is reverted', async () => {
  await killAt(/terraform_data\.join: Creation complete/, { nodes: 3 });
  expect(await members()).toBe('3');
  project.configure({ nodes: 2 });
  const deployed = await project.run('node', ['scripts/run.mjs', 'deploy']);
  expect(deployed.status, deployed.output).toBe(0);
  expect((await project.objects()).filter((name) => name.includes('replica2'))).toEqual([]);
  await expectSettled(['primary', 'replica1']);
});

it('start keeps the server that a killed growth has made, as the review says', async () => {
  await killAt(/docker_container\.replica2: Creation complete/, { nodes: 3 });
  const made = await idOf('replica2');
  const plan = await project.npm('plan');
  expect(plan.stdout.replaceAll(/\s+/g, ' ')).toContain('adds that to the state');
  const started = await project.mustStart();
  expect(started.output).toContain('Taken into the Terraform state');
  expect(await idOf('replica2')).toBe(made);
  await expectSettled(['primary', 'replica1', 'replica2']);
});

it('plain cdktf deploy rolls back the server that a killed roll has replaced, once the edit is reverted', async () => {
  const usual = await project.sqlAtPrimary('show shared_buffers');
  await killAt(/docker_container\.\w+: Creation complete/, { nodes: 3, postgresSettings: { shared_buffers: '48MB' } });
  project.configure({ nodes: 3 });
  const deployed = await project.cdktf('deploy', '*', '--auto-approve');
  expect(deployed.status, deployed.output).toBe(0);
  const servers = ['primary', 'replica1', 'replica2'];
  for (const name of servers) expect(await project.sql(name, 'show shared_buffers')).toBe(usual);
  await expectSettled(servers);
});

it('plain cdktf destroy removes what the state lacks, too', async () => {
  await killAt(/docker_container\.replica3: Creation complete/, { nodes: 4 });
  const destroyed = await project.cdktf('destroy', '*', '--auto-approve');
  expect(destroyed.status, destroyed.output).toBe(0);
  expect(await faultsOfNothing(project)).toEqual([]);
});
