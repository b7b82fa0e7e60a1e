/** The addresses of the Docker provider, and where setup has installed it for Terraform to find. */
import { lstatSync, mkdirSync, readFileSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { programDirectory } from './directories.mjs';
import { SetupError } from './setup-error.mjs';

/** The version that the stacks require. The bindings ask for 3.6.2, which panics on `cpus`. */
export const registryVersion = '3.9.0';

export const registrySource = 'kreuzwerker/docker';

/** What Terraform, and what OpenTofu, makes of that source. */
export const registryAddresses = /** @type {const} */ ([
  `registry.terraform.io/${registrySource}`,
  `registry.opentofu.org/${registrySource}`,
]);

/** The variable of .env that remembers where setup found the provider: `registry`, `conda-forge` or `embedded`. */
export const originVariable = 'TERRAFORM_PROVIDER_FROM';

/**
 * Not ~/.terraform.d/plugins: Terraform asks no registry for a provider that it finds there, so the user's other
 * projects would lose every other version.
 */
export function mirrorDirectory() {
  return join(homedir(), '.terraform.d', 'pgraft-mirror');
}

/**
 * Offer the mirror to one stack, or withdraw it. Terraform and OpenTofu search terraform.d/plugins in their working
 * directory, without any variable or configuration.
 *
 * @param {string} stack the stack's directory
 * @param {string | undefined} origin the value of `originVariable`
 */
export function linkMirror(stack, origin) {
  const link = join(stack, 'terraform.d', 'plugins');
  const wanted = origin === 'conda-forge' ? mirrorDirectory() : undefined;
  const present = lstatSync(link, { throwIfNoEntry: false });
  // a directory is the user's own
  if (present !== undefined && (!present.isSymbolicLink() || readlinkSync(link) === wanted)) return;
  rmSync(link, { force: true });
  if (wanted === undefined) return;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(wanted, link);
}

/**
 * The path of the Docker provider in a mirror, and the path of its source hash. The hash is kept outside the directory
 * that Terraform checksums.
 *
 * @param {string} mirror @param {string} address with the host @param {string} version
 * @param {string} platform as Node names it @param {string} architecture
 */
export function pluginPlace(mirror, address, version, platform = process.platform, architecture = process.arch) {
  const system = platform === 'win32' ? 'windows' : platform;
  const target = `${system}_${architecture === 'x64' ? 'amd64' : architecture}`;
  const directory = join(mirror, address, version);
  return {
    program: join(directory, target, `terraform-provider-docker_v${version}`),
    stamp: join(directory, `${target}.source`),
  };
}

/** Its address is that of no other provider, so it hides nothing in the directory that all projects search. */
export function embeddedProvider() {
  const code = join(programDirectory, 'provider');
  /** @type {{ version: string }} */
  const { version } = JSON.parse(readFileSync(join(code, 'version.json'), 'utf8'));
  const address = sourceAddress(code);
  const plugins = join(homedir(), '.terraform.d', 'plugins');
  return { code, version, address, plugins, place: pluginPlace(plugins, address, version) };
}

/**
 * The provider's address in a Terraform configuration: the path of its Go module.
 *
 * @param {string} code
 */
function sourceAddress(code) {
  const address = /^module (\S+)$/m.exec(readFileSync(join(code, 'go.mod'), 'utf8'))?.[1];
  if (address === undefined) throw new SetupError('provider/go.mod names no module', 'check the project out again');
  return address;
}
