/** Tells setup, which runs before the settings can be loaded, whether the cluster has `hosts` or `imageRepository`. */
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
  return declares(root, environment, { key: 'hosts', name: 'PGRAFT_HOSTS', saved: 'cluster.json' });
}

/**
 * As declaresHosts().
 *
 * @param {string} root
 * @param {Readonly<Record<string, string | undefined>>} environment
 */
export function declaresImageRepository(root, environment = process.env) {
  return declares(root, environment, {
    key: 'imageRepository',
    name: 'PGRAFT_IMAGE_REPOSITORY',
    saved: 'settings.json',
  });
}

/**
 * @param {string} root
 * @param {Readonly<Record<string, string | undefined>>} environment
 * @param {{ key: string, name: string, saved: string }} setting with its variable, and the cluster's file that may have it
 */
function declares(root, environment, { key, name, saved }) {
  const file = readEnvFile(root);
  const { context } = readObject(join(root, 'cdktf.json'));
  const variable = (/** @type {string} */ wanted) => environment[wanted] || file[wanted];
  if (variable(name) || context?.[key] !== undefined) return true;
  const prefix = variable('PGRAFT_PREFIX') || (typeof context?.['prefix'] === 'string' ? context['prefix'] : 'pgraft');
  return readObject(resolve(root, environment['PGRAFT_HOME'] || '.pgraft', prefix, saved))[key] !== undefined;
}

/** @param {string} path @returns {Record<string, unknown> & { context?: Record<string, unknown> }} */
function readObject(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) ?? {};
  } catch {
    return {};
  }
}
