/** A state knows that its cluster has formed. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { statePath } from '../../cluster/state-path.js';
import { ClusterProject } from '../support/cluster-project.js';
import { emptyVolumeOf, objectsWith, removeObjectsWith } from '../support/docker-objects.js';
import { OwnApp } from '../support/own-app.js';
import { docker, type Ended } from '../support/shell.js';

let app: OwnApp;
let props: object;
let id: string;

const label = () => `label=pgraft.cluster=${app.prefix}`;
const server = () => `${app.prefix}-primary`;
const record = '/var/lib/postgresql/cluster/records/identity.json';
const stateText = () => readFileSync(join(app.directory, 'terraform.platform.tfstate'), 'utf8');
/** Terraform wraps and frames its errors. */
const words = ({ output }: Ended) => stripVTControlCharacters(output).replaceAll('│', '').replaceAll(/\s+/g, ' ');

function declare(more: object = {}): void {
  rmSync(join(app.directory, '.pgraft'), { recursive: true, force: true });
  app.declare(app.prefix, { ...props, ...more });
}

function markerId(): string | undefined {
  const { resources } = JSON.parse(stateText()) as {
    resources: { name: string; instances: { attributes: { id: string } }[] }[];
  };
  return resources.find(({ name }) => name === `${app.prefix}-marker`)?.instances[0]?.attributes.id;
}

async function idOfServer(): Promise<string> {
  return (JSON.parse(await docker('exec', server(), 'cat', record)) as { value: { id: string } }).value.id;
}

/** Also of a plan that has failed. */
async function reviewed(): Promise<Ended> {
  await app.terraform('plan', '-input=false', '-out=tfplan');
  const { stdout } = await app.inStack(['show', '-json', 'tfplan']);
  writeFileSync(join(app.directory, 'plan.json'), stdout);
  return app.command(['plan', '--from', 'plan.json']);
}

async function expectEmptyPlan(): Promise<void> {
  const { status, output } = await app.terraform('plan', '-detailed-exitcode');
  expect(status, output).toBe(0);
}

async function expectRefusedAsLost(): Promise<void> {
  const [before, objects] = [stateText(), await objectsWith(label())];
  const refused = await app.deploy();
  expect(refused.status, refused.output).toBe(1);
  expect(words(refused)).toMatch(/has formed, and no declared server has its data.*restoreFrom.*beginEmpty/);
  expect(await objectsWith(label())).toEqual(objects);
  // so a job on the wrong engine leaves nothing to undo
  expect(stateText()).toBe(before);
}

describe('in a stack of your own, a deploy from a fresh checkout', () => {
  beforeAll(async () => {
    app = await OwnApp.open();
    props = { nodes: 1, ...(await app.clusterPorts()) };
    declare();
    await app.mustDeploy();
    await app.sql('create table kept ()');
  });
  afterAll(async () => {
    await app.close();
  });

  it('gives a state without a marker one, although a deploy ends before Identity and the server is then down', async () => {
    expect(await idOfServer()).toBe(markerId());
    const parts = ['identity', 'marker', 'volumes'].map((name) => `terraform_data.${app.prefix}-${name}`);
    expect((await app.inStack(['state', 'rm', ...parts])).status).toBe(0);
    await docker('exec', server(), 'rm', record);
    const before = await app.servers();
    declare();
    const partly = await app.terraform('apply', '-auto-approve', `-target=terraform_data.${app.prefix}-marker`);
    expect(partly.status, partly.output).toBe(0);
    expect(await app.servers()).toEqual(before);
    const made = markerId();
    await expect(idOfServer()).rejects.toThrow('No such file');
    await docker('stop', server());
    declare();
    await app.mustDeploy();
    await docker('start', server());
    expect([await idOfServer(), markerId()]).toEqual([made, made]);
    await expectEmptyPlan();
  });

  it('refuses a volume of the same name that has data and no id, until the command that it names is run', async () => {
    await docker('exec', server(), 'rm', record);
    await docker('rm', '--force', server());
    declare();
    const message = 'here have data, but not the id of the Terraform state';
    expect(await reviewed()).toMatchObject({ status: 3, stdout: expect.stringContaining(message) as string });
    const refusal = words(await app.deploy());
    expect(refusal).toContain(message);
    expect(await app.servers()).toEqual({});
    const [, advice = ''] = /run terraform (state rm \S+)/.exec(refusal) ?? [];
    expect((await app.inStack(advice.split(' '))).status).toBe(0);
    await app.mustDeploy();
    id = await idOfServer();
    expect(markerId()).toBe(id);
  });

  it('refuses the servers of another cluster with the same name, as the review says, and does not destroy them', async () => {
    await docker('exec', server(), 'sed', '-i', `s/${id}/another/`, record);
    declare({ postgresSettings: { work_mem: '7MB' } });
    const message = `belong to another cluster ${app.prefix} (id another)`;
    const review = await reviewed();
    expect(review).toMatchObject({ status: 3, stdout: expect.stringContaining(message) as string });
    expect(words(await app.deploy())).toContain(message);
    expect(words(await app.destroy())).toContain(message);
    expect(await app.sql('show work_mem')).not.toBe('7MB');
    await docker('exec', server(), 'sed', '-i', `s/another/${id}/`, record);
  });

  it('does not take a volume without its server for lost', async () => {
    await docker('rm', '--force', server());
    declare();
    await app.mustDeploy();
    expect(await app.sql('select count(*) from kept')).toBe('0');
  });

  it('refuses a deploy after the loss of all volumes, as the review says', async () => {
    await removeObjectsWith(label());
    declare();
    await expectRefusedAsLost();
    for (const review of [await reviewed(), await app.command(['deploy', '--allow-dangerous'])]) {
      expect(review.stdout).toContain('has formed, and no declared server has its data');
      expect(review.stdout, review.output).toContain('Dangerous');
      expect(review.status).not.toBe(0);
    }
    expect(await objectsWith(label())).toEqual([]);
  });

  it('begins empty on purpose, as the review says, and keeps the marker', async () => {
    declare({ beginEmpty: 'a test' });
    const review = await reviewed();
    expect(review.stdout).toContain(`**Dangerous**: begins cluster ${app.prefix} again with 1 server and no data.`);
    await app.mustDeploy();
    expect(await app.sql("select to_regclass('kept') is null")).toBe('t');
    expect([markerId(), await idOfServer()]).toEqual([id, id]);
    await expectEmptyPlan();
  });

  it('refuses the next loss although that line has stayed, also where an empty volume is left', async () => {
    await docker('rm', '--force', server());
    await emptyVolumeOf(server());
    declare({ beginEmpty: 'a test' });
    const refused = await app.deploy();
    expect(words(refused)).toContain(`no server was changed: cluster ${app.prefix} has formed, and no declared server`);
    expect(await app.servers()).toEqual({});
  });

  it('gives its id to a cluster that begins in that volume, and refuses the loss after that', async () => {
    declare({ beginEmpty: 'a second test' });
    await app.mustDeploy();
    expect(await idOfServer()).toBe(id);
    await removeObjectsWith(label());
    await expectRefusedAsLost();
  });

  it('creates a new cluster after a destroy of the lost one', async () => {
    declare();
    const destroyed = await app.destroy();
    expect(destroyed.status, destroyed.output).toBe(0);
    await app.mustDeploy();
    expect(await idOfServer()).toBe(markerId());
    expect(markerId()).not.toBe(id);
  });
});

