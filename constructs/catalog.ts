/** The hook `Catalog`, which makes the roles and databases as declared. No server depends on it. */
import type { TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { catalogTriggers, type Catalog } from '../cluster/catalog.js';
import { declareHook, passingDeclared, type HookContext } from './hook.js';

export function declareCatalog(
  scope: Construct,
  context: HookContext,
  declared: Catalog,
  join: TerraformResource,
): TerraformResource {
  return declareHook(scope, {
    context,
    input: { hook: 'catalog', prefix: context.cluster.prefix },
    // Join runs again when a backup is restored, which may be older than the declaration
    triggers: { ...catalogTriggers(declared), join: join.getStringAttribute('id') },
    dependsOn: [join],
    environment: passingDeclared,
  });
}
