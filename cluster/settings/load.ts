/** Reads the sources of the settings: cdktf.json, .env, the cluster's settings.json and the environment. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseEnvText } from '../../base/env-syntax.mjs';
import { fileProblem } from '../../base/file-problem.mjs';
import { isForeignApp } from '../../base/own-app.mjs';
import { readConfiguration } from '../configuration-file.js';
import { chosenEngine, unreachable } from '../docker-engine.js';
import { providerOfState } from '../../base/state-provider.mjs';
import { readTextFile } from '../../base/text-file.mjs';
import { readRecord, recordPath } from '../cluster-record.js';
import type { Hosts } from '../hosts.js';
import { SettingsError } from './checks.js';
import { type ClusterSettings, settingNames } from './schema.js';
import { parseSettings } from './sources.js';
import { stateDirectory, statePath } from '../state-path.js';

/** The file with the settings that commands have remembered for a cluster, keyed like the context of cdktf.json. */
export function rememberedSettingsPath(root: string, prefix: string): string {
  return resolve(root, stateDirectory(prefix), 'settings.json');
}

/**
 * The settings of the project in directory `root`.
 *
 * The .env file is git-ignored and holds what setup.mjs found out about this machine; the environment wins over it.
 *
 * @param hosts stand in for the recorded machines, for a copy that has no record yet
 * @throws SettingsError with every mistake, also when cdktf.json is not JSON
 */
export function loadSettings(
  root: string,
  environment: Readonly<Record<string, string | undefined>> = process.env,
  hosts?: Hosts,
): ClusterSettings {
  const settings = settingsOf(root, environment, hosts);
  const problem = settings.hosts === undefined ? unreachable(chosenEngine(environment)) : undefined;
  if (problem !== undefined) throw new SettingsError([problem]);
  // a cluster keeps the provider that has made it: the other one would replace its resources
  const deployed = providerOfState(statePath(root, settings.prefix));
  return deployed === undefined ? settings : { ...settings, dockerProvider: deployed };
}

/** The prefix of the default cluster, ignoring the environment. Other settings may be valid only together with that. */
export function usualPrefix(root: string): string {
  const { prefix } = readContext(join(root, 'cdktf.json'));
  const { PGRAFT_PREFIX = '' } = readEnvFile(root);
  return parseSettings({ context: prefix === undefined ? {} : { prefix }, envFile: { PGRAFT_PREFIX } }).prefix;
}

function settingsOf(
  root: string,
  environment: Readonly<Record<string, string | undefined>>,
  hosts?: Hosts,
): ClusterSettings {
  return parseSettings({
    context: readContext(join(root, 'cdktf.json')),
    envFile: readEnvFile(root),
    remembered: (prefix) => readRemembered(rememberedSettingsPath(root, prefix)),
    recordedHosts: (prefix) => hosts ?? recordedHosts(recordPath(root, prefix)),
    recordedFirewall: (prefix) => readRecord(recordPath(root, prefix)).firewall,
    environment,
  });
}

/** A damaged record must not keep the commands from a cluster that needs nothing of it. */
function recordedHosts(path: string): Hosts | undefined {
  return read(path)?.includes('"hosts"') ? readRecord(path).hosts : undefined;
}

/**
 * The environment, with defaults from .env, where setup.mjs saves facts such as the name of the Terraform program and
 * the origin of its provider. DOCKER_* variables in .env are ignored, because the docker CLI would not see them.
 */
export function projectEnvironment(
  root: string,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): Record<string, string | undefined> {
  const file = Object.entries(readEnvFile(root)).filter(([name]) => !name.startsWith('DOCKER_'));
  return { ...Object.fromEntries(file), ...environment };
}

function readEnvFile(root: string): Record<string, string> {
  const { values, mistakes } = parseEnvText(read(join(root, '.env')) ?? '');
  if (mistakes.length > 0) throw new SettingsError(mistakes.map((mistake) => `.env, ${mistake}`));
  return values;
}

/** Whether the project's cdktf.json names a user's own app instead of the standalone stack. */
export function isOwnApp(root: string): boolean {
  const path = join(root, 'cdktf.json');
  return existsSync(path) && isForeignApp(readConfiguration(readFileSync(path), settingNames).app);
}

/** Empty if cdktf.json belongs to a user's own app, which has the settings in its code. */
function readContext(path: string): Readonly<Record<string, unknown>> {
  if (!existsSync(path)) return {};
  const { app, context, mistakes } = readConfiguration(
    orSettingsError(path, () => readFileSync(path)),
    settingNames,
  );
  if (isForeignApp(app)) return {};
  if (mistakes.length > 0) throw new SettingsError(mistakes.map((mistake) => `cdktf.json, ${mistake}`));
  return context;
}

export function readRemembered(path: string): Record<string, unknown> {
  const text = read(path);
  if (text === undefined) return {};
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch (error) {
    throw new SettingsError([`${path}: ${(error as Error).message}; write {"nodes": N} with the number of servers`]);
  }
}

function read(path: string): string | undefined {
  return orSettingsError(path, () => readTextFile(path));
}

/** An unreadable file is an error: ignoring it would silently drop its settings. */
function orSettingsError<T>(path: string, reading: () => T): T {
  try {
    return reading();
  } catch (error) {
    throw new SettingsError([fileProblem(error) ?? `${path}: ${(error as Error).message}`]);
  }
}
