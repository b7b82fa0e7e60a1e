/**
 * `node scripts/run.mjs stacks deploy|destroy`: the equivalent of `cdktf deploy` and `cdktf destroy` without the cdktf
 * CLI (decision 0025). CDKTF_OUTDIR names its directory.
 */
import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { readRecord, recordPath } from '../../cluster/cluster-record.js';
import { hookAddress } from '../../cluster/hooks.js';
import { machinesOf } from '../../cluster/hosts.js';
import { lostAddresses } from '../../cluster/machine-addresses.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { stackId } from '../../cluster/state-path.js';
import { statusOf, waitForExit } from '../lib/command.js';
import { programDirectory, projectDirectory } from '../lib/paths.js';
import { $ } from '../lib/shell.js';
import { forgetInitialized, isInitialized, noteInitialized } from '../lib/terraform-init.js';
import { refreshesWhatItForgets } from '../lib/terraform.js';

const initLimit = 600_000;
const listLimit = 60_000;

export const command = new Command('stacks').argument('<action>');

export async function run(): Promise<number> {
  const [action = ''] = command.args;
  const status = await runChild(process.execPath, [join(programDirectory, 'scripts/synth.mjs')], projectDirectory);
  if (status !== 0) return status;
  const { CDKTF_OUTDIR: output = '', TERRAFORM_BINARY_NAME: terraform = 'terraform' } = process.env;
  delete process.env['CDKTF_OUTDIR'];
  const directory = join(output, 'stacks', stackId);
  if (!isInitialized(directory, terraform)) {
    const initialized = await initialize(terraform, directory);
    if (initialized !== 0) return initialized;
    noteInitialized(directory, terraform);
  }
  const ended = await change(action, terraform, directory);
  if (ended !== 0) forgetInitialized(directory);
  return ended;
}

async function change(action: string, terraform: string, directory: string): Promise<number> {
  const lost = await deployedOnLostMachines(terraform, directory);
  if (action === 'destroy' && lost.length > 0) {
    // a destroy ignores `removed` blocks, and would ask the machine
    const forgotten = await runChild(terraform, ['state', 'rm', ...lost], directory);
    if (forgotten !== 0) return forgotten;
  }
  const isBlind = action !== 'destroy' && lost.length > 0 && refreshesWhatItForgets(terraform);
  return runChild(terraform, [...argumentsOf(action), ...(isBlind ? ['-refresh=false'] : [])], directory);
}

/** The addresses in the state. If that cannot be listed, there are none, and the next command says why. */
async function deployedOnLostMachines(terraform: string, directory: string): Promise<string[]> {
  const possible = lostAddresses(machinesOf(loadSettings(projectDirectory)));
  if (possible.length === 0) return [];
  const { stdout } = await $({ cwd: directory, timeout: listLimit, input: '' })`${terraform} state list`;
  return stdout.split('\n').filter((address) => possible.includes(address));
}

function argumentsOf(action: string): string[] {
  const options = ['-auto-approve', '-input=false'];
  if (action === 'destroy') return ['destroy', ...options];
  const { restore } = readRecord(recordPath(projectDirectory, loadSettings(projectDirectory).prefix));
  // Join restores the data, and a state that has outlived the volumes says that it has run
  return ['apply', ...options, ...(restore === undefined ? [] : [`-replace=${hookAddress('join')}`])];
}

/** Prints only on failure: the usual output is meant for people who run Terraform directly. */
async function initialize(terraform: string, directory: string): Promise<number> {
  const init = async () => $({ cwd: directory, timeout: initLimit, input: '' })`${terraform} init -input=false`;
  if ((await init()).exitCode === 0) return 0;
  // retry without the lock file, which may pin another version or build of the provider
  rmSync(join(directory, '.terraform.lock.hcl'), { force: true });
  const { exitCode, signal, stdout, stderr } = await init();
  if (exitCode !== 0) console.error(`${stdout}${stderr}`.trimEnd());
  return statusOf({ exitCode, signal });
}

/** The child inherits stdout and stderr, so that Terraform can still write if it outlives this process. */
async function runChild(program: string, args: readonly string[], cwd: string): Promise<number> {
  const child = spawn(program, [...args], {
    cwd,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  return waitForExit(child);
}
