/** What holds for the cluster of any release after one deploy of this version. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { programVersion } from '../../base/version.mjs';
import type { ClusterProject } from './cluster-project.js';
import { docker } from './shell.js';

/**
 * @param names of all servers
 * @param extensions that the release created in the database postgres, sorted
 */
export async function expectThisVersion(
  project: ClusterProject,
  names: readonly string[],
  extensions: readonly string[],
): Promise<void> {
  const primary = await project.primary();
  const outdated = 'select name from pg_available_extensions where installed_version <> default_version';
  for (const [database, expected] of Object.entries({ postgres: extensions, app: ['pgraft'] })) {
    // what pg_upgrade restores
    const options = ['--binary-upgrade', '--schema-only', '--username', 'postgres', database];
    const dump = await docker('exec', project.container(primary), 'pg_dump', ...options);
    const created = [...dump.matchAll(/binary_upgrade_create_empty_extension\('(\w+)'/g)].map(([, name]) => name);
    expect(created.sort(), `the dump of ${database}`).toEqual(expected);
    expect(await project.sql(primary, outdated, database), `outdated in ${database}`).toBe('');
  }
  const version = programVersion();
  const { status, stdout, output } = await project.npm('status');
  expect(status, output).toBe(0);
  expect(stdout).toContain(`\nVersion: ${version}\n`);
  const said = await Promise.all(names.map(async (name) => project.sql(name, 'select pgraft_get_cluster_version()')));
  expect(said).toEqual(names.map(() => version));
  const { resources } = JSON.parse(readFileSync(project.file('terraform.cluster.tfstate'), 'utf8')) as {
    resources: { name: string; instances: { attributes: { id: string } }[] }[];
  };
  const marker = resources.find(({ name }) => name === 'marker')?.instances[0]?.attributes.id;
  for (const name of names) {
    const record = await docker(
      'exec',
      project.container(name),
      'cat',
      '/var/lib/postgresql/cluster/records/identity.json',
    );
    expect(JSON.parse(record), `the identity of ${name}`).toMatchObject({ value: { id: marker } });
  }
}

export async function expectEmptyPlan(project: ClusterProject): Promise<void> {
  const { status, output } = await project.npm('plan');
  expect(status, output).toBe(0);
}
