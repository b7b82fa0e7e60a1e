/** The public construct, for use in any stack. */
import { resolve } from 'node:path';
import type { ITerraformDependable, TerraformProvider, TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { catalogOf, type Catalog } from '../cluster/catalog.js';
import { namingOf } from '../cluster/client-hosts.js';
import { declaredPackages, fileProblems } from '../cluster/declared-packages.js';
import { verifyFull, withOptions } from '../cluster/endpoints.js';
import { hookStackVariable, type HookCluster } from '../cluster/hook-input.js';
import { imageTag } from '../cluster/image-tag.js';
import { roleVolume } from '../cluster/role-credentials.js';
import { withFreeSessionPort, withoutSessionPort, yieldsSessionPort } from '../cluster/session-port.js';
import { restoreRequest } from '../cluster/settings/restore.js';
import { SettingsError } from '../cluster/settings/checks.js';
import { doubtsOf } from '../cluster/settings/doubts.js';
import { foreignHeartbeat } from '../cluster/settings/heartbeat.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { stateDirectory } from '../cluster/state-path.js';
import { authorityFile } from '../cluster/tls.js';
import {
  clusterTopology,
  connectionUrl,
  credentialsVolume,
  maximumNodes,
  placesOf,
  reportUrl,
  sessionUrl,
  sharedPorts,
  type ClusterTopology,
} from '../cluster/topology.js';
import { coreOf, declareResource, stackOf, warn } from './resource.js';
import { programDirectory, projectDirectory } from '../base/directories.mjs';
import { hookCluster } from '../cluster/container-definition.js';
import { declareMoves, namesOf } from './addresses.js';
import { declareCatalog } from './catalog.js';
import { checkProps } from './check-props.js';
import { Credentials } from './credentials.js';
import { limitDependencies } from './dependencies.js';
import { declareHook, realPath, stackDirectory, type HookContext } from './hook.js';
import { expectHooksCanStart } from './hook-size.js';
import { declareImage, declareNetwork } from './engine-objects.js';
import { declareInventory } from './inventory.js';
import { declareMachines, refuseMovedCluster } from './machines.js';
import { Marker } from './marker.js';
import { Membership } from './membership.js';
import { reportUncaughtMistakes } from './mistakes.js';
import { Node } from './node.js';
import { Exporter, Poolers } from './companions.js';
import { NodeHooks } from './node-hooks.js';
import type { PgraftClusterProps, PgraftCredentialsOptions, PgraftProvider } from './props.js';
import { Protection } from './protection.js';
import { useProvider } from './provider.js';
import { addressMistake, loginMistake, RoleCredentials } from './role-credentials.js';
import { declareVersion } from './version.js';

/** The CDK context key under which main.ts and tests override the defaults of Place. */
export const placeKey = 'pgraft-cluster';

export interface Place {
  /** Where hooks run, absolute: .pgraft is there. @default - the current directory, or the checkout */
  readonly root?: string;
  /** Where this program is, absolute. */
  readonly program?: string;
  /** Attempt at the cluster's first deploy. @default 1 */
  readonly attempt?: number;
  /** The stack and its state have this cluster only, so its resources keep their short names. @default false */
  readonly standalone?: boolean;
  /** npm run restore is bringing the cluster back. @default false */
  readonly restores?: boolean;
}

export interface PgraftServer {
  /** Docker's name of the container, which is its host name on the cluster's network, too. */
  readonly container: string;
  /** PostgreSQL's port on the host. */
  readonly port: number;
  /** With `hosts`: the address of its machine. */
  readonly address?: string | undefined;
  /** With `hosts`: the Docker provider of its machine, for containers of your own. It is a `TerraformProvider`. */
  readonly provider?: PgraftProvider | undefined;
  /** For `dependsOn`. */
  readonly fqn: string;
}

export interface PgraftCredentials {
  /**
   * The name of a Docker volume for containers on the cluster's network; mount it read-only. The file `url` holds a
   * libpq URL with all servers and the password. The file `password` holds the role's password. With
   * `pooler`, `session_url` holds the session address, which suits any driver, and `pooler_url` the transaction pool.
   * With TLS the URLs name the file `ca.crt` in it, so mount it at /run/db.
   */
  readonly volume: string;
  /** For `dependsOn`: dependents are created once the files exist and the cluster accepts writes. */
  readonly fqn: string;
}

export interface PgraftUrlOptions {
  /**
   * With TLS: the path at which the URL's user finds the CA's certificate.
   * @default - the absolute path of `ca.crt` in this checkout, which differs on every other
   */
  readonly ca?: string | undefined;
}

/**
 * A highly available PostgreSQL: image, network, servers, and the hooks that form and maintain the cluster.
 *
 * Without `hosts`, the stack needs the Docker provider. Resources that need the database list the cluster in `dependsOn`.
 */
export class PgraftCluster extends Construct {
  /** For `dependsOn`: dependents are created once the cluster accepts writes, and has its roles and databases. */
  readonly fqn: string;
  /**
   * Docker's name of the cluster's network. Containers on it reach the servers by their names, at port 5432. With `hosts`
   * each machine has one, with that machine's poolers, and the servers are reached by their addresses.
   */
  readonly network: string;
  readonly servers: readonly PgraftServer[];
  readonly #settings: ClusterSettings;
  #topology: ClusterTopology;
  /** The topology lacks its session port, because that is not declared and nothing has asked for it yet. */
  #isUnsettled: boolean;
  /** The path of the CA's certificate; undefined without TLS. */
  readonly #authority: string | undefined;
  #naming = namingOf(undefined);
  readonly #declareCredentials: () => PgraftCredentials;
  #credentials: PgraftCredentials | undefined;
  readonly #declared: Catalog | undefined;
  /** Undefined without servers. */
  readonly #declareRoleCredentials: (() => RoleCredentials) | undefined;
  #roleCredentials: RoleCredentials | undefined;

  constructor(scope: Construct, id: string, props: PgraftClusterProps = {}) {
    super(scope, id);
    reportUncaughtMistakes();
    const { root = projectDirectory, program = programDirectory, attempt = 1, standalone = false } = this.#place();
    const settings = checkProps(this, props);
    const foreign = standalone ? undefined : foreignHeartbeat(settings);
    if (foreign !== undefined)
      throw new SettingsError([`heartbeat = ${JSON.stringify(settings.heartbeat)} (PgraftCluster ${id}): ${foreign}`]);
    for (const doubt of doubtsOf(settings)) warn(this, doubt);
    // no error, because a destroy needs this stack too
    for (const problem of fileProblems(declaredPackages(settings).files))
      warn(this, `a deploy will be refused: ${problem}`);
    const image = imageTag(program, settings);
    this.#settings = settings;
    this.#isUnsettled = !standalone && yieldsSessionPort(settings);
    this.#topology = this.#isUnsettled ? withoutSessionPort(clusterTopology(settings)) : clusterTopology(settings);
    this.#refuseOverlap(id);
    this.#declared = catalogOf(settings);
    this.network = this.#topology.network;
    const own = stateDirectory(settings.prefix, props.home);
    this.#authority = (settings.tls ?? settings.hosts) && resolve(root, own, authorityFile);
    const { machines } = this.#topology;
    const named = standalone ? (name: string) => name : namesOf(settings.prefix);
    const directories = { root: realPath(resolve(root)), stack: stackDirectory(this) };
    const hasProvider = !standalone && machines === undefined;
    const engine = hasProvider
      ? useProvider(this, props.provider as TerraformProvider | undefined, directories)
      : undefined;
    const providers = machines && declareMachines(this, machines, named);
    declareInventory(this, settings, props, root);
    refuseMovedCluster(this, this.#topology, named);
    if (this.#topology.nodes.length === 0) {
      // deleting the construct would take away the providers that Terraform needs to remove the rest
      this.fqn = declareResource(this, 'gone', {
        type: 'terraform_data',
        name: named('gone'),
        attributes: { input: settings.prefix },
        dependsOn: [],
      }).fqn;
      this.servers = [];
      this.#declareCredentials = () => ({ volume: credentialsVolume(settings.prefix), fqn: this.fqn });
      return;
    }
    const cluster: HookCluster = {
      ...hookCluster(settings, image),
      ...(!standalone && { ownStack: true }),
      ...(props.restoreFrom !== undefined && { restoreFrom: restoreRequest.parse(props.restoreFrom) }),
      ...(props.beginEmpty !== undefined && { beginEmpty: props.beginEmpty }),
    };
    this.#naming = namingOf(cluster.tls);
    const context: HookContext = {
      cluster,
      catalog: this.#declared,
      settled: () => ({ ...cluster, ...this.#settle() }),
      ...directories,
      program: realPath(resolve(program)),
      home: props.home,
      engine,
      named,
    };
    expectHooksCanStart(context);
    // no version with other addresses had hosts
    const naming = hasProvider ? declareMoves(this, settings.prefix, () => this.#neighbours()) : undefined;
    const guard = this.#declareGuard(context, attempt, props.dependsOn ?? []);
    const declareOwn = (name?: string) =>
      declareNetwork(this, context, { checked: guard, subnet: settings.subnet, name });
    const network = machines === undefined ? (naming?.(declareOwn) ?? declareOwn()) : undefined;
    const nodes = this.#topology.nodes.map(
      (spec) => new Node(this, spec.name, { spec, settings, context, network, guard }),
    );
    const ofMachines = nodes.flatMap(({ spec, network: own }) => (own ? [[spec.id, own] as const] : []));
    const slots = Array.from({ length: maximumNodes }, (_, index) => {
      const node = nodes.find(({ spec }) => spec.id === index + 1);
      return new NodeHooks(this, `slot${index + 1}`, { context, slot: index + 1, node });
    });
    const volumes = nodes.map(({ volume }) => volume);
    const { join, teardown } = new Membership(this, 'membership', {
      context,
      guard,
      slots,
      volumes,
      networks: ofMachines.map(([, own]) => own),
    });
    limitDependencies(settings.prefix, guard, join);
    const images = placesOf(this.#topology).map((machine) => declareImage(this, context, join, machine));
    const networks = new Map<number | undefined, TerraformResource>(
      network === undefined ? ofMachines : [[undefined, network]],
    );
    const site = { context, settings, guard, networks, join };
    const poolers = settings.pooler && new Poolers(this, 'poolers', site, settings.pooler);
    const exporter = settings.exporter && new Exporter(this, 'exporter', site);
    const catalog = this.#declared && declareCatalog(this, context, this.#declared, join);
    const serving = [poolers?.ready, exporter?.ready, catalog].flatMap((hook) => hook ?? []);
    const containers = nodes.map(({ container }) => container);
    const dropping = this.#declared?.drop.length === 0 ? undefined : catalog;
    const version = declareVersion(this, context, containers, [join, ...images, ...serving]);
    const restores = this.#place().restores === true || cluster.restoreFrom !== undefined;
    const { identity } = new Marker(this, 'marker', { context, join, volumes, restores });
    const shielded = [teardown, ...serving, version, identity];
    new Protection(this, 'protection', { context, join, dropping, containers, shielded });
    // Version ends with the switchover to a preferred primary, which would end the sessions of a dependent's migration
    const leading = settings.preferredPrimary === undefined ? undefined : version;
    const ready = { context, poolers: poolers?.ready, leading };
    this.#declareCredentials = () => new Credentials(this, 'credentials', { ...ready, join });
    this.#declareRoleCredentials =
      catalog && (() => new RoleCredentials(this, 'role-credentials', { ...ready, catalog }));
    this.fqn = (leading ?? catalog ?? join).fqn;
    this.servers = nodes.map(({ spec, container }) => ({
      container: spec.container,
      port: spec.postgresPort,
      fqn: container.fqn,
      ...(providers !== undefined && { address: spec.address, provider: providers.get(spec.id) }),
    }));
  }

  /** Credentials for containers on the cluster's network. The volume is declared on first use. */
  get credentials(): PgraftCredentials {
    return (this.#credentials ??= this.#declareCredentials());
  }

  /**
   * Like `credentials`, for a declared role: a volume of its own, with no other role's password.
   *
   * @param database a declared one, or `app`. @default - the one that has the role's name
   * @throws SettingsError unless both are declared
   */
  credentialsFor(role: string, database: string = role, options: PgraftCredentialsOptions = {}): PgraftCredentials {
    const { uid } = options;
    const login = { role, database, ...(uid !== undefined && { uid }) };
    const mistake = loginMistake(login, this.#declared) ?? addressMistake(role, this.#declared, this.#topology);
    if (mistake !== undefined) {
      const call = `credentialsFor(${JSON.stringify(role)}, ${JSON.stringify(database)})`;
      throw new SettingsError([`${call} (PgraftCluster ${this.node.id}): ${mistake}`]);
    }
    this.#roleCredentials ??= this.#declareRoleCredentials?.();
    return this.#roleCredentials?.add(login) ?? { volume: roleVolume(this.#topology.prefix, login), fqn: this.fqn };
  }

  /** A libpq URL for clients on the host: all servers, role and database `app`, without the password. */
  url(target: 'read-write' | 'prefer-standby' = 'read-write', options: PgraftUrlOptions = {}): string {
    return this.#verified(connectionUrl(this.#topology, target, this.#naming), options);
  }

  /**
   * Like `url()`, for long queries: it leads to the report replicas, and to no other server.
   *
   * @throws SettingsError unless `reportReplicas` names a server
   */
  reportUrl(options: PgraftUrlOptions = {}): string {
    const url = reportUrl(this.#topology, this.#naming);
    if (url !== undefined) return this.#verified(url, options);
    throw new SettingsError([
      `PgraftCluster ${this.node.path} has no report replica; name one in the prop reportReplicas`,
    ]);
  }

  /**
   * The session address for clients on the host: one host that passes connections on to the primary, for any driver.
   * With `hosts`, it is lost with its machine, unless `tls.names` names a load balancer in front of the machines. Role
   * and database `app`, without the password. Its port then no longer yields to a cluster that is declared later.
   *
   * @throws SettingsError unless `pooler` is set
   */
  sessionUrl(options: PgraftUrlOptions = {}): string {
    const url = sessionUrl(this.#settle(), this.#naming);
    if (url !== undefined) return this.#verified(url, options);
    throw new SettingsError([`PgraftCluster ${this.node.path} has no session address; set the prop pooler to true`]);
  }

  /** The topology with its session port, which is final from now on. */
  #settle(): ClusterTopology {
    if (!this.#isUnsettled) return this.#topology;
    this.#isUnsettled = false;
    const neighbours = this.#others().map((one) => ({ settings: one.#settings, claimed: one.#topology }));
    this.#topology = withFreeSessionPort(this.#settings, neighbours);
    const port = this.#topology.poolers?.find(({ sessionChoice }) => sessionChoice === 'free')?.sessionPort;
    if (port !== undefined)
      warn(
        this,
        `another cluster has the default port of the session address, which gets port ${port}; declare that as pooler.sessionPort`,
      );
    return this.#topology;
  }

  /** @throws SettingsError when `ca` cannot be used */
  #verified(url: string, { ca }: PgraftUrlOptions): string {
    const mistake = ca === undefined ? undefined : this.#caMistake(ca);
    if (mistake !== undefined)
      throw new SettingsError([`ca = ${JSON.stringify(ca)} (URL of PgraftCluster ${this.node.id}): ${mistake}`]);
    return this.#authority === undefined ? url : withOptions(url, verifyFull(ca ?? this.#authority));
  }

  #caMistake(ca: unknown): string | undefined {
    if (this.#authority === undefined) return 'the cluster has no TLS; leave it out, or set the prop tls to true';
    if (typeof ca !== 'string' || ca === '') return 'not a path; write one such as /etc/ssl/db/ca.crt';
    return coreOf(this).Token.isUnresolved(ca) ? 'a token cannot be escaped for a URL; pass a plain value' : undefined;
  }

  /**
   * The first hook: the network and volumes wait until it has found no obstacle. It runs again for each attempt at the
   * first deploy, and removes the leftovers of a killed one.
   *
   * It must never be replaced once the cluster has formed. Before Terraform (1.11) changes a resource, it destroys all
   * dependents that are due for replacement, even with create_before_destroy. Replacing the guard together with the
   * servers would therefore remove all of them before creating the first new one.
   */
  #declareGuard(context: HookContext, attempt: number, dependsOn: readonly ITerraformDependable[]): TerraformResource {
    return declareHook(this, {
      context,
      input: { hook: 'guard', prefix: context.cluster.prefix },
      ...(attempt > 1 && { triggers: { attempt: String(attempt) } }),
      dependsOn,
      ...(context.cluster.ownStack && { environment: { [hookStackVariable]: this.#describeStack() } }),
    });
  }

  /** A token, because further clusters may be declared after this one. */
  #describeStack(): string {
    const produce = () => {
      const prefixes = [this, ...this.#neighbours()].map((cluster) => cluster.#topology.prefix);
      return `\${jsonencode({ directory = abspath(path.root), prefixes = ${JSON.stringify(prefixes)} })}`;
    };
    return coreOf(this).Lazy.stringValue({ produce });
  }

  /** @throws SettingsError when another cluster of this app has the same name, or a port that this one wants */
  #refuseOverlap(id: string): void {
    const { prefix } = this.#topology;
    const mistakes = this.#others().flatMap((one) => {
      const { node } = one;
      const other = one.#topology;
      if (other.prefix === prefix)
        return [`prefix = "${prefix}" (PgraftCluster ${id}): ${node.path} has the same; choose another one`];
      const taken = sharedPorts(this.#topology, other);
      if (taken.length === 0) return [];
      const isSessionOnly = taken.every((port) =>
        [this.#topology, other].some(({ poolers = [] }) => poolers.some(({ sessionPort }) => sessionPort === port)),
      );
      const ofServers =
        other.machines === undefined ? 'postgresPort and raftPort' : 'postgresPort, raftPort and healthPort';
      const settings = isSessionOnly ? 'pooler.sessionPort' : ofServers;
      return [
        `ports ${taken.join(', ')} (PgraftCluster ${id}): ${node.path} has them, too; choose another ${settings}`,
      ];
    });
    if (mistakes.length > 0) throw new SettingsError(mistakes);
  }

  /** The app's other clusters so far. */
  #others(): PgraftCluster[] {
    return this.node.root.node
      .findAll()
      .filter((one): one is PgraftCluster => one instanceof PgraftCluster && one !== this);
  }

  #neighbours(): PgraftCluster[] {
    return this.#others().filter((other) => stackOf(other) === stackOf(this));
  }

  #place(): Place {
    return (this.node.tryGetContext(placeKey) as Place | undefined) ?? {};
  }
}
