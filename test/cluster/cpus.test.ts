import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { dockerLines } from '../support/shell.js';

const names = ['primary', 'replica1'];

describe('a cluster with a CPU limit', () => {
  let project: ClusterProject;

  const inspect = async (format: string) =>
    dockerLines('inspect', '--format', format, ...names.map((name) => project.container(name)));
  const servers = async () => inspect('{{.Id}} {{.State.StartedAt}}');
  const limits = async () => (await inspect('{{.HostConfig.NanoCpus}}')).map((nano) => Number(nano) / 1e9);
  const declare = (cpus?: number) => {
    project.configure({ nodes: names.length, cpus });
  };

  beforeAll(async () => {
    // the registry's provider reads this one back as 1.0
    project = await ClusterProject.open({ nodes: names.length, cpus: 1 });
    await project.mustStart();
    await project.sqlAtPrimary('create table kept as select generate_series(1, 1000) as id', 'app');
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('has it on every server, and a second deploy changes nothing', async () => {
    expect(await limits()).toEqual([1, 1]);
    const before = await servers();
    const deployed = await project.cdktf('deploy', 'cluster', '--auto-approve');
    expect(deployed.output).toContain('No changes. Your infrastructure matches the configuration.');
    expect(await servers()).toEqual(before);
  });

  it('is adopted as it is', async () => {
    for (const lost of ['.pgraft', 'cdktf.out']) rmSync(join(project.directory, lost), { recursive: true });
    const adopted = await project.npm('adopt');
    expect(adopted.status, adopted.output).toBe(0);
    expect(adopted.stdout).toContain('**No change**');
  });

  it('is refused more than the engine has, before a server is touched', async () => {
    const before = await servers();
    declare(10_000);
    const deployed = await project.cdktf('deploy', 'cluster', '--auto-approve');
    expect(deployed.status).not.toBe(0);
    expect(deployed.output).toContain('no server was changed: cpus = 10000 for each server');
    expect(await servers()).toEqual(before);
  });

  it.each([
    [0.5, 'cpus: `1 CPUs` → `0.5 CPUs`'],
    [undefined, 'cpus: `0.5 CPUs` → `no limit`'],
  ])('changes it to %s as the review says, and keeps the data', async (cpus, cause) => {
    declare(cpus);
    expect.soft((await project.npm('plan')).stdout).toContain(cause);
    await project.mustStart();
    expect(await limits()).toEqual(names.map(() => cpus ?? 0));
    expect(await project.sqlAtPrimary('select count(*) from kept', 'app')).toBe('1000');
  });
});
