import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { ensureBuilt } from '../../setup/dist.mjs';
import { mustRun } from '../support/shell.js';
import { type Block, resources, synthesize } from './synthesize.js';

const hooksOf = (context: Block) => resources(synthesize(context), 'terraform_data');

describe('the hooks of protectData', () => {
  it('are declared without it, so that a deploy can turn it off, and then wait for no other change', () => {
    expect(hooksOf({})['protect']).toMatchObject({ input: { protected: 'no' }, depends_on: ['terraform_data.join'] });
    expect(hooksOf({})['protect']?.['triggers_replace']).toEqual({ protected: 'no' });
  });

  it('protect again after Join, and when a container or a port changes', () => {
    const { input, triggers_replace: triggers } = hooksOf({ nodes: 2, protectData: true })['protect'] ?? {};
    expect(input).toMatchObject({ protected: 'yes' });
    expect(triggers).toEqual({
      protected: 'yes',
      join: '${terraform_data.join.id}',
      containers: '${docker_container.primary.id},${docker_container.replica1.id}',
      ports: '5432,7001,5433,7002',
    });
  });

  it('have a veto that is never replaced, and is destroyed before anything that serves clients', () => {
    const veto = hooksOf({ protectData: true, pooler: true, exporter: true })['veto'];
    expect(veto?.['triggers_replace']).toBeUndefined();
    expect(veto?.['provisioner']).toMatchObject([{ 'local-exec': { when: 'destroy' } }]);
    const before = ['protect', 'teardown', 'pooler', 'exporter', 'version', 'identity'].map(
      (name) => `terraform_data.${name}`,
    );
    expect(veto?.['depends_on']).toEqual(before);
  });

  it('release the volumes only after the hook that drops a database has looked for their holders', () => {
    const before = (context: Block) => hooksOf(context)['protect']?.['depends_on'];
    expect(before({ dropDatabases: ['shop'] })).toEqual(['terraform_data.join', 'terraform_data.catalog']);
    expect(before({ roles: { shop: {} } })).toEqual(['terraform_data.join']);
  });

  it.each([
    [{ dropDatabases: ['app'] }, 'belong to the cluster, and cannot be dropped'],
    [{ dropDatabases: ['shop'], databases: { shop: { owner: 'app' } } }, 'it is also in databases'],
  ])('are not even declared for %j', (context, cause) => {
    expect(() => hooksOf(context)).toThrow(cause);
  });

  it('protect a cluster with hosts by default, whose backup: false reaches the hooks and changes no resource', () => {
    const hosts = { 1: 'root@192.0.2.1' };
    const [silent, declined] = [synthesize({ hosts }), synthesize({ hosts, backup: false })];
    expect(resources(silent, 'terraform_data')['protect']).toMatchObject({ input: { protected: 'yes' } });
    expect(declined.text).toContain('declinesBackup');
    expect(declined.text.replaceAll('\\"declinesBackup\\":true,', '')).toBe(silent.text);
  });

  it('replace no server when it is toggled', () => {
    const containers = (protectData: boolean) => resources(synthesize({ protectData }), 'docker_container');
    expect(containers(true)).toEqual(containers(false));
  });
});

describe('an app with a protected cluster', () => {
  const repository = join(import.meta.dirname, '..', '..');
  beforeAll(async () => ensureBuilt('lib'));
  const app = `const { App, TerraformStack } = require('${repository}/node_modules/cdktf');
    import('${repository}/dist/lib/index.js').then(({ PgraftCluster }) => {
      const app = new App({ skipValidation: true });
      new PgraftCluster(new TerraformStack(app, 'shop'), 'shop-db', { nodes: 1, protectData: true });
      app.synth();
    });`;

  /** What the cdktf CLI prints after synthesis. The app's own process has its name and its arguments. */
  async function annotationsOf(action: string): Promise<unknown> {
    const cwd = mkdtempSync(join(tmpdir(), 'pgraft-annotations-'));
    try {
      writeFileSync(join(cwd, 'cdktf'), app);
      await mustRun('node', ['cdktf', action], { cwd });
      const manifest = readFileSync(join(cwd, 'cdktf.out', 'manifest.json'), 'utf8');
      return (JSON.parse(manifest) as { stacks: { shop: Block } }).stacks.shop['annotations'];
    } finally {
      rmSync(cwd, { recursive: true });
    }
  }

  it('says why cdktf destroy will be refused, and nothing to cdktf deploy', async () => {
    const message = expect.stringContaining('cluster shop-db has protectData') as string;
    expect(await annotationsOf('destroy')).toMatchObject([{ level: '@cdktf/warn', message }]);
    expect(await annotationsOf('deploy')).toEqual([]);
  });
});
