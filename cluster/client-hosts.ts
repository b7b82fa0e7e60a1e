/** The host by which clients reach a server or a pooler: a name if there is one, and one that the certificate has. Pure. */
import { insideEndpoint, publishedEndpoint, type Endpoint } from './endpoints.js';
import { boundAddress, type Machine } from './hosts.js';
import type { PoolerSpec } from './pooler.js';
import type { ClusterTopology, NodeSpec } from './topology.js';

export interface Naming {
  /** Whether a client that verifies the certificate accepts it for this host. Always true without TLS. */
  readonly has: (host: string) => boolean;
  /** The DNS name of the whole cluster. @default - it has none */
  readonly clusterName?: string | undefined;
}

/** As declared. @param tls a `DeclaredTls` */
export function namingOf(
  tls: { readonly lacks?: readonly string[] | undefined; readonly clusterName?: string | undefined } | undefined,
): Naming {
  return { has: (host) => tls?.lacks?.includes(host) !== true, clusterName: tls?.clusterName };
}

/** @param published where the server listens, or is published */
export function namedServer(naming: Naming, published: Endpoint, machine: Machine | undefined): Endpoint {
  return chosen(naming, published, machine ? [machine.name, published.host] : [published.host, naming.clusterName]);
}

/** On their machines' addresses, poolers are what the cluster's name leads to. On loopback, that is the last resort. */
export function namedPooler(naming: Naming, published: Endpoint, machine: Machine | undefined): Endpoint {
  const { clusterName } = naming;
  const { host } = published;
  return chosen(naming, published, host === machine?.address ? [clusterName, machine.name, host] : [host, clusterName]);
}

/** No public CA vouches for a container's name. Containers then take the way of other clients, unless that is loopback. */
export function forContainers({ has }: Naming, inside: Endpoint, outside: Endpoint): Endpoint {
  return has(inside.host) || /^(127\.[\d.]+|::1|localhost)$/.test(outside.host) ? inside : outside;
}

function chosen({ has }: Naming, { host, port }: Endpoint, preferred: readonly (string | undefined)[]): Endpoint {
  const hosts = preferred.filter((one) => one !== undefined);
  return { host: hosts.find(has) ?? hosts[0] ?? host, port };
}

type Site = Pick<ClusterTopology, 'prefix' | 'bindAddress' | 'machines'>;

/** For clients in containers on the cluster's network, and for all others. */
export type Ways = Readonly<Record<'inside' | 'outside', Endpoint>>;

export function waysToServer({ bindAddress, machines }: Site, node: NodeSpec, naming: Naming): Ways {
  const machine = machines?.find(({ id }) => id === node.id);
  const outside = namedServer(naming, publishedEndpoint(node.address ?? bindAddress, node.postgresPort), machine);
  return {
    outside,
    inside: machine ? outside : forContainers(naming, insideEndpoint('postgres', node.hostname), outside),
  };
}

export function waysToPooler(site: Site, pooler: PoolerSpec, service: 'session' | 'pool', naming: Naming): Ways {
  const machine = site.machines?.find(({ id }) => id === pooler.machine);
  const port = service === 'session' ? (pooler.sessionPort ?? 0) : pooler.port;
  const outside = namedPooler(naming, publishedEndpoint(boundAddress(site.bindAddress, machine), port), machine);
  return { outside, inside: forContainers(naming, insideEndpoint(service, `${site.prefix}-${pooler.name}`), outside) };
}
