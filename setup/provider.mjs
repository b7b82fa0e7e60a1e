/**
 * Chooses the Docker provider and installs it (decision 0003): the real one from Terraform's registry, or else from
 * conda-forge, and the embedded one as the last resort.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { originVariable } from '../base/docker-provider.mjs';
import { deployedProviders } from '../base/state-provider.mjs';
import { forgetChecksums } from '../base/terraform-run.mjs';
import { ensureMirror, mirroredBuild } from './conda.mjs';
import { makeDirectory, replaceFile } from '../base/durable.mjs';
import { ensureEmbedded, isEmbeddedCurrent } from './embedded.mjs';
import { readEnvFile, updateEnvFile } from '../base/env-file.mjs';
import { registryReachable } from './registry.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { terraformBinary } from './terraform.mjs';
import { hasText } from '../base/text-file.mjs';

const choices = ['registry', 'embedded'];

/**
 * @typedef {(line: string) => void} Note
 * @typedef {object} Machine
 * @property {Record<string, string | undefined>} [environment]
 * @property {() => ReturnType<typeof registryReachable>} [reachable]
 * @property {typeof ensureEmbedded} [embedded]
 */

/**
 * Install the provider for new clusters, and those that existing clusters use. Only what setup has found out is saved
 * to .env, because .env overrides cdktf.json.
 *
 * @param {string} root @param {Note} note @param {Machine} machine
 * @returns {Promise<string>} what new clusters get, and why
 */
export async function ensureProvider(root, note, machine = {}) {
  const { environment = process.env, embedded = ensureEmbedded } = machine;
  const { reachable = async () => registryReachable(terraformBinary(root)) } = machine;
  const saved = readEnvFile(root);
  const given = validChoice(root, environment);
  // the last resort is no lasting choice: micromamba may have come since
  const chosen =
    given?.isInEnvFile && given.choice === 'embedded' && saved[originVariable] === 'embedded' ? undefined : given;
  const deployed = providersInUse(root, environment);
  const origin = chosen === undefined ? undefined : saved[originVariable];
  let embeddedBecause = chosen?.choice === 'embedded' ? chosen.because : undefined;
  if (chosen === undefined && deployed.has('embedded')) embeddedBecause = 'a cluster here uses it';

  const needsReal = embeddedBecause === undefined || deployed.has('registry');
  const real = needsReal ? await findReal(origin, reachable, note) : undefined;
  if (real?.origin !== undefined) updateEnvFile(root, { [originVariable]: real.origin });
  // Setup may revise its own choice, but neither the user's nor a cluster's.
  const isOwnChoice = chosen === undefined || (origin === 'conda-forge' && chosen.isInEnvFile);
  if (real?.problem !== undefined) {
    if (isOwnChoice && !deployed.has('registry')) embeddedBecause = real.problem;
    // Without an origin, Terraform may have the provider from the days when it reached the registry.
    else if (origin === 'conda-forge')
      throw new SetupError(`the provider is no longer installed, and ${real.problem}`, 'see the note above');
  }

  const built = embeddedBecause !== undefined || deployed.has('embedded') ? await embedded(note) : undefined;
  const mirrored = real?.origin === 'conda-forge' ? mirroredBuild() : undefined;
  forgetOtherBuilds(root, [built?.build, mirrored].filter((build) => build !== undefined).join(' '));
  if (embeddedBecause !== undefined) {
    if (isOwnChoice)
      updateEnvFile(root, { PGRAFT_DOCKER_PROVIDER: 'embedded', [originVariable]: real?.origin ?? 'embedded' });
    return `embedded (${embeddedBecause}), ${built?.done}`;
  }
  if (real?.origin === undefined) return `not checked, because ${real?.problem}`;
  if (chosen === undefined) updateEnvFile(root, { PGRAFT_DOCKER_PROVIDER: 'registry' });
  return `from ${real.origin === 'registry' ? 'the registry' : 'conda-forge'} (${real.because ?? chosen?.because})`;
}

