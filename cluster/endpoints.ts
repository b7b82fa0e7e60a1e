/** How a cluster is reached: its ports inside and published, the form of an address, and the options of a connection. Pure. */

export interface Endpoint {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** The ports in the containers, on the cluster's network. Raft listens on its published port. */
export const portsInside = {
  postgres: 5432,
  health: 8008,
  /** PgBouncer, in both poolers. */
  pool: 5432,
  /** Only in the pooler for writes. */
  session: 5433,
  /** The conventional port of PostgreSQL exporters. */
  exporter: 9187,
} as const;

/** The published ports of the first server, unless the settings choose others. */
export const defaultPorts = { postgres: portsInside.postgres, raft: 7001 } as const;

/** The distances of the other published ports, so that clusters with distinct server ports get distinct ones too. */
export const portOffsets = {
  /** From `postgresPort`. */
  pool: 1000,
  /** From `postgresPort`, so that the default cluster gets the conventional port. */
  exporter: portsInside.exporter - defaultPorts.postgres,
  /** From `postgresPort` to the first port that `start` tries for the status page. */
  page: portsInside.health - defaultPorts.postgres,
  /**
   * From the pool's port. Neighbouring clusters lie a few ports or a round number apart, and had chosen their ports
   * before there was a session address. So this is neither small nor round.
   */
  session: 345,
} as const;

/** The published port of server `id`, where `first` is that of server 1. */
export function serverPort(first: number, id: number): number {
  return first + id - 1;
}

/** The reverse of serverPort(). */
export function firstPort(port: number, id: number): number {
  return port - id + 1;
}

/** Where containers on the cluster's network reach `service` of the container `host`. */
export function insideEndpoint(service: keyof typeof portsInside, host: string): Endpoint {
  return { host, port: portsInside[service] };
}

/** Where this machine reaches a port that is published on `bindAddress`. Docker leaves that empty for all addresses. */
export function publishedEndpoint(bindAddress: string, port: number): Endpoint {
  if (bindAddress === '' || bindAddress === '0.0.0.0') return { host: '127.0.0.1', port };
  return { host: bindAddress === '::' ? '::1' : bindAddress, port };
}

/** @param ip in the form that Docker gives it */
export function isLoopback(ip: string): boolean {
  return /^(127\.|::1$|::ffff:7f)/.test(ip);
}

/** `host:port`, with an IPv6 address in brackets. */
export function addressOf({ host, port }: Endpoint): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The port of a `host:port`; undefined for other text. */
export function portOf(address: string): number | undefined {
  const port = /:(\d+)$/.exec(address)?.[1];
  return port === undefined ? undefined : Number(port);
}

/** A value of libpq's `target_session_attrs`. */
export type TargetSession = 'read-write' | 'prefer-standby';

/** Until a driver tries the next host. A paused or partitioned server accepts connections but never replies. */
export const connectTimeoutSeconds = 2;

/** For the URL of a driver that demands TLS by default, to a cluster that has none. */
export const sslMode = 'sslmode=disable';

/** libpq's options for a client that verifies the server by the CA in the file `authority`. */
export function verifyFull(authority: string): string {
  return `sslmode=verify-full&sslrootcert=${encodeURIComponent(authority).replaceAll('%2F', '/')}`;
}

/** Adds to the query of `url`. */
export function withOptions(url: string, options: string): string {
  return `${url}${url.includes('?') ? '&' : '?'}${options}`;
}

/**
 * The libpq URL of several servers. libpq tries them in order, and picks one that matches `session`.
 *
 * @param user the role, with `:` and the escaped password where it may be shown
 * @param database escaped
 */
export function serversUrl(
  user: string,
  endpoints: readonly Endpoint[],
  session: TargetSession | 'primary',
  { database = 'app', timesOut = true } = {},
): string {
  const query = `target_session_attrs=${session}${timesOut ? `&connect_timeout=${connectTimeoutSeconds}` : ''}`;
  return `postgresql://${user}@${endpoints.map(addressOf).join(',')}/${database}?${query}`;
}

/** Without a timeout: at the session address and the pools, a new connection waits for the next primary. */
export function endpointUrl(user: string, endpoint: Endpoint, database = 'app'): string {
  return `postgresql://${user}@${addressOf(endpoint)}/${database}`;
}
