/** Connection strings for each client driver. Pure. */
import { clientFiles } from '../../cluster/tls.js';
import {
  addressOf,
  connectTimeoutSeconds,
  endpointUrl,
  serversUrl,
  sslMode,
  verifyFull,
  withOptions,
  type Endpoint,
  type TargetSession,
} from '../../cluster/endpoints.js';
import { UserError } from '../lib/errors.js';

/** All servers, among which the driver chooses; the session address; or a transaction pool. */
export type Address = 'servers' | 'session' | 'pool';

export interface Target {
  /** @default servers */
  readonly address?: Address;
  readonly endpoints: readonly Endpoint[];
  readonly session: TargetSession;
  /** @default app */
  readonly role?: string;
  /** @default app */
  readonly database?: string;
  /** Undefined leaves it to the client. */
  readonly password: string | undefined;
  /** The path of the CA's certificate, where the client runs. @default - the cluster has no TLS */
  readonly authority?: string | undefined;
  /** Where the client has its certificate and key, for a driver that takes them. @default - it has a password */
  readonly certificateDirectory?: string | undefined;
  /** Seconds, for a driver of which takesUserTimeout() holds. @default - the system's, about 15 minutes */
  readonly tcpUserTimeout?: number | undefined;
}

/** Where a driver differs from libpq. */
interface Dialect {
  readonly forWrites?: 'read-write' | 'primary';
  readonly timesOut?: boolean;
}

/** encodeURIComponent() leaves characters that end a word in a shell. */
const escaped = (name: string) =>
  encodeURIComponent(name).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

const userInfo = ({ role = 'app', password }: Target) =>
  password === undefined ? escaped(role) : `${escaped(role)}:${encodeURIComponent(password)}`;

/** node-postgres does not decode `$&+,/:;=@`, which a path may have as they are. */
const pathOf = ({ database = 'app' }: Target) =>
  escaped(database).replaceAll(/%(2[46BCF]|3[ABD]|40)/g, decodeURIComponent);

function libpqUrl(target: Target, { forWrites = 'read-write', timesOut = true }: Dialect = {}): string {
  const session = target.session === 'read-write' ? forWrites : target.session;
  return serversUrl(userInfo(target), target.endpoints, session, { database: pathOf(target), timesOut });
}

const connectTimeout = `connect_timeout=${connectTimeoutSeconds}`;

function serverOptions({ endpoints, session }: Target): string {
  const hosts = endpoints.map(({ host }) => host).join(',');
  const ports = endpoints.map(({ port }) => port).join(',');
  return `host=${hosts}&port=${ports}&target_session_attrs=${session}`;
}

const loginOptions = ({ role = 'app', password }: Target, userOption = 'user') =>
  `${userOption}=${escaped(role)}${password === undefined ? '' : `&password=${encodeURIComponent(password)}`}`;

/** For URL parsers that take only one host before the path. */
function hostsInQuery(target: Target): string {
  return `postgresql://${userInfo(target)}@/${pathOf(target)}?${serverOptions(target)}`;
}

/**
 * It has no `//`. Ruby refuses a login without a host there, and with nothing there, ActiveRecord 6.1 drops the hosts
 * of the query and connects to the local socket. The role is `username`, so that it replaces that of database.yml.
 */
function railsUrl(target: Target): string {
  const { database = 'app' } = target;
  return `postgresql:${escaped(database)}?${loginOptions(target, 'username')}&${serverOptions(target)}&${connectTimeout}`;
}

function oneHostUrl(target: Target): string {
  const [first] = target.endpoints;
  if (first === undefined) throw new Error('a driver for one server needs one');
  return endpointUrl(userInfo(target), first, pathOf(target));
}

function jdbcUrl(target: Target): string {
  const { endpoints, session, database = 'app' } = target;
  const type = session === 'read-write' ? 'primary' : 'preferSecondary';
  // By default, JDBC caches a server's role for ten seconds.
  const query = `targetServerType=${type}&hostRecheckSeconds=1&connectTimeout=${connectTimeoutSeconds}`;
  return `jdbc:postgresql://${endpoints.map(addressOf).join(',')}/${escaped(database)}?${loginOptions(target)}&${query}`;
}

function npgsqlString({ address, endpoints, session, role = 'app', database = 'app', password }: Target): string {
  const login = `Username=${dotNetValue(role)}${password === undefined ? '' : `;Password=${dotNetValue(password)}`}`;
  const common = `Host=${endpoints.map(addressOf).join(',')};${login};Database=${dotNetValue(database)}`;
  // Npgsql refuses Target Session Attributes with one host.
  if (address === 'pool' || endpoints.length === 1) return common;
  return `${common};Target Session Attributes=${session};Host Recheck Seconds=1;Timeout=${connectTimeoutSeconds}`;
}

