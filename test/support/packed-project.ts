/** A directory as that of somebody who has installed the package beside their own: with an app, and Terraform's provider from where this machine has it. */
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadSettings, projectEnvironment } from '../../cluster/settings/load.js';
import {
  embeddedProvider,
  mirrorDirectory,
  originVariable,
  pluginPlace,
  registryAddresses,
  registryVersion,
} from '../../base/docker-provider.mjs';
import { inheritedVariables } from './inherited-variables.js';
import { mustRun } from './shell.js';

const repository = join(import.meta.dirname, '..', '..');

/** @returns its path */
export async function unpackedProject(name: string): Promise<string> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), `${name}-`)));
  const modules = join(directory, 'node_modules');
  const own = join(modules, 'pgraft-cluster');
  for (const place of [own, join(modules, '.bin')]) mkdirSync(place, { recursive: true });
  const installed = readdirSync(join(repository, 'node_modules')).filter((entry) => entry !== '.bin');
  const programs = readdirSync(join(repository, 'node_modules', '.bin')).map((entry) => join('.bin', entry));
  for (const entry of [...installed, ...programs])
    symlinkSync(join(repository, 'node_modules', entry), join(modules, entry));
  const { stdout } = await mustRun('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: repository });
  const archive = join(directory, stdout.trim());
  await mustRun('tar', ['-xzf', archive, '--strip-components=1', '-C', own]);
  symlinkSync(join('..', 'pgraft-cluster', 'pgraft_cluster.mjs'), join(modules, '.bin', 'pgraft-cluster'));
  chmodSync(join(own, 'pgraft_cluster.mjs'), 0o755); // as npm does
  writeFileSync(join(directory, 'package.json'), '{ "type": "module", "private": true }');
  return directory;
}

/** Another checkout of the same project: what is installed, and no state, secret or output of the first one. */
export function anotherCheckout(directory: string, name: string): string {
  const checkout = join(directory, name);
  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(checkout);
  for (const entry of ['package.json', 'node_modules']) symlinkSync(join(directory, entry), join(checkout, entry));
  return checkout;
}

/** What a shell of such a user has, beside what all have. Without the registry, Terraform is given a mirror. */
export function userEnvironment(directory: string): Record<string, string | undefined> {
  const inherited = inheritedVariables().filter(([name]) => !/^(npm_|NODE_ENV$|INIT_CWD$)/.test(name));
  const mirror = loadSettings(repository).dockerProvider === 'embedded' ? embeddedAsReal(directory) : condaMirror();
  const configuration = join(directory, 'terraform.rc');
  if (mirror !== undefined)
    writeFileSync(configuration, `provider_installation {\n  filesystem_mirror {\n    path = "${mirror}"\n  }\n}\n`);
  return {
    ...Object.fromEntries(inherited),
    ...{ NO_COLOR: '1', CI: 'true', CHECKPOINT_DISABLE: '1', CDKTF_SKIP_PROVIDER_LOCK: 'true' },
    // Terraform locks no cache that several projects share
    CDKTF_DISABLE_PLUGIN_CACHE_ENV: 'true',
    ...(mirror !== undefined && { TF_CLI_CONFIG_FILE: configuration }),
  };
}

/** Undefined unless setup has taken the provider from conda-forge. */
export function condaMirror(): string | undefined {
  return projectEnvironment(repository)[originVariable] === 'conda-forge' ? mirrorDirectory() : undefined;
}

/** A mirror that has the embedded provider under the real one's address, which is what apps ask for. */
function embeddedAsReal(directory: string): string {
  const mirror = join(directory, 'mirror');
  for (const address of registryAddresses)
    cpSync(embeddedProvider().place.program, pluginPlace(mirror, address, registryVersion).program);
  return mirror;
}
