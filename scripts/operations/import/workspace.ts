/**
 * The temporary container in which an import runs PostgreSQL's programs. It is on its machine's own network, so it
 * reaches the old server at the address that the machine would use, even at localhost.
 *
 * Passwords get there through standard input, and lie in files in memory. So no process list, no description of the
 * container and no disk has them.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { commandName } from '../../../base/commands.mjs';
import { portsInside, type Endpoint } from '../../../cluster/endpoints.js';
import { networkName } from '../../../cluster/topology.js';
import { answeringObjects } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { memoryDirectory, volumeDirectory } from '../../access/image/paths.js';
import type { Live } from '../../access/open.js';
import { readRows, runProgram, type Session } from '../../access/programs.js';
import { runArguments } from '../../access/temporary-container.js';
import type { NodeView } from '../../access/view.js';
import { superuserPassword } from '../../catalog/session.js';
import { collectErrors } from '../../lib/child-errors.js';
import { waitForExit } from '../../lib/command.js';
import { isRefusal, messageOf, unlessInterrupted, UserError } from '../../lib/errors.js';
import { namesFile, parameterVariables, serverText } from './address.js';
import { findPrimary, tryFindPrimary } from './primary.js';
import type { OldAddress, Workspace } from './types.js';

export interface OldLogin {
  readonly address: OldAddress;
  /** Empty for a server that asks for none. */
  readonly password: string;
}

/** The old server does not answer, or refuses the login. */
export class OldLoginError extends UserError {}

/** Those of our sessions' settings that not every old server has, with the version that has added each. */
const newSettings = { idle_session_timeout: 140_000, event_triggers: 170_000, transaction_timeout: 170_000 };

const unknownTo = (version: number) =>
  Object.entries(newSettings).flatMap(([name, since]) => (version < since ? name : []));

/**
 * Runs `work` with a workspace. The container and all programs in it end with `work`, or with this process.
 *
 * @throws UserError if the old server cannot be reached, or the login is no superuser there
 */
export async function withWorkspace<T>(
  live: Live,
  old: OldLogin,
  end: AbortSignal,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const { engine, image } = await choosePlace(live);
  const name = `${live.prefix}-import-${randomBytes(4).toString('hex')}`;
  const command = ['--', 'sh', '-c', 'echo ready && exec cat >/dev/null'];
  // Docker removes a volume without a name together with its container
  const setup = { image, name, network: 'host', volumes: [volumeDirectory], entrypoint: 'tini', command };
  const child = engine.spawn(runArguments(setup), { detached: true });
  const errors = collectErrors(child);
  const ended = waitForExit(child);
  child.stdin.on('error', () => undefined);
  try {
    const hasStarted = await Promise.race([once(child.stdout, 'data').then(() => true), ended.then(() => false)]);
    if (!hasStarted) throw new UserError(`the container for PostgreSQL's programs does not start: ${errors()}`);
    const inside: Session = { engine, container: name, end };
    return await work({
      old: await openOld(inside, old),
      directory: volumeDirectory,
      toPrimary: primaryOpener(live, inside),
    });
  } finally {
    child.stdin.end();
    child.stdout.resume();
    // a machine that has died never answers
    const limit = setTimeout(() => child.kill('SIGKILL'), 30_000);
    await ended.finally(() => {
      clearTimeout(limit);
    });
  }
}

/** The primary's machine. Any other will do without a primary, because the old database must then still be reopened. */
async function choosePlace(live: Live): Promise<{ engine: Engine; image: string }> {
  const primary = await tryFindPrimary(live).catch(unlessInterrupted);
  const { containers } = await answeringObjects(live.prefix, live.docker);
  const server = containers.find(({ container }) => container === primary?.container) ?? containers[0];
  if (server?.image === undefined)
    throw new UserError(`no server of cluster ${live.prefix} was found; ${commandName('status')} tells why`);
  const engine = live.docker.engineOf(server.container);
  await engine.open();
  return { engine, image: server.image };
}

