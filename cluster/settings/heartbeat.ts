/**
 * The setting `heartbeat`: the name of the variable that has the URL. That name has the cluster's prefix in it, because
 * the clusters of a folder share their settings, and calls of a copy or a standby cluster would hide the original's death.
 * Pure.
 */
import * as z from 'zod';

const fix =
  'write the prefix in capitals and then _HEARTBEAT_URL, such as SHOP_DB_HEARTBEAT_URL for shop-db, and put the URL into that variable';

export const heartbeatSetting = z
  .string({ error: `not the name of a variable; ${fix}` })
  .regex(/^[A-Z][A-Z0-9_]*_HEARTBEAT_URL$/, { error: `not the name of a cluster's own variable; ${fix}` })
  .optional();

interface Declared {
  readonly prefix: string;
  readonly heartbeat?: string | undefined;
}

/** Undefined if the cluster makes no calls. */
export function ownHeartbeat({ prefix, heartbeat }: Declared): string | undefined {
  return heartbeat === variableFor(prefix) ? heartbeat : undefined;
}

/** Cause and fix; undefined unless the setting names the variable of another cluster. */
export function foreignHeartbeat(declared: Declared): string | undefined {
  const { prefix, heartbeat } = declared;
  if (heartbeat === ownHeartbeat(declared)) return undefined;
  return `that is the variable of another cluster, so cluster ${prefix} makes no calls; for calls of its own, write ${variableFor(prefix)}`;
}

export function variableFor(prefix: string): string {
  return `${prefix.toUpperCase().replaceAll('-', '_')}_HEARTBEAT_URL`;
}
