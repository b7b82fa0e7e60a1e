/** What becomes of a role's connected clients when it gets a new password. */
import type { Live } from '../../access/open.js';
import { endEverywhere, readPlaces } from '../../catalog/follow-up.js';
import type { Client } from '../../catalog/open-sessions.js';
import { hasCertificateSql } from '../../catalog/passwords.js';
import { readPoolers, teachPools, type PoolOutcome } from '../../catalog/pools.js';
import { awaitPrimary, type Query } from '../../catalog/session.js';
import { messageOf } from '../../lib/errors.js';

export interface OpenClients {
  readonly ended: readonly Client[];
  /** Why some could not be ended, or may get no further server connection from their pool. */
  readonly problems: readonly string[];
}

/**
 * Call it before the change, and its result right after: until then a pool can open no server connection for the role.
 * The result reports every failure as a problem, because the new password has yet to be stored.
 */
export async function prepareClients(
  { role, endsSessions }: { readonly role: string; readonly endsSessions: boolean },
  live: Live,
  query: Query,
): Promise<(password: string) => Promise<OpenClients>> {
  const poolers = await readPoolers(live);
  const rows = await query<{ name: string }>(
    `select datname as name from pg_database d, pg_authid r
      where rolname = $1 and not ${hasCertificateSql} and datallowconn and has_database_privilege(r.oid, d.oid, 'connect')`,
    { values: [role] },
  );
  const databases = rows.map(({ name }) => name);
  const end = async (password: string) => {
    const secrets = role === 'postgres' && live.secrets && { ...live.secrets, superuser_password: password };
    const renewed = secrets ? { ...live, secrets } : live;
    const places = await readPlaces(renewed, await awaitPrimary(renewed));
    return endEverywhere(places, { choose: (client: Client) => client.role === role, withSuperuser: true });
  };
  return async (password) => {
    try {
      if (!endsSessions)
        return { ended: [], problems: problemsOf(await teachPools(poolers, { role, password }, databases)) };
      const outcome = await end(password);
      return { ended: outcome.ended, problems: problemsOf(outcome) };
    } catch (error) {
      return { ended: [], problems: [messageOf(error)] };
    }
  };
}

function problemsOf({ problems, older }: PoolOutcome): string[] {
  return [...problems, ...older.map((container) => `${container} is of an older version, which a deploy replaces`)];
}
