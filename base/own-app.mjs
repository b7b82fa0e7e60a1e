/** Tells a user's own CDKTF app from the standalone stack. The launcher asks before the settings can be loaded. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isInstalled } from './directories.mjs';

/** @param {unknown} app the value of that key in cdktf.json */
export function isForeignApp(app) {
  return isInstalled && typeof app === 'string' && !app.includes('pgraft-cluster/scripts/synth.mjs');
}

/**
 * Whether the project's cdktf.json names a user's own app. A damaged file does not: loading the settings reports it.
 *
 * @param {string} root
 */
export function hasOwnApp(root) {
  try {
    return isForeignApp(JSON.parse(readFileSync(join(root, 'cdktf.json'), 'utf8')).app);
  } catch {
    return false;
  }
}

/**
 * The nearest directory with a cdktf.json, from `directory` upwards, if that file names a user's own app.
 *
 * @param {string} directory
 * @returns {string | undefined}
 */
export function enclosingApp(directory) {
  const here = resolve(directory);
  if (existsSync(join(here, 'cdktf.json'))) return hasOwnApp(here) ? here : undefined;
  return dirname(here) === here ? undefined : enclosingApp(dirname(here));
}