/** Quoted where .NET's DbConnectionStringBuilder would otherwise read another value. */
function dotNetValue(text: string): string {
  return /[;"'\p{Cc}]|^[\s=]|\s$/u.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** It has no connect_timeout, because PDO appends its own. */
function pdoSource({ address = 'servers', ...target }: Target): string {
  const { endpoints, session, role = 'app', database = 'app', password } = target;
  return `pgsql:${pdoOptions({
    host: endpoints.map(({ host }) => host).join(','),
    port: endpoints.map(({ port }) => port).join(','),
    dbname: database,
    user: role,
    password,
    target_session_attrs: address === 'servers' ? session : undefined,
  })}`;
}

/** PDO turns each semicolon into a space, even within quotes, and gives the result to libpq. */
function pdoOptions(options: Readonly<Record<string, string | undefined>>): string {
  const written = Object.entries(options).flatMap(([name, value]) => {
    if (value === undefined) return [];
    if (value.includes(';'))
      throw new UserError(
        `PDO cannot read a semicolon in its option ${name}; change that value, or give pg_connect() the URL of --driver libpq`,
      );
    return `${name}=${/^[\w.,:/-]+$/.test(value) ? value : `'${value.replaceAll(/['\\]/g, '\\$&')}'`}`;
  });
  return written.join(';');
}

const forAsyncpg = (url: string) => url.replace('postgresql:', 'postgresql+asyncpg:');

type ClientPaths = Readonly<Record<keyof typeof clientFiles, string>>;

function pathsIn(directory: string): ClientPaths {
  return { certificate: `${directory}/${clientFiles.certificate}`, key: `${directory}/${clientFiles.key}` };
}

const withLibpqCertificate = (url: string, { certificate, key }: ClientPaths) =>
  withOptions(
    url,
    `sslcert=${encodeURIComponent(certificate)}&sslkey=${encodeURIComponent(key)}`.replaceAll('%2F', '/'),
  );

interface Forms {
  /** For the list of all servers. Absent if the driver takes only one host. */
  readonly servers?: (target: Target) => string;
  /** For one host that needs no choosing. @default oneHostUrl */
  readonly oneHost?: (target: Target) => string;
  /** Makes a connection string verify the server's certificate and name. @default - libpq's options */
  readonly verifying?: (text: string, authority: string) => string;
  /** The environment variable by which the driver has to be given the CA. @default - the string names it */
  readonly authorityVariable?: string;
  /** Makes a connection string present a client certificate. @default - libpq's options */
  readonly presenting?: (text: string, files: ClientPaths) => string;
  /** The driver has to be given a client certificate in another way. @default - the string names it */
  readonly certificateAdvice?: (files: ClientPaths) => string;
  /** The option without which the driver demands TLS. @default - it does not */
  readonly withoutTls?: string;
  /** Adds the options by which an open connection notices a dead machine. @default - its string takes none */
  readonly keepingAlive?: (text: string, target: Target) => string;
  /** What the driver needs beside its string, to get past a server that does not answer. @default - nothing to print */
  readonly silentServerAdvice?: string;
}

/** Seconds. The kernel of a live server answers each probe, however long a query runs. */
const keepalive = { idle: 5, interval: 1, count: 5 };

function libpqKeepalive({ tcpUserTimeout }: Target): string[] {
  const options = Object.entries(keepalive).map(([name, value]) => `keepalives_${name}=${value}`);
  const timeout = tcpUserTimeout === undefined ? [] : [`tcp_user_timeout=${tcpUserTimeout * 1000}`];
  return [...options, ...timeout];
}

const withLibpqKeepalive = (url: string, target: Target) => withOptions(url, libpqKeepalive(target).join('&'));
const withPdoKeepalive = (source: string, target: Target) => [source, ...libpqKeepalive(target)].join(';');

const onLibpq = { keepingAlive: withLibpqKeepalive };

