import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { cutState, faultsOfCluster, faultsOfNothing, runAtTerminal } from '../support/interrupted.js';

/**
 * The moments at which most was lost; `.ci/nightly interrupted-deploys` tries ten of each command. Terraform may be killed while it writes
 * its state, which lasts too short a time to wait for: half a state is made by hand.
 */
describe('Ctrl-C in plain cdktf, which kills Terraform where it is:', () => {
  let project: ClusterProject;
  beforeAll(async () => {
    project = await ClusterProject.open();
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('a first deploy interrupted while it makes the network is destroyed without anything left', async () => {
    const broken = await runAtTerminal(project, 'cdktf deploy', { line: /docker_network\.network: Creating/ });
    expect(broken.interrupted, broken.output).toBe(true);
    cutState(project);
    const destroyed = await runAtTerminal(project, 'cdktf destroy');
    expect(destroyed.status, destroyed.output).toBe(0);
    expect(await faultsOfNothing(project)).toEqual([]);
  });

  it('a first deploy interrupted while it makes the containers, and again once they have joined, goes on with the same command', async () => {
    for (const line of [/docker_container\.\w+: Creating/, /the leader accepts writes and every standby streams/]) {
      const broken = await runAtTerminal(project, 'cdktf deploy', { line });
      expect(broken.interrupted, broken.output).toBe(true);
      cutState(project);
    }
    const again = await runAtTerminal(project, 'cdktf deploy');
    expect(again.status, again.output).toBe(0);
    expect(await faultsOfCluster(project)).toEqual([]);
  });

  it('a destroy interrupted while containers go is finished by the same command', async () => {
    const broken = await runAtTerminal(project, 'cdktf destroy', { line: /docker_container\.\w+: Destroying/ });
    expect(broken.interrupted, broken.output).toBe(true);
    cutState(project);
    const again = await runAtTerminal(project, 'cdktf destroy');
    expect(again.status, again.output).toBe(0);
    expect(await faultsOfNothing(project)).toEqual([]);
  });

  it('a first deploy interrupted once the first server has its data goes on after an edit that replaces the servers', async () => {
    const broken = await runAtTerminal(project, 'cdktf deploy', { line: /has data and accepts connections/ });
    expect(broken.interrupted, broken.output).toBe(true);
    project.configure({ postgresSettings: { shared_buffers: '64MB' } });
    const again = await runAtTerminal(project, 'cdktf deploy');
    expect(again.status, again.output).toBe(0);
    expect(await project.sqlAtPrimary('show shared_buffers')).toBe('64MB');
  });
});
