/** Connection strings for each client driver. Pure. */
import { clientUrl, type TargetSession } from '../../cluster/topology.js';
import type { Endpoint } from '../access/docker.js';

export interface Target {
  readonly endpoints: readonly Endpoint[];
  readonly session: TargetSession;
  /** Password of role `app`, whose database is `app`. Undefined leaves it to the client. */
  readonly password: string | undefined;
}

/** Seconds for each server. A paused or partitioned server accepts the connection and never responds. */
const connectTimeoutSeconds = 2;

const userInfo = (password: Target['password']) =>
  password === undefined ? 'app' : `app:${encodeURIComponent(password)}`;

const libpqUrl = ({ endpoints, session, password }: Target) =>
  clientUrl(userInfo(password), endpoints.map(hostAndPort), session);

/** Connection string builders, by the driver's common name. */
const builders = {
  libpq: libpqUrl,
  psycopg: libpqUrl,
  pgx: libpqUrl,
  // asyncpg mistakes connect_timeout for a server setting.
  asyncpg: (target: Target) => libpqUrl(target).replace(/&connect_timeout=\d+/, ''),
  'lib/pq': ({ endpoints, session, password }: Target) => {
    const hosts = endpoints.map(({ host }) => host).join(',');
    const ports = endpoints.map(({ port }) => port).join(',');
    const query = `target_session_attrs=${session}&connect_timeout=${connectTimeoutSeconds}&sslmode=disable`;
    return `postgresql://${userInfo(password)}@/app?host=${hosts}&port=${ports}&${query}`;
  },
  // For read-write, this driver checks a setting that standbys do not have.
  postgres: (target: Target) => libpqUrl(target).replace('=read-write', '=primary'),
  // node-postgres supports only one host.
  'node-postgres': ({ endpoints: [first], password }: Target) => {
    if (first === undefined) throw new Error('a driver for one server needs one');
    return `postgresql://${userInfo(password)}@${hostAndPort(first)}/app`;
  },
  jdbc: ({ endpoints, session, password }: Target) => {
    const type = session === 'read-write' ? 'primary' : 'preferSecondary';
    // By default, JDBC caches a server's role for ten seconds.
    const query = `targetServerType=${type}&hostRecheckSeconds=1&connectTimeout=${connectTimeoutSeconds}`;
    const login = password === undefined ? 'user=app' : `user=app&password=${encodeURIComponent(password)}`;
    return `jdbc:postgresql://${endpoints.map(hostAndPort).join(',')}/app?${login}&${query}`;
  },
  npgsql: ({ endpoints, session, password }: Target) => {
    const hosts = endpoints.map(hostAndPort).join(',');
    const rest = `Target Session Attributes=${session};Host Recheck Seconds=1;Timeout=${connectTimeoutSeconds}`;
    const login = password === undefined ? 'Username=app' : `Username=app;Password=${password}`;
    return `Host=${hosts};${login};Database=app;${rest}`;
  },
} as const;

export type Driver = keyof typeof builders;

export const drivers = Object.keys(builders) as Driver[];

/** @throws Error when there is no endpoint */
export function driverUrl(driver: Driver, target: Target): string {
  if (target.endpoints.length === 0) throw new Error('no server publishes its port');
  return builders[driver](target);
}

function hostAndPort({ host, port }: Endpoint): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
