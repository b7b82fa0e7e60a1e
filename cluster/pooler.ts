/** The setting `pooler` and the containers that it declares. Pure. */
import type { z } from 'zod';
import { numberBetween, objectLike, optional } from './settings/types.js';

const settings = objectLike('{"port": 6432}, or true', {
  port: numberBetween(1, 65534, 'the port for writes, before the one for reads').optional(),
  connections: numberBetween(1, 10_000, "the server's connections for each role and database").default(20),
});

export const poolerSettings = optional(settings);

export type PoolerSettings = Readonly<z.output<typeof settings>>;

/** Where a pooler routes its clients: to the primary for writes, or to the standbys for reads. */
export type Leads = 'primary' | 'standby';

export interface PoolerSpec {
  /** `rw` or `ro`. */
  readonly name: string;
  readonly container: string;
  readonly leads: Leads;
  /** On the host. */
  readonly port: number;
}

/** The offset from `postgresPort`, so that clusters with distinct server ports get distinct pooler ports. */
const portOffset = 1000;

/** The poolers of a cluster, none unless `pooler` is set. */
export function poolersOf({
  prefix,
  postgresPort,
  pooler,
}: {
  readonly prefix: string;
  readonly postgresPort: number;
  readonly pooler?: PoolerSettings | undefined;
}): PoolerSpec[] {
  if (pooler === undefined) return [];
  const { port = postgresPort + portOffset } = pooler;
  return [
    { name: 'rw', container: `${prefix}-rw`, leads: 'primary', port },
    { name: 'ro', container: `${prefix}-ro`, leads: 'standby', port: port + 1 },
  ];
}
