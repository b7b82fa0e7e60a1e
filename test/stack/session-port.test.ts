/** The session address of a cluster whose default port another cluster of the app has. */
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { App, TerraformStack } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { PgraftCluster } from '../../constructs/pgraft-cluster.js';
import { synthesizeOwn, type OwnTemplate } from './own-stack.js';
import { resources } from './synthesize.js';

const shop = (stack: TerraformStack) => new PgraftCluster(stack, 'shop', { nodes: 1, pooler: true, protectData: true });
const audit = (stack: TerraformStack, props: object = {}) =>
  new PgraftCluster(stack, 'audit', { nodes: 1, postgresPort: 6777, raftPort: 8001, ...props });

/** The session port of cluster shop, wherever the stack has it. */
function sessionPortsIn(template: OwnTemplate): number[] {
  const ports = resources(template, 'docker_container')['shop-rw']?.['ports'] as { external: number }[];
  const hooks = Object.entries(resources(template, 'terraform_data')).filter(([name]) => name.startsWith('shop-'));
  const ofHooks = [...JSON.stringify(hooks).matchAll(/sessionPort\\":(\d+)/g)].map(([, port]) => port);
  const held = resources(template, 'terraform_data')['shop-protect']?.['triggers_replace'] as { ports: string };
  expect(ofHooks.length).toBeGreaterThan(20);
  return [...new Set([ports[1]?.external, ...ofHooks, held.ports.split(',').at(-1)].map(Number))];
}

describe('a session port that is not declared', () => {
  it.each<[string, (stack: TerraformStack) => unknown]>([
    ['a later cluster', (stack) => [shop(stack), audit(stack)]],
    ['an earlier one', (stack) => [audit(stack), shop(stack)]],
    ['one that has grown', (stack) => [shop(stack), audit(stack, { nodes: 9 })]],
    ['its poolers', (stack) => [shop(stack), audit(stack, { postgresPort: 5777, pooler: true })]],
    [
      'one in another stack',
      (stack) => {
        const other = new TerraformStack(App.of(stack), 'other');
        return [shop(stack), new DockerProvider(other, 'docker'), audit(other)];
      },
    ],
  ])('yields to %s, and the warning names the port', (_, declare) => {
    const template = synthesizeOwn(declare);
    expect(sessionPortsIn(template)).toEqual([6087]);
    expect(template.warnings).toEqual([expect.stringContaining('gets port 6087; declare that as pooler.sessionPort')]);
  });

  it('is in the URL', () => {
    synthesizeOwn((stack) => {
      const [cluster] = [shop(stack), audit(stack)];
      expect(cluster.sessionUrl()).toBe('postgresql://app@127.0.0.1:6087/app');
    });
  });

  it('avoids the ports that a cluster would grow into', () => {
    const template = synthesizeOwn((stack) => [shop(stack), audit(stack, { raftPort: 6080 })]);
    expect(sessionPortsIn(template)).toEqual([7122]);
  });

  it('stays the default while no cluster has it', () => {
    const template = synthesizeOwn((stack) => [shop(stack), audit(stack, { postgresPort: 6776 })]);
    expect(sessionPortsIn(template)).toEqual([6777]);
    expect(template.warnings).toEqual([]);
  });
});

it('a declared session port does not yield', () => {
  const declare = (stack: TerraformStack) => [
    new PgraftCluster(stack, 'shop', { pooler: { sessionPort: 6777 } }),
    audit(stack),
  ];
  expect(() => synthesizeOwn(declare)).toThrow('choose another pooler.sessionPort');
});
