/**
 * A policy as lines of pg_hba.conf. The server puts those of the cluster's own roles, and of `requireTls`, before them.
 * Pure.
 */
import { poolersRefuse, rangesOf, type AccessPolicy } from '../../../cluster/access.js';
import { common, covers, everywhere, without, type Ranges } from '../../../cluster/address-ranges.js';
import type { ClusterObjects } from '../../access/docker.js';
import type { Client } from '../../catalog/open-sessions.js';

/** How a server tells a connection of a pooler. */
export interface PoolerOrigin {
  /** Where one can come from. */
  readonly ranges: Ranges;
  /**
   * On one engine a pooler may get another address at each start, so the server asks Docker's DNS at each login from
   * `ranges`. @default - with `hosts` it has the address of its machine, so all of `ranges` count as poolers
   */
  readonly names?: { readonly network: string; readonly containers: readonly string[] };
}

type Verdict = readonly [address: string, admits: boolean];

/** @param poolers undefined if the cluster has none @returns no line if every role may log in from anywhere by password */
export function serverRules(policy: AccessPolicy, poolers: PoolerOrigin | undefined): string[] {
  if (policy.allowFrom === undefined && policy.roles.length === 0) return [];
  const alike = new Map<string, AccessPolicy['roles']>();
  for (const role of policy.roles) {
    const key = JSON.stringify([role.allowFrom, role.clientCertificate]);
    alike.set(key, [...(alike.get(key) ?? []), role]);
  }
  const linesOf = (roles: AccessPolicy['roles']) => {
    const [first] = roles;
    const users = first === undefined ? 'all' : roles.map(({ name }) => userToken(name)).join(',');
    const isServed = first === undefined || !poolersRefuse(policy, first.name, 'session');
    const [type, method] = first?.clientCertificate ? ['hostssl', 'cert'] : ['host', 'scram-sha-256'];
    return [...verdicts(rangesOf(policy, first?.name), isServed, poolers), ['all', false] as const].map(
      ([address, admits]) =>
        `${admits ? type : 'host'} all,replication ${users} ${address} ${admits ? method : 'reject'}`,
    );
  };
  return [...alike.values(), []].flatMap(linesOf);
}

/**
 * The first that matches counts, and a client that matches none is refused. A name matches only if its lookup works, so
 * a failed one admits nobody. No client outside the cluster's network waits for a lookup.
 */
function verdicts(allowed: Ranges, isServed: boolean, poolers: PoolerOrigin | undefined): Verdict[] {
  const admit = (addresses: readonly string[]) => addresses.map((address) => [address, true] as const);
  const refuse = (addresses: readonly string[]) => addresses.map((address) => [address, false] as const);
  if (poolers === undefined || covers(allowed, everywhere)) return admit(allowed);
  const { ranges, names } = poolers;
  if (names === undefined) return admit(isServed ? [...allowed, ...ranges] : without(allowed, ranges));
  const hosts = names.containers.map((container) => `${container}.${names.network}`);
  if (isServed) return [...admit(allowed), ...refuse(without(everywhere, ranges)), ...admit(hosts)];
  const [outside, inside] = [admit(without(allowed, ranges)), common(allowed, ranges)];
  if (inside.length === 0) return outside;
  return [...outside, ...refuse([...without(everywhere, inside), ...hosts]), ...admit([`.${names.network}`])];
}

/**
 * Quotes make `all`, `+group` and `@file` plain names, but not `/pattern`, and none holds a line break. So every unusual
 * name becomes a pattern of its bytes, which is what PostgreSQL matches before it knows the database's encoding.
 */
function userToken(name: string): string {
  if (/^\w+$/.test(name)) return `"${name}"`;
  return `"/^${[...Buffer.from(name)].map((byte) => `\\u${byte.toString(16).padStart(4, '0')}`).join('')}$"`;
}

/** What those lines, or a pool's, decide about a client's address. @param poolers the addresses that they have now */
export function isRefused(policy: AccessPolicy, { role, address, isPooled }: Client, poolers: Ranges): boolean {
  if (address === null) return false;
  const client = [address.replace(/%.*/, '')];
  if (isPooled === true) return poolersRefuse(policy, role, 'session') || !covers(rangesOf(policy), client);
  return covers(poolers, client) ? poolersRefuse(policy, role, 'session') : !covers(rangesOf(policy, role), client);
}

/** The addresses that count as those of poolers now. */
export function poolerAddresses(origin: PoolerOrigin | undefined, { poolers = [] }: ClusterObjects): Ranges {
  if (origin === undefined) return [];
  return origin.names === undefined ? origin.ranges : poolers.flatMap(({ addresses = [] }) => addresses);
}
