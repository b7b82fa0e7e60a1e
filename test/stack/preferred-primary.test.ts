import { TerraformResource } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../index.js';
import { example } from '../support/declared-roles.js';
import { synthesizeOwn } from './own-stack.js';
import { resources, synthesize } from './synthesize.js';

describe('preferredPrimary', () => {
  it('is a trigger of Version alone, and changes no container', () => {
    const [before, after] = [synthesize(), synthesize({ preferredPrimary: 2 })];
    const triggers = (template: typeof before, name: string) =>
      resources(template, 'terraform_data')[name]?.['triggers_replace'];
    const changed = Object.keys(resources(after, 'terraform_data')).filter(
      (name) => JSON.stringify(triggers(before, name)) !== JSON.stringify(triggers(after, name)),
    );
    expect(changed).toEqual(['version']);
    expect(triggers(after, 'version')).toMatchObject({ preferredPrimary: '2' });
    expect(resources(after, 'docker_container')).toEqual(resources(before, 'docker_container'));
  });

  it('leads before anything begins that depends on the cluster or its credentials', () => {
    const template = synthesizeOwn((stack) => {
      const db = new PgraftCluster(stack, 'db', { ...example, preferredPrimary: 2 });
      const dependsOn = [db, db.credentials, db.credentialsFor('shop')];
      new TerraformResource(stack, 'web', { terraformResourceType: 'terraform_data', dependsOn });
    });
    for (const name of ['web', 'db-credentials', 'db-role-credentials'])
      expect(resources(template, 'terraform_data')[name]?.['depends_on']).toContain('terraform_data.db-version');
  });
});
