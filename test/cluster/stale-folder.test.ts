/** A standalone cluster that is operated from folders which are missing, old, or another runner's. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { writePrivateFile } from '../../scripts/lib/paths.js';
import { terraformBelow } from '../support/terraform-below.js';
import { ClusterProject, type Context } from '../support/cluster-project.js';
import { awaitUnlocked } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, mustRun, type Ended } from '../support/shell.js';
import { openTerminal } from '../support/terminal.js';
import { throughDocker } from '../support/through-docker.js';

const rebuilt = 'a Terraform state is made of what runs';

describe('a cluster whose size was given by a flag', () => {
  let project: ClusterProject;
  const inProject = (name: string) => join(project.directory, name);
  const server = async () => docker('inspect', '--format', '{{.Id}}', project.container('primary'));
  const declare = (postgresSettings: Context = {}, more: Context = {}) => {
    project.configure({
      roles: { shop: {} },
      postgresSettings: { shared_buffers: '48MB', ...postgresSettings },
      ...more,
    });
  };
  const loseFolder = () => {
    rmSync(inProject('.pgraft'), { recursive: true, force: true });
  };
  const putOldCopyBack = () => {
    loseFolder();
    cpSync(inProject('old-copy'), inProject('.pgraft'), { recursive: true });
  };
  /** Variables with which docker runs `instead` for the command with `words`. */
  const dockerWith = async (words: string, instead: string) => {
    const real = (await mustRun('sh', ['-c', 'command -v docker'])).stdout.trim();
    const script = `#!/bin/sh\ncase "$*" in *'${words}'*) ${instead};; esac\nexec '${real}' "$@"\n`;
    mkdirSync(inProject('bin'), { recursive: true });
    writeFileSync(inProject('bin/docker'), script, { mode: 0o755 });
    return { ...(await throughDocker()), PATH: [inProject('bin'), process.env['PATH']].join(delimiter) };
  };
  const succeeded = ({ status, output }: Ended) => {
    expect(status, output).toBe(0);
    return output;
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ roles: { shop: {} } });
    // as --init --nodes 1 leaves it
    writePrivateFile(project.file('settings.json'), '{"nodes":1}\n');
    succeeded(await project.start());
    await project.sql('primary', 'create table kept as select 42 as n');
    cpSync(inProject('.pgraft'), inProject('old-copy'), { recursive: true });
    const before = await server();
    declare();
    expect(succeeded(await project.start())).not.toContain(rebuilt);
    expect(await server()).not.toBe(before);
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('keeps its server at npm start with an older copy of the folder, whose state is set aside', async () => {
    const before = await server();
    putOldCopyBack();
    const stale = readFileSync(project.file('terraform.cluster.tfstate'), 'utf8');
    expect(succeeded(await project.start())).toContain(rebuilt);
    expect(await server()).toBe(before);
    expect(readFileSync(project.file('terraform.cluster.tfstate.stale'), 'utf8')).toBe(stale);
    // although its plan is empty, so that the rebuilt state gets what Terraform has read from Docker
    expect(readFileSync(project.file('cdktf.log'), 'utf8')).toContain('0 added, 0 changed, 0 destroyed');
  });

  it('is adopted over an older state, and plain cdktf rebuilds one', async () => {
    putOldCopyBack();
    expect(succeeded(await project.npm('adopt'))).toContain('**No change**');
    putOldCopyBack();
    expect(succeeded(await project.cdktf('deploy', 'cluster', '--auto-approve'))).toContain('No changes.');
    await awaitUnlocked(project.prefix);
  });

  it('is planned without the folder as with it: a changed setting shows, and the size stays', async () => {
    declare({ work_mem: '7MB' });
    const current = await project.npm('plan', '--json');
    expect(current.status, current.output).toBe(2);
    expect(current.output).not.toContain(rebuilt);
    loseFolder();
    const fresh = await project.npm('plan', '--json');
    expect(JSON.parse(fresh.stdout)).toEqual(JSON.parse(current.stdout));
    declare();
  });

  it('does not drop a database again whose name has stayed in dropDatabases', async () => {
    declare({}, { dropDatabases: ['old'] });
    succeeded(await project.start());
    // as a dump of a declared database brings it back
    await project.sql('primary', 'create database old');
    await project.sql('primary', 'create role pgraft_connect; grant connect on database old to pgraft_connect');
    loseFolder();
    expect(succeeded(await project.start())).toContain(rebuilt);
    expect(await project.sql('primary', "select count(*) from pg_database where datname = 'old'")).toBe('1');
  });

  it('is not planned as done after a deploy that has failed in another folder', async () => {
    declare({}, { databases: { shop: { owner: 'shop', extensions: ['missing'] } } });
    expect((await project.start()).status).toBe(1);
    loseFolder();
    const planned = await project.npm('plan');
    expect(planned.stdout, planned.output).toMatch(/In the way: .*missing/);
    expect(planned.status).toBe(2);
    declare();
    succeeded(await project.start());
  });

  it("asks even before a Safe change in a checkout that has no state, and may be another project's", async () => {
    loseFolder();
    declare({ work_mem: '7MB' });
    const terminal = openTerminal('node scripts/run.mjs start', { cwd: project.directory, columns: 120, rows: 50 });
    onTestFinished(() => {
      terminal.close();
    });
    const question = `Another checkout has deployed cluster ${project.prefix}. Deploy this?`;
    expect(await terminal.until('the question', (text) => text.includes(question), 180_000)).toContain('Safe');
    terminal.type('n\n');
    expect(await terminal.end(30_000)).toBe(1);
    expect(await project.sql('primary', 'show work_mem')).not.toBe('7MB');
  });

  it('keeps a second runner out of a deploy, and lets it resume failover once that is killed', async () => {
    const [paused, ended] = [inProject('paused'), inProject('ended')];
    // the step after the pause
    const stall = `touch '${paused}'; until test -e '${ended}'; do sleep 0.1; done; exit 1`;
    const env = await dockerWith('pgraft-node lower', stall);
    const isEnabled = async () => project.sql('primary', 'select failover_enabled from pgraft_get_cluster_status()');
    const second = async () => project.start({ PGRAFT_HOME: inProject('second') });

    declare({ max_connections: 50 });
    let pid = 0;
    const first = project.start(env, { started: (id) => (pid = id) });
    try {
      await eventually('the pause', () => existsSync(paused), Boolean, 180_000);
      expect(await isEnabled()).toBe('f');
      const refused = await second();
      expect(refused.output).toContain(`"npm start" is under way on cluster ${project.prefix}`);
      expect(refused.status).toBe(1);
    } finally {
      // Terraform leads a process group of its own
      const groups = terraformBelow(pid, process.env['TERRAFORM_BINARY_NAME'] ?? 'terraform').map((one) => one.pid);
      for (const group of [pid, ...groups]) process.kill(-group, 'SIGKILL');
      writeFileSync(ended, '');
      await first;
    }

    declare();
    succeeded(await second());
    expect(await isEnabled()).toBe('t');
    expect(await project.sql('primary', 'select n from kept')).toBe('42');
  });

  it('is neither resized by --init nor removed by --destroy without the folder, since they ask nothing', async () => {
    const script = async (...flags: string[]) => project.run('node', ['scripts/run.mjs', '--docker', ...flags]);
    const before = await project.objects();
    loseFolder();
    await docker('stop', project.container('primary'));
    expect((await script('--init', '--nodes', '2')).output).toContain(
      'with 1 server, and --init would make one with 2',
    );
    await docker('start', project.container('primary'));
    const refused = await script('--destroy');
    expect(refused.output).toContain('with all its data anyway, run npm run destroy');
    expect(refused.status).toBe(1);
    expect(await project.objects()).toEqual(before);
  });

  it('finishes without the folder a growth that has failed before the new server was a member', async () => {
    const env = await dockerWith('pgraft-node configure', 'exit 1');
    const failed = await project.start({ PGRAFT_NODES: '2', ...env });
    expect(failed.output).toContain(`${project.container('replica1')}, pgraft-node configure`);
    loseFolder();
    expect(succeeded(await project.start({ PGRAFT_NODES: '2' }))).toContain('2 of 2 servers up');
  });

  it('is destroyed without the folder', async () => {
    loseFolder();
    succeeded(await project.npm('destroy', '--yes'));
    expect(await project.objects()).toEqual([]);
  });
});
