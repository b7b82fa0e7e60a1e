import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { imageTag } from '../../cluster/image-tag.js';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, type Ended } from '../support/shell.js';
import { expectAgreement, expectReplication, expectStarted, type Size } from '../support/size.js';

const size: Size = { nodes: 1, meaning: '1 of 1 server up: a majority, but no further server may fail' };

describe('a cluster of one whose first start fails', () => {
  let project: ClusterProject;
  let brokenImage: string | undefined;
  const context = (timeout: string) => ({ nodes: 1, postgresSettings: { 'pgraft.election_timeout': timeout } });

  beforeAll(async () => {
    project = await ClusterProject.open(context('soon'));
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
    if (brokenImage !== undefined) await docker('image', 'rm', '--force', brokenImage);
  });

  function expectFailure(ended: Ended, parts: readonly string[]): void {
    expect(ended.status, ended.output).toBe(1);
    // Terraform breaks lines and draws a border
    const words = ended.output.replaceAll('│', ' ').replaceAll(/\s+/g, ' ');
    for (const part of parts) expect(words).toContain(part);
  }

  it('for a setting that PostgreSQL refuses: nothing is created', async () => {
    expectFailure(await project.start(), [
      "no server was changed: PostgreSQL does not start with pgraft.election_timeout = 'soon'",
      'invalid value for parameter "pgraft.election_timeout": "soon"',
    ]);
    expect(await project.objects()).toEqual([]);
  });

  it('for a defect of its own is told so, and comes up with the same npm start once that is mended', async () => {
    project.configure(context('2s'));
    const path = join(project.directory, 'images', 'server', 'node', 'postgres', 'postmaster.sh');
    const whole = readFileSync(path, 'utf8');
    const broken = whole.replace('-c hot_standby="$hot_standby"', '$& -c work_mem=soon');
    expect(broken).not.toBe(whole);
    writeFileSync(path, broken);
    brokenImage = imageTag(project.directory);
    // which server, what it says and where to look, well before any deadline
    expectFailure(await project.start(), [
      `${project.container('primary')} refuses to start: PostgreSQL ended with status 1`,
      'invalid value for parameter "work_mem": "soon"',
      `see docker logs ${project.container('primary')}`,
    ]);
    expect((await project.npm('status')).status).toBe(1);

    writeFileSync(path, whole);
    expectStarted(await project.start(), size);
    await expectAgreement(project, size);
    await expectReplication(project, size);
    expect(await project.sql('primary', 'show pgraft.election_timeout')).toBe('2s');
    expect(await project.sql('primary', 'select writable from pgraft_get_cluster_status()')).toBe('t');
  });

  it('is destroyed by plain cdktf without anything left', async () => {
    const ended = await project.cdktf('destroy', '*', '--auto-approve');
    expect(ended.status, ended.output).toBe(0);
    expect(await project.objects()).toEqual([]);
  });
});
