/** The setting `pooler` and the containers that it declares. Pure. */
import type { z } from 'zod';
import { portOffsets } from './endpoints.js';
import { numberBetween, objectLike, optional } from './settings/types.js';

const settings = objectLike('{"port": 6432}, or true', {
  port: numberBetween(1, 65534, 'the port for writes, before the one for reads').optional().meta({
    description: 'Port for writes on this machine; the next one is for reads',
    propDefault: '6432, or 1000 above `postgresPort`',
  }),
  sessionPort: numberBetween(1, 65535, 'the port of the session address').optional().meta({
    description: 'Port of the session address on this machine',
    propDefault: '6777, or 345 above `port`',
  }),
  connections: numberBetween(1, 10_000, "the server's connections for each role and database")
    .default(20)
    .describe('Connections to a server for each role and database'),
});

export const poolerSettings = optional(settings.meta({ title: 'PgraftPooler' }));

export type PoolerSettings = Readonly<z.output<typeof settings>>;

/** Where a pooler routes its clients: to the primary for writes, or to the standbys for reads. */
export type Leads = 'primary' | 'standby';

/** `free`: another cluster of the app has the default port. */
export type SessionChoice = 'default' | 'free';

export interface PoolerSpec {
  /** `rw` or `ro`. */
  readonly name: string;
  readonly container: string;
  readonly leads: Leads;
  /** On the host. */
  readonly port: number;
  /** The session address on the host. Only the pooler for writes has one. */
  readonly sessionPort?: number | undefined;
  /** How the construct has chosen `sessionPort`. @default - it had no choice */
  readonly sessionChoice?: SessionChoice | undefined;
  /** The id of its machine. @default - the cluster has no `hosts` */
  readonly machine?: number | undefined;
}

/**
 * The poolers of a cluster, none unless `pooler` is set.
 *
 * @param reserved the cluster's other ports, which the default session port avoids
 */
export function poolersOf(
  {
    prefix,
    postgresPort,
    pooler,
  }: {
    readonly prefix: string;
    readonly postgresPort: number;
    readonly pooler?: PoolerSettings | undefined;
  },
  reserved: readonly number[] = [],
): PoolerSpec[] {
  if (pooler === undefined) return [];
  const { port = postgresPort + portOffsets.pool, sessionPort = defaultSessionPort(port, reserved) } = pooler;
  return [
    { name: 'rw', container: `${prefix}-rw`, leads: 'primary', port, sessionPort },
    { name: 'ro', container: `${prefix}-ro`, leads: 'standby', port: port + 1 },
  ];
}

/** Never invalid, so that settings without a session port stay valid whatever their other ports are. */
export function defaultSessionPort(poolerPort: number, reserved: readonly number[]): number {
  for (let distance = portOffsets.session; ; distance += portOffsets.session) {
    const candidates = [poolerPort + distance, poolerPort - distance];
    const free = candidates.find((port) => port >= 1024 && port <= 65535 && !reserved.includes(port));
    if (free !== undefined) return free;
  }
}
