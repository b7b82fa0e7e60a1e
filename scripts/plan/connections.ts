/** Adds up the connections that the declared pools need on the primary, and compares them with max_connections. Pure. */
import type { Catalog, DeclaredRole } from '../../cluster/catalog.js';
import { onMachine } from '../../cluster/hosts.js';
import { connectionLimitIn, reservedConnectionsIn } from '../../cluster/settings/postgres.js';
import { variablesIn } from '../../cluster/settings/traces.js';
import { nodeName, possibleIds } from '../../cluster/topology.js';
import { orUndefined } from '../lib/errors.js';
import { plannedCatalog } from './catalog.js';
import { count } from './format.js';
import type { TerraformPlan } from './terraform-plan.js';

type Plan = Pick<TerraformPlan, 'resources'>;

interface Demand {
  /** Of a login and a database. Each has a pool in each pooler. */
  readonly pairs: number;
  /** Those that lead to the primary. */
  readonly poolers: number;
  /** The setting `pooler.connections`. */
  readonly poolSize: number;
  /** With one busy connection in each pool, and with all pools full. Both include the poolers' own connections. */
  readonly least: number;
  readonly most: number;
  readonly maxConnections: number;
  /** What is left of `maxConnections` beside the reserves. */
  readonly usable: number;
  /** The reserves of a server with a high limit. A low limit has smaller ones. */
  readonly fullReserves: number;
}

/** The role `app` and its database always exist. */
const builtIn = 'app';

/** As in images/pooler/pgraft-pooler. A pooler also has one connection to watch the server. */
const lookups = { perDatabase: 2, most: 8 };

/**
 * Idle connections expire, so only pools that are busy together can fill the server, and no declaration says whether
 * they will be. So this refuses nothing, and warns only of an edit after which one connection for each pool is too much.
 */
export function reviewConnections(plan: Plan): { readonly warnings: string[]; readonly remarks: string[] } {
  const [before, after] = [demandOf(plan, 'before'), demandOf(plan, 'after')];
  if (after === undefined || after.most <= after.usable) return { warnings: [], remarks: [] };
  const shortage = (demand: Demand | undefined) => (demand ? Math.max(demand.least - demand.usable, 0) : 0);
  const text = [describe(after)];
  return shortage(after) > shortage(before) ? { warnings: text, remarks: [] } : { warnings: [], remarks: text };
}

function describe({ pairs, poolers, poolSize, least, most, maxConnections, usable, fullReserves }: Demand): string {
  const raise = (needed: number) => `postgresSettings.max_connections to ${needed + fullReserves} or more`;
  const pools = `${count(pairs, 'pair')} of a login and a database in ${count(poolers, 'pooler')}`;
  const limit = `max_connections = ${maxConnections} leaves ${usable} for all clients`;
  return least > usable
    ? `The pools need ${least} connections to the primary if each is busy with one, and up to ${most}: there are ${pools}. ` +
        `But ${limit}. If the pools are busy at the same time, raise ${raise(least)}.`
    : `The pools can open ${most} connections to the primary: up to ${poolSize} for each of ${pools}, and the poolers' own. ` +
        `But ${limit}. If the pools are full at the same time, raise ${raise(most)}, or lower pooler.connections.`;
}

/** Undefined without poolers, or if a number is known only after the deploy. */
function demandOf(plan: Plan, side: 'before' | 'after'): Demand | undefined {
  const environments = (names: readonly string[]) =>
    names
      .map((name) => plan.resources.get(`docker_container.${name}`)?.[side])
      .filter((container) => container !== undefined)
      .map(({ env }) => (Array.isArray(env) ? env.map(String) : undefined));
  const servers = environments(possibleIds.map(nodeName));
  const writers = environments(['rw', ...possibleIds.map((id) => onMachine('rw', id))]);
  const poolSize = Number(variablesIn(writers[0]).get('PGRAFT_POOL_SIZE'));
  const [server] = servers;
  if (server === undefined) return undefined;
  const maxConnections = connectionLimitIn(server);
  const usable = maxConnections - reservedConnectionsIn(server, maxConnections);
  if (Number.isNaN(poolSize + usable)) return undefined;
  // without a standby, the pooler for reads leads to the primary too
  const poolers = writers.length * (servers.length === 1 ? 2 : 1);
  const logins = loginsOf(orUndefined(() => plannedCatalog(plan))?.[side]);
  const databases = new Set(logins.flatMap((login) => login.databases)).size;
  const own = (perDatabase: number) => poolers * (1 + Math.min(perDatabase * databases, lookups.most));
  const pooled = (perPool: number) =>
    logins.reduce((sum, login) => sum + Math.min(login.databases.length * poolers * perPool, login.limit), 0);
  return {
    pairs: logins.flatMap((login) => login.databases).length,
    poolers,
    poolSize,
    least: pooled(1) + own(1),
    most: pooled(poolSize) + own(lookups.perDatabase),
    maxConnections,
    usable,
    fullReserves: reservedConnectionsIn(server, Infinity),
  };
}

/** A login that is declared for no database counts for one, since it can get its rights by hand. */
function loginsOf(catalog: Catalog | undefined): { readonly databases: string[]; readonly limit: number }[] {
  const { roles = [], databases = [] } = catalog ?? {};
  const byName = new Map(roles.map((role) => [role.name, role]));
  const owned = [{ name: builtIn, owner: builtIn }, ...databases];
  const databasesOf = (login: string) => {
    // a Set also visits what is added during the loop
    const groups = new Set([login]);
    for (const group of groups) for (const next of byName.get(group)?.memberOf ?? []) groups.add(next);
    const granted = [...groups].flatMap((group) => grantedTo(byName.get(group)));
    const all = new Set([...owned.filter(({ owner }) => groups.has(owner)).map(({ name }) => name), ...granted]);
    return all.size === 0 ? [builtIn] : [...all];
  };
  return [{ name: builtIn, login: true, connectionLimit: -1 }, ...roles]
    .filter(({ login }) => login)
    .map(({ name, connectionLimit }) => ({
      databases: databasesOf(name),
      limit: connectionLimit < 0 ? Infinity : connectionLimit,
    }));
}

function grantedTo(role: DeclaredRole | undefined): string[] {
  return [...(role?.readOnly ?? []), ...(role?.readWrite ?? [])];
}
