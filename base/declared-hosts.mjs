/** Tells setup, which runs before the settings can be loaded, whether the cluster has `hosts`. */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { readEnvFile } from './env-file.mjs';

/**
 * By the sources of cluster/settings/sources.ts. A damaged file counts as empty: loading the settings reports it.
 *
 * @param {string} root
 * @param {Readonly<Record<string, string | undefined>>} environment
 */
export function declaresHosts(root, environment = process.env) {
  const file = readEnvFile(root);
  const { context } = readObject(join(root, 'cdktf.json'));
  const variable = (/** @type {string} */ name) => environment[name] || file[name];
  if (variable('PGRAFT_HOSTS') || context?.hosts !== undefined) return true;
  const prefix = variable('PGRAFT_PREFIX') || (typeof context?.prefix === 'string' ? context.prefix : 'pgraft');
  return readObject(resolve(root, environment['PGRAFT_HOME'] || '.pgraft', prefix, 'cluster.json')).hosts !== undefined;
}

/** @param {string} path @returns {{ hosts?: unknown, context?: { hosts?: unknown, prefix?: unknown } }} */
function readObject(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) ?? {};
  } catch {
    return {};
  }
}
