/** The hook `Version`. No server depends on it, so a new version replaces no container. */
import type { TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { programVersion } from '../base/version.mjs';
import { declarationHash } from '../cluster/declaration.js';
import { firewallTrigger } from '../cluster/firewall-triggers.js';
import { placementTriggers } from '../cluster/preferred-primary.js';
import { declareHook, passingCatalog, type HookContext } from './hook.js';
import { coreOf } from './resource.js';

/**
 * Terraform destroys it before it changes anything that it depends on. Its script for that refuses a newer cluster.
 *
 * @param containers the servers'; a new one may have a new volume
 * @param shielded what an older program must leave alone
 */
export function declareVersion(
  scope: Construct,
  context: HookContext,
  containers: readonly TerraformResource[],
  shielded: readonly TerraformResource[],
): TerraformResource {
  const produce = () => declarationHash({ cluster: context.settled(), catalog: context.catalog });
  return declareHook(scope, {
    context,
    input: { hook: 'version', prefix: context.cluster.prefix },
    triggers: {
      version: programVersion(),
      // no other hook runs when the last role, the poolers or the exporter are taken away
      declaration: coreOf(scope).Lazy.stringValue({ produce }),
      containers: containers.map((container) => container.getStringAttribute('id')).join(','),
      ...placementTriggers(context.cluster),
      // the review reads a change of the setting here
      imageRepository: context.cluster.server.repository,
      firewall: firewallTrigger(context.cluster),
    },
    dependsOn: shielded,
    environment: passingCatalog(context),
  });
}
