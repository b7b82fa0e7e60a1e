/** Answers a command that asks which clusters the app declares. In any other synthesis it declares nothing. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TerraformProvider } from 'cdktf';
import type { Construct } from 'constructs';
import { inventoryVariable, type DeclaredCluster, type InventoryRequest } from '../cluster/inventory.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { realPath } from './hook.js';
import type { PgraftClusterProps } from './props.js';
import { providerEngine } from './provider.js';
import { declareLate, stackOf } from './resource.js';

/** Functions, because a cluster's provider may be declared after it. */
const clusters: (() => DeclaredCluster)[] = [];

/** @param root the project's directory */
export function declareInventory(
  cluster: Construct,
  settings: ClusterSettings,
  { home, provider }: PgraftClusterProps,
  root: string,
): void {
  const asked = process.env[inventoryVariable];
  if (!asked) return;
  const { file, output, only } = JSON.parse(asked) as InventoryRequest;
  const { prefix, hosts } = settings;
  const stack = stackOf(cluster).node.id;
  const directories = { root: realPath(resolve(root)), stack: realPath(join(output, 'stacks', stack)) };
  const engine = () => JSON.stringify(providerEngine(cluster, provider as TerraformProvider | undefined, directories));
  clusters.push(() => ({ prefix, stack, hosts, home, engine: hosts === undefined ? engine() : undefined, settings }));
  declareLate(cluster, 'inventory', () => {
    writeFileSync(file, JSON.stringify(clusters.map((describe) => describe())));
    if (only) process.exit(0);
    return {};
  });
}
