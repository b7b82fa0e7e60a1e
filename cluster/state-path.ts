/** Where the files of a cluster are kept on this machine: secrets, what is remembered of it, and the state of Terraform. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { SettingsError } from './settings.js';

/** Id of the stack that main.ts declares: a contract with users and with the states on disk. */
export const stackId = 'cluster';

/** A directory for each cluster in PGRAFT_HOME, which several checkouts may share: relative to the project, or absolute. */
export function stateDirectory(prefix: string): string {
  return join(process.env['PGRAFT_HOME'] || '.pgraft', prefix);
}

/** Where Terraform notes that it has the state in file `path` locked; one that was killed leaves it. */
export function lockInfoPath(path: string): string {
  return join(dirname(path), `.${basename(path)}.lock.info`);
}

/** The file with the state; absolute when `root` is, as Terraform runs in the directory of the synthesized stack. */
export function statePath(root: string, prefix: string): string {
  return resolve(root, stateDirectory(prefix), `terraform.${stackId}.tfstate`);
}

/** Why plain `npx cdktf` would put the state where, or as, our commands do not find it. They leave these variables out. */
export function foreignState({
  TF_WORKSPACE: workspace = '',
  TF_ENCRYPTION: encryption = '',
  TERRAFORM_BINARY_NAME: program = '',
}: Readonly<Record<string, string | undefined>>): string | undefined {
  if (!['', 'default'].includes(workspace)) {
    return `TF_WORKSPACE is ${workspace}, and a cluster has its state in the workspace default; unset it, and choose a cluster with PGRAFT_PREFIX`;
  }
  // Terraform does not know it
  if (encryption === '' || !/tofu[^/]*$/.test(program)) return undefined;
  return 'TF_ENCRYPTION is set, and the commands of a cluster have to read its state; unset it';
}


/**
 * Refuse to synthesize the cluster `prefix` to `outdir` when Terraform last worked there for another one: it would offer to
 * migrate that cluster's state into this one's, and then replace its servers.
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

/** The state file that `terraform init` noted down in a stack's directory; undefined where it never ran. */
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
