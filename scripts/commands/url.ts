/** npm run url: prints a role's connection URL with its password. No other command prints a secret. */
import { dirname } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { commandName } from '../../base/commands.mjs';
import { poolersRefuse } from '../../cluster/access.js';
import { shownName } from '../../cluster/catalog.js';
import { forContainers, namedPooler, namedServer, type Naming } from '../../cluster/client-hosts.js';
import { insideEndpoint, type Endpoint } from '../../cluster/endpoints.js';
import { isActive } from '../../cluster/hosts.js';
import { reportReplicasAmong, withoutReportReplicas } from '../../cluster/report-replicas.js';
import { readCount } from '../../cluster/settings/duration.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { authorityFile, credentialsDirectory } from '../../cluster/tls.js';
import { cut, openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { creatingCommand } from '../lib/own-stack.js';
import { writeClientFiles } from '../state/client-files.js';
import { changedPassword, isPlaceholder, unknownPassword, type Secrets } from '../state/secrets.js';
import { authorityPath, isInForce, writeAuthority, type TlsState } from '../state/tls-state.js';
import {
  authorityVariableOf,
  certificateAdviceFor,
  drivers,
  driverUrl,
  plainUrl,
  silentServerAdviceFor,
  takesSeveralHosts,
  takesUserTimeout,
  type Address,
  type Driver,
  type Target,
} from '../status/driver-urls.js';
import { answeringObjects, type ClusterObjects, type Container, type Pooler } from '../access/docker.js';
import { withLive, type Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import { borrowSecrets, ofCommand } from '../access/recover-secrets.js';
import { readAccess } from '../access/server-access.js';
import { findTls, mayHaveTls } from '../access/server-tls.js';
import { tryApplication } from '../access/sql.js';
import { primaryOf } from '../access/view.js';
import { clientIdentity } from '../catalog/client-certificate.js';
import { findLogin } from '../catalog/find-login.js';
import { isCertificateSecret, unknownRolePassword } from '../catalog/passwords.js';
import { readNaming } from '../operations/clients/read-naming.js';

interface Options {
  readonly readOnly?: boolean;
  readonly report?: boolean;
  readonly driver?: Driver;
  readonly container?: boolean;
  readonly pooler?: boolean;
  readonly session?: boolean;
  readonly ca?: string;
  readonly tcpUserTimeout?: number;
  readonly role?: string;
  readonly database?: string;
}

/** Milliseconds. */
const deadlines = { tls: 5_000 };

export const command = openCommand('url')
  .description(
    'Print the URL with which an application connects to the primary. The URL includes the password. By default it lists all servers, so it needs libpq or another driver that accepts several hosts.',
  )
  .option('--role <name>', 'log in as this role instead of the role app')
  .option(
    '--database <name>',
    "connect to this database; by default, the one with the role's name, or else the only one that the role was given",
  )
  .option('--read-only', 'print the URL for reads, which prefers the standbys')
  .option('--report', 'print the URL for long queries, which leads only to the report replicas')
  .option('--driver <name>', `print the form that this driver needs: ${drivers.join(', ')}`, driverName)
  .option('--container', "print the URL for a client in a container on the cluster's Docker network")
  .option(
    '--session',
    'print a URL with one host, which passes connections on to the primary; with hosts, that address is lost with its machine unless you put a load balancer in front',
  )
  .option('--pooler', 'print the URL of the transaction pool, for many short connections')
  .option('--ca <path>', "with TLS: the path at which the client has its copy of the cluster's ca.crt")
  .option(
    '--tcp-user-timeout <seconds>',
    'with a --driver that uses libpq: close the connection if the server accepts no data for this long; that also ends a COPY that waits for a lock',
    seconds,
  )
  .addHelpText('after', '\ndocs/guide/clients.md says which URL to choose, and what each driver does at a failover.');

export async function run(): Promise<number> {
  const wanted = readOptions();
  const { readOnly, driver, isDriverGiven, pooled, wantsSession, role, database, tcpUserTimeout } = wanted;
  if (wanted.report && (wantsSession || pooled))
    command.error(`error: no pooler leads to a report replica; leave out ${pooled ? '--pooler' : '--session'}`);
  if (wantsSession && pooled) command.error('error: --session and --pooler are two addresses; choose one of them');
  if (wantsSession && readOnly)
    command.error(
      'error: the session address leads only to the primary; for reads leave out --session, or use --pooler',
    );
  if (tcpUserTimeout !== undefined && !(isDriverGiven && takesUserTimeout(driver)))
    command.error(
      `error: --tcp-user-timeout is an option of libpq; give one of ${drivers.filter(takesUserTimeout).join(', ')} as --driver`,
    );
  const settings = loadSettings(projectDirectory);
  return withLive(settings, async (live) => {
    const { docker, secrets, prefix } = live;
    const objects = await answeringObjects(prefix, docker);
    const { containers, poolers = [] } = objects;
    if (containers.length === 0)
      throw new UserError(`there is no cluster ${prefix}; ${creatingCommand(prefix)} makes one`);
    if (secrets === undefined)
      throw new UserError(`cluster ${prefix} has no secrets yet; ${creatingCommand(prefix)} finishes it`);
    const address = chooseAddress(await poolersServing(poolers, live, wanted), wanted);
    const pooler = address === 'servers' ? undefined : poolerAmong(poolers, prefix, wanted);
    const tls = await tlsInForce(containers, live);
    const naming = await readNaming(live, objects, tls);
    const endpoints =
      address === 'servers' || pooler === undefined
        ? await serverEndpoints(objects, live, { ...wanted, naming })
        : [poolerEndpoint(address, pooler, live, { ...wanted, naming })];
    const session = readOnly ? 'prefer-standby' : 'read-write';
    const published = containers.flatMap(({ postgres }) => postgres ?? []);
    const authority = authorityForClient(tls, prefix, wanted);
    const login =
      role === 'app' && (database ?? 'app') === 'app' ? undefined : await roleLogin(wanted, live, authority);
    const password =
      role === 'app' ? await applicationPassword(secrets, published, live, authority !== undefined) : login?.password;
    const target: Target = { address, endpoints, session, ...login, password, authority, tcpUserTimeout };
    const advice = endpoints.length > 1 ? silentServerAdviceFor(driver) : undefined;
    if (advice !== undefined) console.error(`so that ${driver} passes over a server that does not answer, ${advice}`);
    console.log(isDriverGiven ? driverUrl(driver, target) : plainUrl(target));
    return 0;
  });
}

async function applicationPassword(secrets: Secrets, published: readonly Endpoint[], live: Live, hasTls: boolean) {
  const { docker, prefix } = live;
  const attempt = async (password: string) =>
    isPlaceholder(password) ? 'unknown' : tryApplication(published, password, docker, hasTls);
  const cached = secrets.application_password;
  const outcome = await attempt(cached);
  if (outcome === 'accepted') return cached;
  // servers that gave no answer to the login would be waited for again
  const withVerifiers = outcome === 'refused' || isPlaceholder(cached);
  const password =
    (await borrowSecrets(docker, prefix, { ...ofCommand, withVerifiers }))?.application_password ?? cached;
  if (isPlaceholder(password)) {
    console.error(`this URL has no password: ${unknownPassword(prefix)}`);
    return undefined;
  }
  if ((password === cached ? outcome : await attempt(password)) === 'refused')
    console.error(`this URL has a former password: ${changedPassword(prefix)}`);
  return password;
}

async function roleLogin(wanted: Wanted, live: Live, authority: string | undefined) {
  const { role } = wanted;
  const { database, password, hasCertificate, isFromStandby } = await findLogin(role, wanted.database, live);
  if (isFromStandby)
    console.error('no server accepts writes: this URL is from a standby, which may lack a recent rotation');
  if (hasCertificate === true) {
    const certificateDirectory = await certificateForClient(password, wanted, { prefix: live.prefix, authority });
    return { role, database, password: undefined, certificateDirectory };
  }
  if (password === undefined && role !== 'app') console.error(`this URL has no password: ${unknownRolePassword(role)}`);
  return { role, database, password };
}

/** The directory in which the client finds its certificate. Writes this machine's copy, unless a volume has it. */
async function certificateForClient(
  secret: string | undefined,
  { role, driver, pooled, inside, ca }: Wanted,
  { prefix, authority }: { readonly prefix: string; readonly authority: string | undefined },
): Promise<string> {
  const refusal = (rest: string) => new UserError(`role ${shownName(role)} logs in by a client certificate, ${rest}`);
  if (pooled) throw refusal('which a pool cannot pass on to PostgreSQL; use --session, or leave out --pooler');
  if (authority === undefined) throw refusal(`and cluster ${prefix} has no TLS; set tls to true, and deploy`);
  if (!isCertificateSecret(secret))
    throw refusal(`whose key is not known here; ${commandName('rotate-password')} with that role gives it a new one`);
  // its engine reads sslcert as the CA, and its client as the certificate
  if (driver === 'prisma')
    throw refusal(
      'which no URL of prisma can name; give its adapter that of --driver node-postgres, and migrate as a role with a password',
    );
  const own =
    inside && ca === undefined ? undefined : writeClientFiles(prefix, role, await clientIdentity(role, secret));
  const directory = ca === undefined ? (own ?? credentialsDirectory) : dirname(ca);
  if (ca !== undefined)
    console.error(`copy the files in ${own} to ${directory}; only the client's user may read the key`);
  const advice = certificateAdviceFor(driver, directory);
  if (advice !== undefined) console.error(`${driver} takes no client certificate in its URL: ${advice}`);
  return directory;
}

async function tlsInForce(containers: readonly Container[], { prefix, docker }: Live): Promise<TlsState | undefined> {
  const servers = containers.filter(({ status }) => status === 'running').map(({ container }) => container);
  const endpoints = containers.flatMap(({ postgres }) => postgres ?? []);
  const asks = await mayHaveTls(prefix, docker, endpoints);
  const { state, silent = [] } = asks ? await findTls(prefix, docker, { servers, deadline: deadlines.tls }) : {};
  if (state === undefined && silent.length > 0 && silent.length === servers.length)
    console.error('this URL is for a cluster without TLS: no server answers whether this one has it');
  return isInForce(state) ? state : undefined;
}

/** The path by which the client finds the CA; undefined without TLS. Writes this machine's copy if it is missing. */
function authorityForClient(state: TlsState | undefined, prefix: string, { inside, driver, ca }: Wanted) {
  if (state === undefined) {
    if (ca === undefined) return undefined;
    throw new UserError(`--ca ${cut(ca)}: cluster ${prefix} has no TLS; leave it out, or set tls to true and deploy`);
  }
  writeAuthority(prefix, state);
  const path = ca ?? (inside ? `${credentialsDirectory}/${authorityFile}` : authorityPath(prefix));
  const variable = authorityVariableOf(driver);
  if (variable !== undefined) console.error(`${driver} takes no CA in its URL: give the client ${variable}=${path}`);
  return path;
}

type Wanted = ReturnType<typeof readOptions>;
type Named = Wanted & { readonly naming: Naming };

function readOptions() {
  const {
    readOnly = false,
    report = false,
    driver,
    container = false,
    pooler = false,
    session = false,
    role = 'app',
    ...rest
  } = command.opts<Options>();
  const address = { readOnly: readOnly || report, report, inside: container, pooled: pooler, wantsSession: session };
  return { ...rest, ...address, driver: driver ?? 'libpq', isDriverGiven: driver !== undefined, role };
}

/** None if they refuse the role. @throws UserError when the wanted URL could not work then */
async function poolersServing(poolers: readonly Pooler[], { prefix, docker }: Live, wanted: Wanted) {
  const { role, pooled, wantsSession, inside } = wanted;
  if (poolers.length === 0 || role === 'app') return poolers;
  if (!poolersRefuse(await readAccess(prefix, docker), role, 'session')) return poolers;
  const cause = `the poolers refuse role ${shownName(role)}, whose allowFrom does not cover the cluster's`;
  if (pooled || wantsSession) throw new UserError(`${cause}; leave out ${pooled ? '--pooler' : '--session'}`);
  if (inside && docker.machines !== undefined)
    throw new UserError(
      `${cause}. A server cannot tell other containers on the cluster's machines from the poolers, so it refuses that role to them as well; leave out --container, and connect from a computer that is not one of the cluster's machines`,
    );
  return [];
}

function chooseAddress(poolers: readonly Pooler[], { readOnly, driver, pooled, wantsSession }: Wanted): Address {
  if (pooled) return 'pool';
  if (wantsSession) return 'session';
  // a single server would be the wrong one after the next change of the primary
  const needsOne = !takesSeveralHosts(driver) && !readOnly;
  return needsOne && poolers.some(({ session }) => session !== undefined) ? 'session' : 'servers';
}

/** With `hosts`, a machine that is down now is listed too, and one that is leaving is not. */
async function serverEndpoints(
  { containers, machines }: ClusterObjects,
  live: Live,
  wanted: Named,
): Promise<Endpoint[]> {
  const { driver, inside, naming } = wanted;
  const port = containers[0]?.postgres?.port;
  const avoided = avoidedServers(containers, wanted);
  if (machines !== undefined && port !== undefined && takesSeveralHosts(driver) && !wanted.report)
    return machines
      .filter((machine) => isActive(machine) && !avoided.includes(machine.id))
      .map((machine) => namedServer(naming, { host: machine.address, port }, machine));
  const usable = containers.filter(({ node }) => !avoided.includes(node));
  if (wanted.report && usable.length === 0)
    throw new UserError(
      `--report needs a report replica (a standby for long queries), and none was found in cluster ${live.prefix}; ` +
        `add a server's number to the setting reportReplicas, and deploy. If you have deployed one, ${commandName('status')} shows its state`,
    );
  const servers = takesSeveralHosts(driver) ? usable : [await serverNow(usable, live, wanted)];
  return servers.flatMap(({ container, postgres }) => {
    const { machine } = live.docker.engineOf(container);
    const outside = postgres && namedServer(naming, postgres, machine);
    if (!inside || machine !== undefined) return outside ?? [];
    const own = insideEndpoint('postgres', container);
    return forContainers(naming, own, outside ?? own);
  });
}

/** Their ids. Writes avoid no server, because a recovery may have made a report replica the primary. */
function avoidedServers(containers: readonly Container[], { readOnly, report }: Wanted): number[] {
  const others = withoutReportReplicas(containers);
  if (report) return others.map(({ node }) => node);
  return readOnly && others.length > 0 ? reportReplicasAmong(containers).map(({ node }) => node) : [];
}

function poolerAmong(poolers: readonly Pooler[], prefix: string, { readOnly }: Wanted): Pooler {
  const pooler = poolers.find(({ leads }) => leads === (readOnly ? 'standby' : 'primary'));
  if (pooler === undefined)
    throw new UserError(
      `this cluster has no poolers; set pooler to true (PGRAFT_POOLER=true), then ${creatingCommand(prefix)}`,
    );
  return pooler;
}

function poolerEndpoint(
  service: 'session' | 'pool',
  pooler: Pooler,
  { prefix, docker }: Live,
  { inside, naming }: Named,
): Endpoint {
  const { container, leads } = pooler;
  const published = service === 'session' ? pooler.session : pooler.postgres;
  if (published === undefined) {
    const lack = service === 'session' ? 'is of a version without the session address' : 'publishes no port';
    throw new UserError(`${container} ${lack}; ${creatingCommand(prefix)} replaces it`);
  }
  const { machine } = docker.engineOf(container);
  const outside = namedPooler(naming, published, machine);
  if (inside)
    return forContainers(naming, insideEndpoint(service, `${prefix}-${leads === 'primary' ? 'rw' : 'ro'}`), outside);
  if (machine !== undefined && outside.host !== naming.clusterName)
    console.error(
      published.host === machine.address
        ? `this URL depends on machine ${machine.id}. Each machine has that port: put the name of your load balancer into tls.names`
        : "this URL is for clients on the cluster's machines: each reaches its own machine's pooler by it",
    );
  return outside;
}

function seconds(text: string): number {
  const count = readCount(text, 's') ?? 0;
  if (Number.isInteger(count) && count >= 1 && count <= 99_999) return count;
  throw new InvalidArgumentError('write whole seconds from 1 to 99999, such as 10, 10s or 2m');
}

function driverName(text: string): Driver {
  const known = drivers.find((name) => name === text.toLowerCase());
  if (known === undefined)
    throw new InvalidArgumentError(`${cut(text)} is not known here; choose ${drivers.join(', ')}`);
  return known;
}

/** The server that currently has the wanted role, for a driver that takes only one host. */
async function serverNow(containers: readonly Container[], live: Live, wanted: Wanted): Promise<Container> {
  const view = await readExistingCluster(live, { askEntryPoint: false, askWorker: true });
  const primary = primaryOf(view)?.id;
  const usable = view.nodes.filter(({ id }) => containers.some(({ node }) => node === id));
  const standby = usable.find(({ id, postgres }) => id !== primary && postgres.accepting)?.id;
  const id = wanted.readOnly ? (standby ?? primary) : primary;
  const server = containers.find(({ node }) => node === id) ?? (wanted.report ? containers[0] : undefined);
  if (server === undefined) throw new UserError(`no server accepts writes now; ${commandName('status')} tells why`);
  if (containers.length > 1 && !wanted.report) console.error(noFailover(server, wanted));
  return server;
}

function noFailover({ container }: Container, { readOnly, driver }: Wanted): string {
  const follows = commandName('url', `--driver ${driver}`, readOnly ? '--pooler --read-only' : '--session');
  return (
    `${driver} takes only one host: this URL stays with ${container} after a failover or switchover. ` +
    `With pooler set to true, ${follows} prints one that follows the ${readOnly ? 'standbys' : 'primary'}`
  );
}