/** @returns the path of a new file that only the container's user can read */
async function storeSecret(session: Session, content: string): Promise<string> {
  const path = `${memoryDirectory}/${randomBytes(8).toString('hex')}`;
  await runProgram({ session, command: ['sh', '-c', 'umask 077 && cat >"$0"', path] }, content);
  return path;
}

async function storePassword(session: Session, password: string): Promise<string> {
  return storeSecret(session, `*:*:*:*:${password.replace(/[\\:]/g, '\\$&')}\n`);
}

/** @throws UserError if a file that the URL names cannot be read */
export function readParameterFile(name: string, path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new UserError(`${name} in the old server's URL cannot be read (${messageOf(error)}); correct the path`);
  }
}

async function openOld(inside: Session, { address, password }: OldLogin): Promise<Session> {
  const variables: Record<string, string> = {
    PGHOST: address.host,
    PGPORT: String(address.port),
    PGUSER: address.user,
    PGPASSFILE: await storePassword(inside, password),
    PGCONNECT_TIMEOUT: '20',
  };
  for (const [name, variable] of Object.entries(parameterVariables)) {
    const value = address.parameters[name];
    if (value !== undefined)
      variables[variable] = namesFile(name, value) ? await storeSecret(inside, readParameterFile(name, value)) : value;
  }
  const old = { ...inside, database: address.database, variables };
  const [server] = await readRows<{ version: number; isSuperuser: boolean }>(
    { ...old, login: address.user, unknownSettings: unknownTo(0) },
    `select current_setting('server_version_num')::int as version, rolsuper as "isSuperuser" from pg_roles where rolname = session_user`,
  ).catch((error: unknown) => {
    throw isRefusal(error) ? new OldLoginError(loginProblem(address, inside.engine, error.message)) : error;
  });
  if (server?.isSuperuser !== true)
    throw new UserError(
      `${JSON.stringify(address.user)} is no superuser of ${serverText(address)}; name a superuser in the URL, because only a superuser can read everything and lock the clients out`,
    );
  return { ...old, unknownSettings: unknownTo(server.version) };
}

function loginProblem(address: OldAddress, { machine, name }: Engine, problem: string): string {
  // libpq tries with and without TLS, and names a file that the user has never seen
  const attempts = problem.replace(/^.*?psql: error: /s, '').split('; ');
  const cause = [...new Set(attempts.filter((line) => !line.startsWith('password retrieved from')))].join('; ');
  const from = machine === undefined ? "Docker's machine" : name;
  const fix = /password/.test(cause)
    ? 'type its password when you are asked, or put it into the variable PGPASSWORD'
    : `the URL must lead from ${from} to the server itself, and not to a pooler`;
  return `the login at ${serverText(address)} failed (${cause}); ${fix}`;
}

function primaryOpener(live: Live, inside: Session): Workspace['toPrimary'] {
  return async (database, login) => {
    const primary = await findPrimary(live, inside.end);
    const [endpoint, passwords] = await Promise.all([
      endpointFrom(inside.engine, live, primary),
      // after findPrimary(), whose login replaces an outdated password
      storePassword(inside, login?.password ?? superuserPassword(live)),
    ]);
    if (endpoint === undefined)
      throw new UserError(`${primary.container} has no address; ${commandName('status')} tells why`);
    const variables = {
      PGHOST: endpoint.host,
      PGPORT: String(endpoint.port),
      PGPASSFILE: passwords,
      PGCONNECT_TIMEOUT: '20',
    };
    return { ...inside, database, variables, ...(login && { login: login.name }) };
  };
}

/** On its own machine a server is reached directly, because Docker's proxy of a published port would copy every byte. */
async function endpointFrom(engine: Engine, live: Live, server: NodeView): Promise<Endpoint | undefined> {
  if (live.docker.engineOf(server.container) !== engine) return server.endpoint;
  const format = `{{with index .NetworkSettings.Networks "${networkName(live.prefix)}"}}{{.IPAddress}}{{end}}`;
  const [host] = (await engine.rows(['container', 'inspect', '--format', format, server.container])).flat();
  return host === undefined ? server.endpoint : { host, port: portsInside.postgres };
}
