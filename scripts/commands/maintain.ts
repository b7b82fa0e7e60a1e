/** npm run maintain: stops one server for the duration of a command, while the others keep serving. */
import { spawn } from 'node:child_process';
import { commandName } from '../../base/commands.mjs';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { waitForExit } from '../lib/command.js';
import { messageOf, UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { $ } from '../lib/shell.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { maintain, maintainedSentence, type RunCommand } from '../operations/leader/maintain.js';
import { readWholeCluster } from '../status/standby-records.js';
import type { Live } from '../access/open.js';
import { pickNode, type NodeView } from '../access/view.js';
import { volumeDirectory } from '../access/image/paths.js';
import { remainingServers } from '../operations/leader/maintain-plan.js';
import { clustersBeside } from '../operations/machines/other-clusters.js';
import { expectRebootable } from '../operations/machines/reboot.js';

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
  .description('Stop one server, or each server in turn, run a command of yours, and start the server again.')
  .usage('[--force] [--reboot] (<server> | --all) [-- command]')
  .argument('[server]', "the server's name (replica1), container or id")
  .argument(
    '[command...]',
    'what to run on your computer while the server is stopped; without it, the server is only restarted',
  )
  .option('--all', 'maintain all servers, one after the other and the primary last; stop if your command fails')
  .option(
    '--reboot',
    "also reboot the server's machine after your command, and wait for it; this needs the setting hosts",
  )
  .option(
    '--force',
    'if migrations or long transactions through the pool keep the primary from switching over, end them and name them',
  )
  .addHelpText(
    'after',
    `
If the server is the primary, another server takes over first. The server is not stopped if writes would stop with it.
Take the server out of any pooler of your own beforehand, because direct sessions go on until the server stops.

Your command runs without a shell, so use sh -c if you need one. It gets these variables:

  MAINTAIN_NODE       the server's name (replica1)
  MAINTAIN_ID         its id (2)
  MAINTAIN_CONTAINER  its container (pgraft-replica1), which is stopped, and which your command may start
  MAINTAIN_VOLUME     the volume with its data
  MAINTAIN_CLUSTER    the prefix of the cluster (pgraft)
  MAINTAIN_MACHINE    with the setting hosts, its machine for ssh and docker -H (ssh://root@10.0.0.2)

The server is started again even if your command fails, or if you press Ctrl-C. If your command fails, maintain exits
with the status of your command.

Example: ${commandName('maintain')} replica1 -- sh -c 'docker run --rm --volumes-from $MAINTAIN_CONTAINER alpine du -sh ${volumeDirectory}'
To patch all machines: ${commandName('maintain', '--all --reboot')} -- sh -c 'ssh $MAINTAIN_MACHINE "apt-get update && apt-get -y upgrade"'`,
  )
  .passThroughOptions();

const flags = ['all', 'force', 'reboot'] as const;

type Flags = Readonly<Partial<Record<(typeof flags)[number], boolean>>>;

export async function run(): Promise<number> {
  const { node, given, force = false, reboot: reboots = false } = readArguments();
  await expectProgram(given[0]);
  const done: number[] = [];
  // The lock is taken again for each server: a reboot ends its part on that machine.
  for (;;) {
    const { status, left, end } = await changeCluster(
      'maintain',
      `${commandName('maintain')} ${node ?? '--all'}`,
      async (live, tools) => {
        const view = await readWholeCluster(live);
        const [next, ...later] = node === undefined ? remainingServers(view, done) : [pickNode(view.nodes, node)];
        const { end } = tools.cancellation;
        if (next === undefined) return { status: 0, left: [], end };
        if (reboots && done.length === 0) await checkMachines([next, ...later], live, tools.report);
        const maintained = await maintain(live, {
          node: next.container,
          view,
          command: given,
          force,
          reboots,
          isFollowed: later.length > 0,
          run: runProgram,
          ...tools,
        });
        console.log(maintainedSentence(maintained));
        done.push(next.id);
        return { status: maintained.status, left: later.map(({ container }) => container), end };
      },
    );
    if (left.length === 0) return status;
    if (status === 0 && !end.aborted) continue;
    console.log(`Not touched: ${left.join(', ')}.`);
    end.throwIfAborted();
    return status;
  }
}

async function checkMachines(servers: readonly NodeView[], { docker, prefix }: Live, report: Report): Promise<void> {
  const engines = [...new Set(servers.map(({ container }) => docker.engineOf(container)))];
  await expectRebootable(engines);
  for (const other of await clustersBeside(prefix, engines))
    report.note(
      `cluster ${other} has servers on these machines too: they go down without a switchover, and are not waited for`,
    );
}

/** `node` is undefined for all servers. */
function readArguments(): Flags & { readonly node: string | undefined; readonly given: readonly string[] } {
  const words = [...command.args];
  const chosen = { ...command.opts<Flags>() };
  const node = chosen.all ? undefined : words.shift();
  // commander passes on all that follows the server
  for (let flag; (flag = flags.find((name) => words[0] === `--${name}`)); words.shift()) chosen[flag] = true;
  if (node === undefined && !chosen.all) command.error("error: missing required argument 'server', or --all");
  if (node !== undefined && chosen.all) command.error(`error: --all is every server; leave out it or '${node}'`);
  try {
    if (node !== undefined) serverArgument(node);
  } catch (error) {
    command.error(
      `error: command-argument value '${node ?? ''}' is invalid for argument 'server'. ${messageOf(error)}`,
    );
  }
  // npm takes the first -- away, and leaves a second one
  return { ...chosen, node, given: words[0] === '--' ? words.slice(1) : words };
}

/** Checks the command first, so that no server is stopped in vain. */
async function expectProgram(program: string | undefined): Promise<void> {
  if (program === undefined) return;
  if (program.startsWith('-'))
    throw new UserError(
      `unknown option "${program}"; to run a program during the maintenance, write it after --, as in: ${commandName('maintain', '<server>', '--', '<program>')}`,
    );
  const output = await $({ input: '' })`command -v ${program}`;
  if (output.exitCode !== 0)
    throw new UserError(`there is no program "${program}" on this machine; nothing was changed`);
}