/**
 * Whether a deployed cluster's provider is gone from the home directory, or is the embedded one of another version.
 *
 * @param {string} root @param {Record<string, string | undefined>} environment
 */
export function lacksProvider(root, environment = process.env) {
  const isMirrorGone = readEnvFile(root)[originVariable] === 'conda-forge' && mirroredBuild() === undefined;
  const deployed = providersInUse(root, environment);
  return (deployed.has('registry') && isMirrorGone) || (deployed.has('embedded') && !isEmbeddedCurrent());
}

/** @param {string} root @param {Record<string, string | undefined>} environment */
function providersInUse(root, environment) {
  return deployedProviders(resolve(root, environment['PGRAFT_HOME'] || readEnvFile(root)['PGRAFT_HOME'] || '.pgraft'));
}

/**
 * Where the real provider comes from.
 *
 * @param {string | undefined} remembered its origin at the last setup
 * @param {() => ReturnType<typeof registryReachable>} reachable @param {Note} note
 * @returns {Promise<{ origin?: 'registry' | 'conda-forge', because?: string, problem?: string }>} an origin or a problem
 */
async function findReal(remembered, reachable, note) {
  if (remembered === 'registry' || (remembered === 'conda-forge' && mirroredBuild() !== undefined))
    return { origin: remembered };
  const registry = await reachable();
  if (registry.reachable) return { origin: 'registry', because: 'it can be reached, remembered in .env' };
  const because = `the registry cannot be reached: ${registry.why}`;
  try {
    await ensureMirror(note);
    return { origin: 'conda-forge', because };
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    note(`not from conda-forge: ${error.message}`);
    return { problem: because };
  }
}

/** @param {string} root @param {Record<string, string | undefined>} environment */
function validChoice(root, environment) {
  const chosen = choiceOf(root, environment);
  if (chosen === undefined || choices.includes(chosen.choice)) return chosen;
  throw new SetupError(
    `dockerProvider is ${JSON.stringify(chosen.choice)} (${chosen.because})`,
    `make it ${choices.join(' or ')}, or remove it`,
  );
}

/**
 * The existing choice, with the precedence of cluster/settings/sources.ts: the environment, .env, the context of cdktf.json.
 *
 * @param {string} root @param {Record<string, string | undefined>} environment
 * @returns {{ choice: string, because: string, isInEnvFile?: boolean } | undefined}
 */
function choiceOf(root, environment) {
  const given = environment['PGRAFT_DOCKER_PROVIDER'];
  if (given) return { choice: given, because: 'chosen by PGRAFT_DOCKER_PROVIDER' };
  const context = contextChoice(root);
  const remembered = readEnvFile(root)['PGRAFT_DOCKER_PROVIDER'];
  if (!remembered) return context === undefined ? undefined : { choice: context, because: 'chosen in cdktf.json' };
  const won = context === undefined || context === remembered ? '' : `, which wins over ${context} in cdktf.json`;
  return { choice: remembered, because: `remembered in .env${won}`, isInEnvFile: context !== remembered };
}

/** @param {string} root @returns {string | undefined} */
function contextChoice(root) {
  try {
    return JSON.parse(readFileSync(join(root, 'cdktf.json'), 'utf8')).context?.dockerProvider;
  } catch {
    return undefined; // missing or damaged, which loading the settings reports
  }
}

/**
 * If the build has changed, remove Terraform's checksums for every cluster (docs/reference/commands.md has their directories).
 *
 * @param {string} root
 * @param {string} build identifies the installed builds; empty if the provider is the registry's
 */
export function forgetOtherBuilds(root, build) {
  const state = join(root, '.pgraft');
  const used = join(state, 'provider.build');
  if (existsSync(used) ? hasText(used, build) : build === '') return;
  makeDirectory(state);
  forgetChecksums(join(root, 'cdktf.out'));
  for (const prefix of readdirSync(state)) forgetChecksums(join(state, prefix, 'cdktf.out'));
  replaceFile(used, build);
}
