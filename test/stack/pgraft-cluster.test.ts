/** The construct in somebody else's stack. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, TerraformStack } from 'cdktf';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../constructs/pgraft-cluster.js';

describe('PgraftCluster', () => {
  let outdir: string;
  let app: App;
  let stack: TerraformStack;
  beforeEach(() => {
    outdir = mkdtempSync(join(tmpdir(), 'pgraft-construct-'));
    app = new App({ outdir, stackTraces: false });
    stack = new TerraformStack(app, 'platform');
  });
  afterEach(() => {
    rmSync(outdir, { recursive: true });
  });
  const synthesized = () => {
    app.synth();
    return JSON.parse(readFileSync(join(outdir, 'stacks', 'platform', 'cdk.tf.json'), 'utf8')) as {
      resource: Record<string, Record<string, { name?: string; provisioner?: unknown }>>;
    };
  };

  it('can be used twice in one stack, each cluster under its own name', () => {
    new DockerProvider(stack, 'docker');
    const shop = new PgraftCluster(stack, 'shop-db', { nodes: 1 });
    const audit = new PgraftCluster(stack, 'audit-db', { nodes: 1, postgresPort: 6001, raftPort: 8001 });
    const { resource } = synthesized();
    expect(Object.keys(resource['docker_container'] ?? {})).toEqual(['audit-db-primary', 'shop-db-primary']);
    expect(resource['docker_network']).toMatchObject({
      'shop-db-network': { name: shop.network },
      'audit-db-network': { name: audit.network },
    });
    expect(shop.servers).toMatchObject([{ container: 'shop-db-primary', port: 5432 }]);
    expect(audit.url()).toContain('app@127.0.0.1:6001/app?');
  });

  it('has a session address with poolers, and says how to get one or another port for it', () => {
    new DockerProvider(stack, 'docker');
    const shop = new PgraftCluster(stack, 'shop-db', { nodes: 1, pooler: true });
    const audit = new PgraftCluster(stack, 'audit-db', { nodes: 1, postgresPort: 6001, raftPort: 8001 });
    expect(shop.sessionUrl()).toBe('postgresql://app@127.0.0.1:6777/app');
    expect(() => audit.sessionUrl()).toThrow('has no session address; set the prop pooler to true');
    expect(() => new PgraftCluster(stack, 'late-db', { nodes: 1, postgresPort: 6777, raftPort: 8101 })).toThrow(
      'choose another pooler.sessionPort',
    );
  });

  it('has a volume with the credentials where an application asks for it', () => {
    new DockerProvider(stack, 'docker');
    const shop = new PgraftCluster(stack, 'shop-db', { nodes: 1 });
    new PgraftCluster(stack, 'audit-db', { nodes: 1, postgresPort: 6001, raftPort: 8001 });
    expect(shop.credentials).toBe(shop.credentials);
    const { resource } = synthesized();
    expect(resource['docker_volume']).toMatchObject({ 'shop-db-credentials': { name: shop.credentials.volume } });
    expect(resource['docker_volume']).not.toHaveProperty('audit-db-credentials');
    expect(resource['terraform_data']?.['shop-db-credentials']).toMatchObject({
      depends_on: ['terraform_data.shop-db-join', 'docker_volume.shop-db-credentials'],
    });
  });

  it('refuses what another cluster of the app has already', () => {
    new PgraftCluster(stack, 'shop-db', { nodes: 3 });
    expect(() => new PgraftCluster(stack, 'audit-db', { postgresPort: 5434 })).toThrow(
      'ports 5434, 7001, 7002, 7003 (PgraftCluster audit-db): platform/shop-db has them, too; choose another postgresPort and raftPort',
    );
    expect(() => new PgraftCluster(stack, 'other', { prefix: 'shop-db' })).toThrow('platform/shop-db has the same');
  });

  it('refuses a stack without the Docker provider', () => {
    new PgraftCluster(stack, 'shop-db');
    expect(() => {
      synthesized();
    }).toThrow(/docker/);
  });

  it('names every mistake at once, and where it is', () => {
    const make = () => new PgraftCluster(stack, 'ShopDb', { nodes: 12, prefix: 'ShopDb', ...{ colour: 'red' } });
    expect(make).toThrow(
      expect.objectContaining({
        mistakes: [
          expect.stringMatching(/^colour \(PgraftCluster ShopDb\): no such setting; /) as string,
          expect.stringMatching(/^nodes = 12 \(PgraftCluster ShopDb\): above 9; /) as string,
          expect.stringMatching(/^prefix = "ShopDb" \(PgraftCluster ShopDb\): has capital letters; /) as string,
        ],
      }),
    );
  });
});
