/** npm run logs: merges the servers' logs in time order. */
import { InvalidArgumentError } from 'commander';
import { loadSettings } from '../../cluster/settings/load.js';
import { containerName, nodeName, volumeName } from '../../cluster/topology.js';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { creatingCommand } from '../lib/own-stack.js';
import { terminalLines } from '../lib/terminal-text.js';
import { answeringObjects, openDocker } from '../access/docker.js';
import { readEarlierLog } from '../access/earlier-logs.js';
import { mergeLines, readLogs, type LogLine } from '../access/follow-logs.js';
import { paintFor } from '../status/format.js';
import { pickNode } from '../access/view.js';

/** With --follow, lines are buffered for this many milliseconds so that they can be sorted across servers. */
const mergeWindow = 250;

export const command = openCommand('logs')
  .description('Show the logs of all servers, or of one server, in the order of time.')
  .argument('[server]', 'show only the server with this name (replica1), container or id', serverArgument)
  .option('-f, --follow', 'keep printing new lines')
  .option('-n, --tail <lines>', 'show only this many of the last lines of each server', wholeNumber);

export async function run(): Promise<number> {
  const { follow = false, tail } = command.opts<{ follow?: boolean; tail?: number }>();
  const { prefix } = loadSettings(projectDirectory);
  const docker = openDocker();
  const { containers, machines = [] } = await answeringObjects(prefix, docker);
  const silent = machines.flatMap(({ id, problem }) =>
    problem === undefined ? [] : [{ id, name: nodeName(id), container: containerName(prefix, id), problem }],
  );
  if (containers.length + silent.length === 0)
    throw new UserError(`there is no cluster ${prefix}; ${creatingCommand(prefix)} makes one`);
  const servers = containers.map(({ node, name, container }) => ({
    id: node,
    name,
    container,
    engine: docker.engineOf(container),
  }));
  const given = command.args[0];
  const named = given === undefined ? undefined : pickNode([...servers, ...silent], given);
  if (named !== undefined && 'problem' in named) throw new UserError(named.problem);
  if (named === undefined)
    for (const { name, problem } of silent) console.error(`warning: the log of ${name} is missing: ${problem}`);
  const chosen = named === undefined ? servers : [named];
  const paint = paintFor(process.stdout);
  const width = Math.max(...chosen.map(({ name }) => name.length));
  const earlier = await Promise.all(
    chosen.map(async (server) => {
      const { lines, problem } = await readEarlierLog(server, volumeName(prefix, server.id), tail);
      if (problem !== undefined)
        console.error(`warning: the log of the earlier containers of ${server.name} is missing: ${problem}`);
      return lines;
    }),
  );
  let waiting: LogLine[] = earlier.flat();
  const print = () => {
    const lines = mergeLines(waiting);
    waiting = [];
    for (const { node, text } of lines) console.log(`${paint.quiet(`${node.padEnd(width)} |`)} ${terminalLines(text)}`);
  };
  const until = follow ? untilSignal() : undefined;
  const timer = follow ? setInterval(print, mergeWindow) : undefined;
  try {
    await Promise.all(chosen.map(async (server) => readLogs(server, { tail, until }, (line) => waiting.push(line))));
  } finally {
    clearInterval(timer);
    print();
  }
  return 0;
}

/** Aborted by Ctrl-C or another termination signal. */
function untilSignal(): AbortSignal {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(name, () => {
      controller.abort();
    });
  }
  return controller.signal;
}

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('give a whole number');
  return Number(text);
}
