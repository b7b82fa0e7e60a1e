import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterProject } from '../../support/cluster-project.js';
import { haveRunning } from './common.js';

/** PostgreSQL as Debian's packages have it; which release that is changes with time. */
const release = String.raw`17\.\d+-\S+`;

/** It changes no server, but leaves a release in the remembered settings. */
export function minorRelease(shared: () => ClusterProject): void {
  describe('a minor release of PostgreSQL', () => {
    let project: ClusterProject;

    beforeAll(async () => {
      project = shared();
      await haveRunning(project, {});
    });

    it('is looked for among the packages of Debian, asked for, and named by the plan', async () => {
      // an image that has not been built yet, so that any release is newer
      project.configure({ postgresRelease: '17.1' });
      const asked = await project.npm('update-postgres');
      expect(asked.status, asked.output).toBe(0);
      const newest = new RegExp(`PostgreSQL (${release}) is available`).exec(asked.stdout)?.[1];
      expect(newest, asked.output).toBeDefined();
      const remembered = JSON.parse(readFileSync(project.file('settings.json'), 'utf8')) as Record<string, unknown>;
      expect(remembered['postgresRelease']).toBe(newest);

      const plan = await project.run('npm', ['run', '--silent', 'plan'], { env: { PGRAFT_POSTGRES_RELEASE: '17.99' } });
      expect(plan.status, plan.output).toBe(2);
      expect(plan.stdout).toMatch(
        new RegExp(
          `${project.container('primary')}.* is replaced .* kept .* postgresRelease: .${release}. → .17\\.99.`,
        ),
      );
    });
  });
}
