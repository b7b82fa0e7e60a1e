/** Tells which Docker provider has made a cluster. Neither provider can take over the state of the other. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { registrySource } from './docker-provider.mjs';

/** @typedef {'registry' | 'embedded'} Provider */

/**
 * @param {string} path of a Terraform state
 * @returns {Provider | undefined} undefined if the state has no Docker resource, or is missing or unreadable
 */
export function providerOfState(path) {
  // a killed Terraform may have truncated the state
  const providers = providersIn(path) ?? providersIn(`${path}.backup`) ?? [];
  if (providers.some((provider) => provider.includes('/embedded/docker"'))) return 'embedded';
  return providers.some((provider) => provider.includes(`/${registrySource}"`)) ? 'registry' : undefined;
}

/** @param {string} path @returns {string[] | undefined} undefined if it is damaged */
function providersIn(path) {
  let text;
  try {
    text = readFileSync(path, 'utf8');
  } catch {
    return []; // the commands that need the state report why it is unreadable
  }
  try {
    /** @type {{ resources: { provider?: string, instances: unknown[] }[] }} */
    const { resources } = JSON.parse(text);
    return resources.flatMap(({ provider = '', instances }) => (instances.length > 0 ? [provider] : []));
  } catch {
    return undefined;
  }
}

/**
 * The providers that the clusters in `home` use.
 *
 * @param {string} home such as .pgraft; it may be missing
 * @returns {Set<Provider>}
 */
export function deployedProviders(home) {
  const prefixes = existsSync(home) ? readdirSync(home) : [];
  return new Set(prefixes.flatMap((prefix) => providerOfState(join(home, prefix, 'terraform.cluster.tfstate')) ?? []));
}