/** By the driver's common name. */
const forms = {
  libpq: { servers: libpqUrl, ...onLibpq },
  psycopg: { servers: libpqUrl, ...onLibpq },
  // pgx would send libpq's keepalive options to the server.
  pgx: { servers: libpqUrl },
  // asyncpg mistakes connect_timeout for a server setting.
  asyncpg: { servers: (target) => libpqUrl(target, { timesOut: false }) },
  'lib/pq': { servers: (target) => `${hostsInQuery(target)}&${connectTimeout}`, withoutTls: sslMode },
  postgres: {
    // For read-write, this driver checks a setting that standbys do not have.
    servers: (target) => libpqUrl(target, { forWrites: 'primary' }),
    // It would send sslrootcert to the server as a setting.
    verifying: (url) => withOptions(url, 'sslmode=verify-full'),
    authorityVariable: 'NODE_EXTRA_CA_CERTS',
    certificateAdvice: ({ certificate, key }) =>
      `give it the option ssl, with the text of ${certificate} as cert and of ${key} as key`,
    keepingAlive: (url) => withOptions(url, `keep_alive=${keepalive.idle}`),
  },
  'node-postgres': {},
  // The client connects by node-postgres. The engine for migrations knows no verify-full, and reads its own two options.
  prisma: {
    verifying: (url, authority) => {
      const options = verifyFull(authority);
      return withOptions(url, `${options}&sslaccept=strict&sslcert=${options.replace(/.*=/, '')}`);
    },
  },
  django: { servers: (target) => `${hostsInQuery(target)}&${connectTimeout}`, ...onLibpq },
  sqlalchemy: { servers: (target) => `${hostsInQuery(target)}&${connectTimeout}`, ...onLibpq },
  'sqlalchemy-asyncpg': {
    servers: (target) => forAsyncpg(hostsInQuery(target)),
    oneHost: (target) => forAsyncpg(oneHostUrl(target)),
    // SQLAlchemy passes the options as arguments of asyncpg's connect(), which has none for a file.
    verifying: (url) => withOptions(url, 'ssl=verify-full'),
    authorityVariable: 'PGSSLROOTCERT',
    certificateAdvice: ({ certificate, key }) => `give the client PGSSLCERT=${certificate} and PGSSLKEY=${key}`,
  },
  rails: {
    servers: railsUrl,
    ...onLibpq,
    silentServerAdvice: 'use version 1.6 or later of the gem pg, or else the session address',
  },
  pdo: {
    servers: pdoSource,
    oneHost: pdoSource,
    verifying: (source, authority) => `${source};${pdoOptions({ sslmode: 'verify-full', sslrootcert: authority })}`,
    presenting: (source, { certificate, key }) => `${source};${pdoOptions({ sslcert: certificate, sslkey: key })}`,
    keepingAlive: withPdoKeepalive,
    silentServerAdvice: `give it the option PDO::ATTR_TIMEOUT => ${connectTimeoutSeconds}`,
  },
  jdbc: {
    servers: jdbcUrl,
    oneHost: jdbcUrl,
    presenting: (url, files) => withOptions(withLibpqCertificate(url, files), 'pemKeyAlgorithm=EC'),
    keepingAlive: (url) => withOptions(url, 'tcpKeepAlive=true'),
  },
  npgsql: {
    servers: npgsqlString,
    oneHost: npgsqlString,
    verifying: (text, authority) => `${text};SSL Mode=VerifyFull;Root Certificate=${dotNetValue(authority)}`,
    presenting: (text, { certificate, key }) =>
      `${text};SSL Certificate=${dotNetValue(certificate)};SSL Key=${dotNetValue(key)}`,
    keepingAlive: (text) =>
      `${text};Tcp Keepalive=true;Tcp Keepalive Time=${keepalive.idle};Tcp Keepalive Interval=${keepalive.interval}`,
  },
} satisfies Record<string, Forms>;

export type Driver = keyof typeof forms;

export const drivers = Object.keys(forms) as Driver[];

export function takesSeveralHosts(driver: Driver): boolean {
  return 'servers' in forms[driver];
}

/** Whether its string can have `tcp_user_timeout`. */
export function takesUserTimeout(driver: Driver): boolean {
  const { keepingAlive }: Forms = forms[driver];
  return keepingAlive === withLibpqKeepalive || keepingAlive === withPdoKeepalive;
}

/** The environment variable that has to name the CA's file; undefined if the driver's URL does. */
export function authorityVariableOf(driver: Driver): string | undefined {
  const { authorityVariable }: Forms = forms[driver];
  return authorityVariable;
}

/** How `driver` gets the client certificate in `directory`; undefined if its URL names that. */
export function certificateAdviceFor(driver: Driver, directory: string): string | undefined {
  const { certificateAdvice }: Forms = forms[driver];
  return certificateAdvice?.(pathsIn(directory));
}

/** What `driver` needs beside its list of servers, to get past one that does not answer. */
export function silentServerAdviceFor(driver: Driver): string | undefined {
  const { silentServerAdvice }: Forms = forms[driver];
  return silentServerAdvice;
}

/**
 * A driver that takes only one host gets the first endpoint.
 *
 * @throws Error when there is no endpoint
 * @throws UserError when the driver's form cannot hold a value
 */
export function driverUrl(driver: Driver, target: Target): string {
  const form: Forms = forms[driver];
  const text = stringOf(form, target);
  return form.keepingAlive?.(text, target) ?? text;
}

/** For a reader that is not known: many drivers send an option that they lack to the server. @throws as driverUrl */
export function plainUrl(target: Target): string {
  return stringOf(forms.libpq, target);
}

function stringOf(form: Forms, target: Target): string {
  const { presenting = withLibpqCertificate, certificateAdvice } = form;
  const { certificateDirectory: directory } = target;
  const text = withoutCertificate(form, target);
  return directory === undefined || certificateAdvice !== undefined ? text : presenting(text, pathsIn(directory));
}

function withoutCertificate(
  { oneHost = oneHostUrl, servers = oneHost, verifying, withoutTls }: Forms,
  target: Target,
): string {
  if (target.endpoints.length === 0) throw new Error('no server publishes its port');
  const { address = 'servers', authority } = target;
  const text = address === 'servers' ? servers(target) : oneHost(target);
  if (authority !== undefined) return verifying?.(text, authority) ?? withOptions(text, verifyFull(authority));
  return withoutTls === undefined ? text : withOptions(text, withoutTls);
}
