/** npm run psql: a session as superuser, on the primary unless a server is named. */
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { waitForExit } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import type { Docker } from '../access/docker.js';
import { withLive } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import { sessionOptions } from '../access/sql.js';
import { pickNode, pickPrimary } from '../access/view.js';
import { runIn } from '../access/image/client.js';
import { postgresCommands } from '../access/ask-server.js';

export const command = openCommand('psql')
  .description('Open psql as the superuser, on the primary or on the server that you name.')
  .usage('[server] [-- psql arguments]')
  .argument('[server]', "the server's name (replica1), container or id")
  .argument('[psql...]', 'arguments for psql, after --')
  .addHelpText('after', `\nExample: ${commandName('psql', 'replica1')} -- -c "select pg_is_in_recovery()"`);

export async function run(): Promise<number> {
  const { given, rest } = split(command.args, process.argv);
  const settings = loadSettings(projectDirectory);
  const { container, engine, options } = await withLive(settings, async (live) => {
    const view = await readExistingCluster(live, { askEntryPoint: false, askWorker: true });
    const server = given === undefined ? pickPrimary(view) : pickNode(view.nodes, given);
    const { container } = server;
    return { container, engine: live.docker.engineOf(container), options: await loginOptions(container, live.docker) };
  });
  const environment = options === '' ? [] : [`PGOPTIONS=${options}`];
  return waitForExit(engine.attach(container, ['psql', '-U', 'postgres', ...rest], environment));
}

/** Server, database or role settings can block every login. Override them then, so that the user can fix them. */
async function loginOptions(container: string, docker: Docker): Promise<string> {
  const login = async (options: string) =>
    runIn(docker, container, postgresCommands.logIn(options), { deadline: 10_000 });
  const usual = await login('');
  if (usual.ok || !(await login(sessionOptions)).ok) return '';
  console.error(`${container} refuses logins with its settings (${usual.problem}): this session has its own`);
  return sessionOptions;
}

/** commander returns one list. The argument before `--` names the server, and the rest goes to psql. */
function split(
  args: readonly string[],
  argv: readonly string[],
): { given: string | undefined; rest: readonly string[] } {
  const dashes = argv.indexOf('--');
  const rest = dashes === -1 ? [] : argv.slice(dashes + 1);
  const before = args.slice(0, args.length - rest.length);
  if (before.length > 1)
    throw new UserError(`"${before[1] ?? ''}" is one argument too many; put psql's arguments after --`);
  return { given: before[0], rest };
}
