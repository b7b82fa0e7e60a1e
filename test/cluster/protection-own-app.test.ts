/** protectData in a user's own stack, where no command of ours runs before Terraform. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { awaitUnlocked, holdersOf, objectsWith } from '../support/docker-objects.js';
import { OwnApp } from '../support/own-app.js';
import { docker, dockerLines } from '../support/shell.js';

describe('a protected cluster in a stack of your own', () => {
  let app: OwnApp;
  let props: object;
  const declare = (more: object = {}, stack = 'platform') => {
    app.declare('db', { ...props, ...more }, { stack });
  };
  const file = (name: string) => join(app.directory, '.pgraft', app.prefix, name);
  const read = (name: string): unknown => JSON.parse(readFileSync(file(name), 'utf8'));
  const ofApp = (...names: string[]) => names.map((name) => `${app.prefix}-${name}`);
  const held = async () => (await holdersOf(app.prefix)).map((name) => name.replace(/-protected-\w+$/, ''));
  const volumes = async () => dockerLines('volume', 'ls', '--quiet', '--filter', `label=pgraft.cluster=${app.prefix}`);
  const started = async () =>
    docker('inspect', '--format', '{{.State.Status}} {{.State.StartedAt}}', ...ofApp('primary'));

  beforeAll(async () => {
    app = await OwnApp.open();
    props = { ...(await app.clusterPorts()), prefix: app.prefix, nodes: 2, backup: true, protectData: true };
    declare();
    await app.mustDeploy();
    await app.sql('create table kept as select generate_series(1, 1000) as id');
  });
  afterAll(async () => {
    await app.close();
  });

  it('protects the volume of a new server, and releases it in a shrink', async () => {
    declare({ nodes: 3 });
    await app.mustDeploy();
    expect(await held()).toEqual(ofApp('backups', 'primary-data', 'replica1-data', 'replica2-data'));
    declare();
    await app.mustDeploy();
    expect(await held()).toEqual(ofApp('backups', 'primary-data', 'replica1-data'));
    expect(await volumes()).toEqual(ofApp('primary-data', 'replica1-data'));
  });

  it('gets its holders back by the command that status names', async () => {
    await docker('rm', '--force', ...(await holdersOf(app.prefix)));
    const { stdout } = await app.command(['status']);
    expect(stdout).toContain('npx --no-install pgraft-cluster start repairs that');
    const { status, output } = await app.command(['start']);
    expect(status, output).toBe(0);
    expect((await app.command(['status'])).stdout).toContain('Data protection: on');
  });

  it('says why cdktf destroy is refused before Terraform begins', async () => {
    const { status, output } = await app.cdktf('destroy', '--auto-approve');
    expect(output).toContain(`cluster ${app.prefix} has protectData, so a destroy of its stack is refused`);
    expect(status).toBe(1);
  });

  it('is not touched by the destroy of a renamed stack whose deploy was refused', async () => {
    const before = [read('secrets.json'), read('backups.json'), await started()];
    declare({ protectData: false }, 'renamed');
    expect((await app.deploy()).output).toContain('nothing was created');
    const { status, output } = await app.destroy();
    expect(status, output).toBe(0);
    expect(output).not.toContain('torn down');
    expect([read('secrets.json'), read('backups.json'), await started()]).toEqual(before);
  });

  it('keeps its data when its line is deleted, and comes back in a checkout without secrets', async () => {
    const { application_password, superuser_password } = read('secrets.json') as Record<string, string>;
    const archives = read('backups.json');
    app.write('');
    const { status, output } = await app.deploy();
    expect(output).toMatch(/in[\s_]use/);
    expect(status).toBe(1);
    expect(await app.servers()).toEqual({});
    expect(await volumes()).toEqual(ofApp('primary-data', 'replica1-data'));

    rmSync(join(app.directory, '.pgraft'), { recursive: true });
    declare();
    await app.mustDeploy();
    expect(await app.sql('select count(*) from kept')).toBe('1000');
    expect(read('secrets.json')).toMatchObject({ application_password, superuser_password });
    expect(read('backups.json')).toEqual(archives);
    expect((await app.command(['status'])).stdout).toContain('Data protection: on');
  });

  it('refuses a destroy right after protectData is turned off, before it touches anything', async () => {
    const before = await started();
    declare({ protectData: false });
    const { status, output } = await app.destroy();
    expect(output).toContain('it stays protected until a deploy has turned protectData off');
    expect(status).toBe(1);
    expect(await started()).toBe(before);
    expect(existsSync(file('secrets.json'))).toBe(true);
  });

  it('is deleted with its line once a deploy has turned protectData off, and its backups have the last write', async () => {
    await app.mustDeploy();
    await app.sql('create table late as select 42 as n');
    app.write('');
    await app.mustDeploy();
    await awaitUnlocked(app.prefix);
    expect(await objectsWith(`name=${app.prefix}`)).toEqual(ofApp('backups'));

    const copy = `${app.prefix}-copy`;
    app.env['PGRAFT_NODES'] = '1';
    const { status, output } = await app.command(['restore', '--to', 'latest', '--as', copy]);
    expect(status, output).toBe(0);
    expect(await app.sql('select n from late', copy)).toBe('42');
  });
});
