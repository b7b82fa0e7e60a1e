/** Prepares a synthesized stack so that Terraform and the cdktf CLI find the Docker provider without any variable. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import {
  embeddedProvider,
  linkMirror,
  originVariable,
  registryAddresses,
  registryVersion,
} from '../../base/docker-provider.mjs';
import { readTextFile } from '../../base/text-file.mjs';

/**
 * @param stack the stack's directory
 * @param environment with the variables of .env
 */
export function offerProvider(
  stack: string,
  provider: ClusterSettings['dockerProvider'],
  environment: Readonly<Record<string, string | undefined>>,
): void {
  linkMirror(stack, environment[originVariable]);
  // the cdktf CLI sets this for the app
  if (environment['CDKTF_CONTEXT_JSON'] !== undefined) lockVersion(stack, provider);
}

/**
 * Unless the lock file names the provider, the cdktf CLI runs `terraform providers lock`, which asks the registry
 * whatever is installed. `terraform init` adds the checksums to this entry. OpenTofu replaces it with one under its own
 * address, which the CLI does not recognize, so it is added again at each synthesis.
 */
function lockVersion(stack: string, provider: ClusterSettings['dockerProvider']): void {
  const { address, version } =
    provider === 'embedded' ? embeddedProvider() : { address: registryAddresses[0], version: registryVersion };
  const path = join(stack, '.terraform.lock.hcl');
  const header = `provider "${address}" {`;
  if (readTextFile(path)?.includes(header)) return;
  appendFileSync(path, `\n${header}\n  version     = "${version}"\n  constraints = "${version}"\n}\n`);
}
