import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker } from '../support/shell.js';

const names = ['primary', 'replica1'];

describe('a running cluster whose Terraform state is lost', () => {
  let project: ClusterProject;

  /** Docker's id of each server, and since when it runs. */
  const servers = async () =>
    docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...names.map((name) => project.container(name)));

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: names.length, pooler: true, exporter: true });
    const started = await project.start();
    expect(started.status, started.output).toBe(0);
    await project.sqlAtPrimary('create table kept as select generate_series(1, 1000) as id', 'app');
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('is taken over as it is, and plain cdktf then has nothing to do', async () => {
    const before = await servers();
    // as in a fresh checkout, which does not know how many servers were made either
    for (const lost of ['.pgraft', 'cdktf.out']) rmSync(join(project.directory, lost), { recursive: true });
    project.configure({});

    const adopted = await project.npm('adopt');
    expect(adopted.status, adopted.output).toBe(0);
    expect(adopted.stdout).toContain('**No change**');

    const planned = await project.cdktf('plan', 'cluster');
    expect(planned.status, planned.output).toBe(0);
    expect(planned.output).toContain('No changes. Your infrastructure matches the configuration.');
    expect(await servers()).toBe(before);
    expect(await project.sqlAtPrimary('select count(*) from kept', 'app')).toBe('1000');
  });

  it('still has its poolers and its exporter', async () => {
    const { stdout } = await project.npm('status');
    expect(stdout).toContain(`leads to ${project.container('primary')}`);
    expect(stdout).toContain(`${project.container('exporter')} : port`);
  });

  it('is then operated and removed like any other', async () => {
    const status = await project.npm('status');
    expect(status.status, status.output).toBe(0);
    const again = await project.npm('adopt');
    expect(again.status, again.output).toBe(1);
    expect(again.output).toContain(`this checkout already has a Terraform state of cluster ${project.prefix}`);
    const destroyed = await project.npm('destroy', '--yes');
    expect(destroyed.status, destroyed.output).toBe(0);
    expect(await project.objects()).toEqual([]);
  });
});
