/** npm run maintain: stops one server for the duration of a command, while the others keep serving. */
import { spawn } from 'node:child_process';
import { commandName } from '../../base/commands.mjs';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { waitForExit } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { $ } from '../lib/shell.js';
import { changeCluster } from '../operations/change-cluster.js';
import { maintain, maintainedSentence, type RunCommand } from '../operations/leader/maintain.js';

const runProgram: RunCommand = async ([program = '', ...args], environment) => {
  const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, ...environment } });
  // forward the signals that reach only this process
  const pass = (name: NodeJS.Signals) => child.kill(name);
  for (const name of ['SIGTERM', 'SIGHUP'] as const) process.on(name, pass);
  try {
    return await waitForExit(child);
  } finally {
    for (const name of ['SIGTERM', 'SIGHUP'] as const) process.off(name, pass);
  }
};

export const command = openCommand('maintain')
  .description('Take one server out of service, run a command, and bring the server back.')
  .usage('[--force] <node> [-- command]')
  .argument('<node>', 'name, container or id of the server', serverArgument)
  .argument('[command...]', 'what to run on this machine while its container is stopped; without it, it is restarted')
  .option('--force', 'end the long transactions of the pool that keep a leader from switching over, and name them')
  .addHelpText(
    'after',
    `
It refuses if writes would stop. A leader switches over first. The command gets

  MAINTAIN_NODE       its name (replica1)
  MAINTAIN_ID         its id (2)
  MAINTAIN_CONTAINER  its container (pgraft-replica1), which is stopped and may be started
  MAINTAIN_VOLUME     the volume with its data
  MAINTAIN_CLUSTER    the prefix of the cluster (pgraft)
  MAINTAIN_MACHINE    with hosts, its machine for ssh and docker -H (ssh://root@10.0.0.2)

and no shell; give one where it is needed. Whatever the command does, and also after Ctrl-C, the server is started again; the exit
status is the command's. Take the server out of your connection poolers before: this ends no session until the server stops.

Example: ${commandName('maintain')} replica1 -- sh -c 'docker run --rm --volumes-from $MAINTAIN_CONTAINER alpine du -sh /var/lib/postgresql'`,
  )
  .passThroughOptions();

export async function run(): Promise<number> {
  const [node = '', ...after] = command.args;
  // commander passes on all that follows the server
  const rest = after[0] === '--force' ? after.slice(1) : after;
  const force = after[0] === '--force' || command.opts<{ force?: boolean }>().force === true;
  // npm takes the first -- away, and leaves a second one
  const given = rest[0] === '--' ? rest.slice(1) : rest;
  await expectProgram(given[0]);
  return changeCluster(`${commandName('maintain')} ${node}`, async (live, { report, cancellation }) => {
    const maintained = await maintain(live, { node, command: given, force, run: runProgram, report, cancellation });
    console.log(maintainedSentence(maintained));
    return maintained.status;
  });
}

/** Checks the command first, so that no server is stopped in vain. */
async function expectProgram(program: string | undefined): Promise<void> {
  if (program === undefined) return;
  if (program.startsWith('-'))
    throw new UserError(`unknown option "${program}"; put a command after the server and --`);
  const output = await $({ input: '' })`command -v ${program}`;
  if (output.exitCode !== 0)
    throw new UserError(`there is no program "${program}" on this machine; nothing was changed`);
}
