import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, dockerLines } from '../support/shell.js';

const released = '1c339b6';
const context = { nodes: 1, backup: { schedule: 'never' }, exporter: true };
const minutes = 60_000;

describe(`the archive of a cluster of ${released}, after its upgrade`, () => {
  let project: ClusterProject;

  const inStore = async (script: string) =>
    docker('exec', '--workdir', '/var/lib/pgbackrest', project.container('primary'), 'bash', '-ec', script);
  const run = async (expected: number, script: string, ...args: string[]) => {
    const { status, output } = await project.npm(script, ...args);
    expect(status, output).toBe(expected);
    return output;
  };
  const damaged = async () => {
    const [published = ''] = await dockerLines('port', project.container('exporter'), '9187');
    const answer = await fetch(`http://${published}/probe?target=${project.container('primary')}`);
    return /^pgraft_backup_damaged\S* (\d)$/m.exec(await answer.text())?.[1];
  };

  beforeAll(async () => {
    project = await ClusterProject.open(context);
    await project.checkOut(released);
    const started = await project.start({}, { deadline: 10 * minutes });
    expect(started.status, started.output).toBe(0);
    await run(0, 'backup');
    project.checkOutThis();
    await project.mustStart();
  }, 15 * minutes);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('is verified', async () => {
    expect(await run(0, 'backup', '--verify')).toContain('The archive is whole');
    expect(await damaged()).toBe('0');
  });

  it('is unhealthy after a failed rehearsal, also after a restart, until a full backup follows', async () => {
    await inStore('rm */backup/pgraft/*F/pg_data/PG_VERSION*');
    await run(1, 'backup', '--rehearse');
    await docker('restart', project.container('primary'));
    await eventually('the metric', damaged, (value) => value === '1', minutes);
    const page = async () => (await project.npm('status')).stdout;
    await eventually('the status', page, (text) => /Last rehearsal: \S+.* ago, failed/.test(text), minutes);
    expect(await run(1, 'status')).toContain('Can be restored to: nothing');
    expect(await run(0, 'backup')).toMatch(/^Backup \S+F is made/m);
    await run(0, 'status');
    expect(await damaged()).toBe('0');
  });

  it('is begun again only by the command that the status names', async () => {
    const name = await inStore('ls');
    await inStore(`rm -r ${name}`);
    await run(1, 'backup');
    expect(await run(1, 'status')).toContain('npm run backup -- --new-archive');
    expect(await damaged()).toBe('1');
    expect(await run(0, 'backup', '--new-archive')).toContain('keep a copy of');
    expect(await inStore('ls')).not.toContain(name);
    await run(0, 'backup', '--rehearse');
    await run(0, 'status');
    expect(await damaged()).toBe('0');
  });
});