describe('a standalone cluster', () => {
  let project: ClusterProject;
  const stored = async () => docker('exec', project.container('primary'), 'grep', '-o', '"id":.*', record);
  const oldCopy = () => join(project.directory, 'old-copy');

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 1, backup: { schedule: 'never' } });
    await project.mustStart();
    await project.sqlAtPrimary('create table kept as select 7 as id', 'app');
    await docker('exec', project.container('primary'), 'pgraft-node', 'backup');
  });
  afterAll(async () => {
    await project.close();
  });

  it('keeps its marker when it is adopted', async () => {
    const state = statePath(project.directory, project.prefix);
    for (const file of [state, `${state}.backup`]) rmSync(file, { force: true });
    const adopted = await project.npm('adopt');
    expect(adopted.stdout, adopted.output).toContain('**No change**');
    expect(readFileSync(state, 'utf8')).toContain(/[\da-f-]{36}/.exec(await stored())?.[0]);
  });

  it('is not started empty after a loss, as the review says, and keeps its id through the restore that they name', async () => {
    const before = await stored();
    cpSync(project.file(''), oldCopy(), { recursive: true });
    await removeObjectsWith(`label=pgraft.cluster=${project.prefix}`);
    const advice = `npm run restore -- --to latest --as ${project.prefix}`;
    const review = await project.npm('plan');
    expect(review.status, review.output).toBe(3);
    expect(words(review)).toContain(advice);
    const refused = await project.start();
    expect(refused.status, refused.output).toBe(1);
    expect(words(refused)).toContain(advice);
    expect(refused.output).not.toContain('resumes from there');
    expect(await project.objects()).toEqual([]);
    const restored = await project.run('bash', ['-c', advice]);
    expect(restored.status, restored.output).toBe(0);
    expect(await project.sqlAtPrimary('table kept', 'app')).toBe('7');
    expect(await stored()).toBe(before);
    expect((await project.npm('plan')).status).toBe(0);
  });

  it('is neither changed nor destroyed with the state of another cluster, unless it is adopted', async () => {
    const primary = project.container('primary');
    const before = await docker('inspect', '--format', '{{.Id}}', primary);
    rmSync(project.file(''), { recursive: true });
    cpSync(oldCopy(), project.file(''), { recursive: true });
    await docker('exec', primary, 'sed', '-i', 's/"id":"[^"]*"/"id":"another"/', record);
    for (const refused of [await project.start(), await project.npm('plan'), await project.npm('destroy', '--yes')]) {
      expect(words(refused)).toMatch(/belong to another cluster \S+ \(id another\).*npm run adopt/);
      expect(refused.status).toBe(1);
    }
    const adopted = await project.npm('adopt');
    expect(adopted.stdout, adopted.output).toContain('**No change**');
    expect(await docker('inspect', '--format', '{{.Id}}', primary)).toBe(before);
  });
});
