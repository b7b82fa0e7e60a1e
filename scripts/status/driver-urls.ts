/** Connection strings for each client driver. Pure. */
import {
  addressOf,
  connectTimeoutSeconds,
  endpointUrl,
  serversUrl,
  sslMode,
  type Endpoint,
  type TargetSession,
} from '../../cluster/endpoints.js';

/** All servers, among which the driver chooses; the session address; or a transaction pool. */
export type Address = 'servers' | 'session' | 'pool';

export interface Target {
  /** @default servers */
  readonly address?: Address;
  readonly endpoints: readonly Endpoint[];
  readonly session: TargetSession;
  /** Password of role `app`, whose database is `app`. Undefined leaves it to the client. */
  readonly password: string | undefined;
}

const userInfo = (password: Target['password']) =>
  password === undefined ? 'app' : `app:${encodeURIComponent(password)}`;

const libpqUrl = ({ endpoints, session, password }: Target) => serversUrl(userInfo(password), endpoints, session);

const connectTimeout = `connect_timeout=${connectTimeoutSeconds}`;

/** For URL parsers that take only one host before the path. */
function hostsInQuery({ endpoints, session, password }: Target): string {
  const hosts = endpoints.map(({ host }) => host).join(',');
  const ports = endpoints.map(({ port }) => port).join(',');
  return `postgresql://${userInfo(password)}@/app?host=${hosts}&port=${ports}&target_session_attrs=${session}`;
}

function oneHostUrl({ endpoints: [first], password }: Target): string {
  if (first === undefined) throw new Error('a driver for one server needs one');
  return endpointUrl(userInfo(password), first);
}

function jdbcUrl({ endpoints, session, password }: Target): string {
  const type = session === 'read-write' ? 'primary' : 'preferSecondary';
  // By default, JDBC caches a server's role for ten seconds.
  const query = `targetServerType=${type}&hostRecheckSeconds=1&connectTimeout=${connectTimeoutSeconds}`;
  const login = password === undefined ? 'user=app' : `user=app&password=${encodeURIComponent(password)}`;
  return `jdbc:postgresql://${endpoints.map(addressOf).join(',')}/app?${login}&${query}`;
}

function npgsqlString({ address, endpoints, session, password }: Target): string {
  const login = password === undefined ? 'Username=app' : `Username=app;Password=${dotNetValue(password)}`;
  const common = `Host=${endpoints.map(addressOf).join(',')};${login};Database=app`;
  // Npgsql's DISCARD ALL would reach another client's server connection.
  if (address === 'pool') return `${common};No Reset On Close=true`;
  // Npgsql refuses Target Session Attributes with one host.
  if (endpoints.length === 1) return common;
  return `${common};Target Session Attributes=${session};Host Recheck Seconds=1;Timeout=${connectTimeoutSeconds}`;
}

/** Quoted where .NET's DbConnectionStringBuilder would otherwise read another value. */
function dotNetValue(text: string): string {
  return /[;"'\p{Cc}]|^[\s=]|\s$/u.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

const forAsyncpg = (url: string) => url.replace('postgresql:', 'postgresql+asyncpg:');

interface Forms {
  /** For the list of all servers. Absent if the driver takes only one host. */
  readonly servers?: (target: Target) => string;
  /** For one host that needs no choosing. @default oneHostUrl */
  readonly oneHost?: (target: Target) => string;
}

/** By the driver's common name. */
const forms = {
  libpq: { servers: libpqUrl },
  psycopg: { servers: libpqUrl },
  pgx: { servers: libpqUrl },
  // asyncpg mistakes connect_timeout for a server setting.
  asyncpg: { servers: (target) => libpqUrl(target).replace(/&connect_timeout=\d+/, '') },
  // lib/pq demands TLS by default.
  'lib/pq': {
    servers: (target) => `${hostsInQuery(target)}&${connectTimeout}&${sslMode}`,
    oneHost: (target) => `${oneHostUrl(target)}?${sslMode}`,
  },
  // For read-write, this driver checks a setting that standbys do not have.
  postgres: { servers: (target) => libpqUrl(target).replace('=read-write', '=primary') },
  'node-postgres': {},
  prisma: {},
  django: { servers: (target) => `${hostsInQuery(target)}&${connectTimeout}` },
  sqlalchemy: { servers: (target) => `${hostsInQuery(target)}&${connectTimeout}` },
  'sqlalchemy-asyncpg': {
    servers: (target) => forAsyncpg(hostsInQuery(target)),
    oneHost: (target) => forAsyncpg(oneHostUrl(target)),
  },
  jdbc: { servers: jdbcUrl, oneHost: jdbcUrl },
  npgsql: { servers: npgsqlString, oneHost: npgsqlString },
} satisfies Record<string, Forms>;

export type Driver = keyof typeof forms;

export const drivers = Object.keys(forms) as Driver[];

export function takesSeveralHosts(driver: Driver): boolean {
  return 'servers' in forms[driver];
}

/**
 * A driver that takes only one host gets the first endpoint.
 *
 * @throws Error when there is no endpoint
 */
export function driverUrl(driver: Driver, target: Target): string {
  if (target.endpoints.length === 0) throw new Error('no server publishes its port');
  const { oneHost = oneHostUrl, servers = oneHost }: Forms = forms[driver];
  return (target.address ?? 'servers') === 'servers' ? servers(target) : oneHost(target);
}
