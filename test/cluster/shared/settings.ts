/** Settings of PostgreSQL that a server would not get up with are refused in time, and whatever the servers were given is taken back. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterProject, Context } from '../../support/cluster-project.js';
import { docker, mustRun } from '../../support/shell.js';
import { common, haveRunning, names } from './common.js';

export function settings(shared: () => ClusterProject): void {
  describe('a running cluster', () => {
    let project: ClusterProject;

    beforeAll(async () => {
      project = shared();
      await haveRunning(project, common);
    });

    /** As a deploy does it, and older versions did it untried. */
    const give = async (name: string, line: string) => {
      const script = `echo "${line}" | pgraft-node settings`;
      await mustRun('docker', ['exec', project.container(name), 'bash', '-c', script]);
    };
    const identities = async () =>
      docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...names.map((name) => project.container(name)));

    it('counts its statements, as dashboards expect', async () => {
      expect(await project.sqlAtPrimary('select count(*) > 0 from pg_stat_statements')).toBe('t');
    });

    it.each<[string, Context, string]>([
      [
        'encryption without a certificate',
        { ssl: 'on' },
        "does not start with ssl = 'on': could not load server certificate",
      ],
      [
        'a library that is not there',
        { session_preload_libraries: 'pg_hint_plan' },
        "refuses all logins with session_preload_libraries = 'pg_hint_plan': could not access file",
      ],
    ])('is not touched by %s, which a reload would take', async (_, postgresSettings, sentence) => {
      const before = await identities();
      project.configure({ ...common, postgresSettings });
      const { status, output } = await project.cdktf('deploy', '*', '--auto-approve');
      project.configure(common);
      expect(status).toBe(1);
      // Terraform breaks lines and draws a border
      expect(output.replaceAll('│', ' ').replaceAll(/\s+/g, ' ')).toContain(
        `no server was changed: PostgreSQL ${sentence}`,
      );
      expect(await identities()).toBe(before);
      expect(await project.sql('replica1', 'show ssl')).toBe('off');
    });

    it('keeps what a library takes only at a start until then', async () => {
      await give('replica1', "pg_stat_statements.max = '6000'");
      const pending = 'select name from pg_settings where pending_restart';
      expect(await project.sql('replica1', pending)).toBe('pg_stat_statements.max');
    });

    it.each([
      ['where the cluster’s own functions are not found', "search_path = 'shop'"],
      ['that let nobody in', "session_preload_libraries = 'pg_hint_plan'"],
    ])('gets rid of settings %s by the next npm start', async (_, line) => {
      for (const name of names) await give(name, line);
      const started = await project.start();
      expect(started.status, started.output).toBe(0);
      for (const name of names) expect(await project.sql(name, 'show search_path')).toBe('"$user", public');
    });
  });
}
