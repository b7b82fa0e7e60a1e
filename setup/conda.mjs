/** Installs conda-forge's build of the real Docker provider, for machines that cannot reach Terraform's registry. */
import { chmodSync, copyFileSync, linkSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { makeDirectory, renameDurably } from '../base/durable.mjs';
import {
  mirrorDirectory,
  pluginPlace,
  registryAddresses,
  registrySource,
  registryVersion,
} from '../base/docker-provider.mjs';
import { missingMirror } from './plugins.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { run, which } from '../base/subprocess.mjs';

const managers = ['micromamba', 'mamba', 'conda'];
const spec = `terraform-provider-docker=${registryVersion}`;

function programs() {
  return registryAddresses.map((address) => pluginPlace(mirrorDirectory(), address, registryVersion).program);
}

/** Identifies the installed build; undefined if there is none. */
export function mirroredBuild() {
  const times = programs().map((program) => statSync(program, { throwIfNoEntry: false })?.mtimeMs);
  return times.includes(undefined) ? undefined : times.join(' ');
}

/**
 * @param {(line: string) => void} note
 * @throws {SetupError} if the provider cannot be installed, or Terraform would not find it
 */
export async function ensureMirror(note) {
  const hidden = missingMirror(`*/${registrySource}`, mirrorDirectory());
  if (hidden !== undefined) throw new SetupError('it would be of no use', hidden);
  if (mirroredBuild() !== undefined) return;
  const manager = managers.find((name) => which(name) !== undefined);
  if (manager === undefined)
    throw new SetupError(`none of ${managers.join(', ')} is on the PATH`, 'install one of them');
  note(`installing ${spec} from conda-forge with ${manager}`);
  await install(manager);
}

/** @param {string} manager */
async function install(manager) {
  // The temporary directory is on the mirror's file system, for the renames, and outside what Terraform searches.
  makeDirectory(dirname(mirrorDirectory()));
  const temporary = mkdtempSync(`${mirrorDirectory()}.`);
  try {
    const prefix = join(temporary, 'environment');
    const channel = ['--override-channels', '--channel', 'conda-forge'];
    await run(manager, ['create', '--yes', '--quiet', '--prefix', prefix, ...channel, spec], {
      seconds: 600,
      fix: `see that ${manager} reaches conda-forge`,
    });
    // The package files it under hashicorp/docker, which is not the address that states have.
    const found = readdirSync(prefix, { recursive: true, encoding: 'utf8' }).find(
      (file) => basename(file) === `terraform-provider-docker_v${registryVersion}`,
    );
    if (found === undefined) throw new SetupError(`the package ${spec} has no provider`, 'report this');
    // a copy, because the file is a hard link into the manager's cache
    const copy = join(temporary, 'provider');
    copyFileSync(join(prefix, found), copy);
    chmodSync(copy, 0o755);
    for (const [index, program] of programs().entries()) {
      linkSync(copy, `${copy}${index}`);
      makeDirectory(dirname(program));
      renameDurably(`${copy}${index}`, program);
    }
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}
