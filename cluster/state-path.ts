/** Locates a cluster's local files (secrets, record, Terraform state), and guards against using the wrong state. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { SettingsError } from './settings/checks.js';

/** Id of the stack that main.ts declares: a contract with users and with the states on disk. */
export const stackId = 'cluster';

/** The cluster's directory in PGRAFT_HOME, which checkouts may share. Absolute, or relative to the project. */
export function stateDirectory(prefix: string, home = process.env['PGRAFT_HOME']): string {
  return join(home || '.pgraft', prefix);
}

/** Terraform's lock file for the state `path`. A killed Terraform leaves it behind. */
export function lockInfoPath(path: string): string {
  return join(dirname(path), `.${basename(path)}.lock.info`);
}

/** Where the state `path` is kept when a rebuilt one takes its place. */
export function stalePath(path: string): string {
  return `${path}.stale`;
}

/** The state file. The path is absolute, because Terraform runs in the directory of the synthesized stack. */
export function statePath(root: string, prefix: string): string {
  return resolve(root, stateDirectory(prefix), `terraform.${stackId}.tfstate`);
}

/**
 * An error message if the environment would make plain `npx cdktf` write a state that our commands cannot find or read.
 * Our own commands unset these variables.
 */
export function foreignState({
  TF_WORKSPACE: workspace = '',
  TF_ENCRYPTION: encryption = '',
  TERRAFORM_BINARY_NAME: program = '',
}: Readonly<Record<string, string | undefined>>): string | undefined {
  if (!['', 'default'].includes(workspace)) {
    return `TF_WORKSPACE is ${workspace}, and a cluster has its state in the workspace default; unset it, and choose a cluster with PGRAFT_PREFIX`;
  }
  // only OpenTofu reads TF_ENCRYPTION
  if (encryption === '' || !/tofu[^/]*$/.test(program)) return undefined;
  return 'TF_ENCRYPTION is set, and the commands of a cluster have to read its state; unset it';
}

/**
 * Refuse to synthesize cluster `prefix` to an `outdir` that was last used for another cluster. Terraform would offer to
 * migrate that cluster's state, and then replace its servers.
 *
 * @param root the project's directory, absolute
 * @throws SettingsError saying where to synthesize instead, or what is damaged
 */
export function claimOutputDirectory(outdir: string, root: string, prefix: string): void {
  const used = usedStatePath(join(outdir, 'stacks', stackId));
  if (used === undefined || used === statePath(root, prefix)) return;
  const own = `${stateDirectory(prefix)}/cdktf.out`;
  throw new SettingsError([
    `${relative(root, outdir) || outdir} was used for the state ${used}, and the cluster is now ${prefix}; ` +
      `add --output ${own}, or remove the directory (it holds no state)`,
  ]);
}

/** The state path that `terraform init` recorded in a stack's directory; undefined if init never ran there. */
function usedStatePath(directory: string): string | undefined {
  const note = join(directory, '.terraform', 'terraform.tfstate');
  if (!existsSync(note)) return undefined;
  try {
    const { backend } = JSON.parse(readFileSync(note, 'utf8')) as { backend?: { config?: { path?: string } } };
    return backend?.config?.path;
  } catch {
    throw new SettingsError([
      `${note} is damaged; remove ${dirname(note)}, which Terraform writes again and which holds no state`,
    ]);
  }
}
