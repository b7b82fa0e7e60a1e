/** The app of a standalone cluster: main.ts, with one stack and a local state. */
import { join } from 'node:path';
import { forgetChecksums } from '../../../base/terraform-run.mjs';
import { machinesOf } from '../../../cluster/hosts.js';
import { lostAddresses } from '../../../cluster/machine-addresses.js';
import { projectEnvironment } from '../../../cluster/settings/load.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { stackId, statePath } from '../../../cluster/state-path.js';
import { UserError } from '../../lib/errors.js';
import { clusterDirectory, makePrivateDirectory, programDirectory, projectDirectory } from '../../lib/paths.js';
import { $, outcomeOf } from '../../lib/shell.js';
import {
  deployDirectory,
  findTerraform,
  forgetElsewhere,
  refreshesWhatItForgets,
  terraformEnvironment,
} from '../../lib/terraform.js';
import { deployedAddresses } from '../../state/terraform-state.js';
import type { Planning } from '../saved-plan.js';

const synthesisLimit = 300_000;

export interface Synthesis extends Pick<Planning, 'writes'> {
  /** The output directory. @default - that of deploys */
  readonly output?: string;
  /** Settings in place of the declared ones. @default - none */
  readonly variables?: Readonly<Record<string, string>>;
}

/**
 * Runs main.ts as the cdktf CLI would (decision 0025). That process reads the settings for itself.
 *
 * @throws UserError when Terraform is missing, or main.ts fails
 */
export async function synthesizeStandalone(
  settings: ClusterSettings,
  { writes, output = deployDirectory(settings.prefix), variables }: Synthesis,
): Promise<Planning> {
  const { prefix, hosts, dockerProvider } = settings;
  const terraform = await findTerraform($);
  const env = {
    ...projectEnvironment(projectDirectory),
    ...terraformEnvironment(terraform),
    ...variables,
    TF_IN_AUTOMATION: '1',
  };
  makePrivateDirectory(clusterDirectory(prefix));
  forgetElsewhere(output, projectDirectory, prefix);
  if (dockerProvider === 'embedded') forgetChecksums(output);
  const shell = $({ cwd: projectDirectory, env: { ...env, CDKTF_OUTDIR: output }, timeout: synthesisLimit, input: '' });
  const ended = await shell`${process.execPath} ${join(programDirectory, 'scripts/synth.mjs')}`;
  const { ok, problem } = outcomeOf(ended, 'synthesis', synthesisLimit);
  if (!ok) throw new UserError(`the stack cannot be synthesized: ${problem}`);
  const stack = {
    name: stackId,
    directory: join(output, 'stacks', stackId),
    clusters: [{ prefix, stack: stackId, hosts, settings }],
    warnings: [],
    standalone: prefix,
  };
  const isBlind = refreshesWhatItForgets(terraform) && (await deployedOnLostMachines(settings)).length > 0;
  return { terraform, stack, env, writes, isBlind };
}

/** The addresses that the state has on the machines which are marked lost. */
export async function deployedOnLostMachines(settings: ClusterSettings): Promise<string[]> {
  const deployed = await deployedAddresses(statePath(projectDirectory, settings.prefix));
  return lostAddresses(machinesOf(settings)).filter((address) => deployed.includes(address));
}
