/** The poolers and the exporter. They have their own images, so adding, changing or removing them touches no server. */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { portsInside } from '../cluster/endpoints.js';
import { portsTrigger } from '../cluster/firewall-triggers.js';
import { boundAddress, onMachine } from '../cluster/hosts.js';
import { type Companion, companionTag } from '../cluster/image-tag.js';
import type { PoolerSettings } from '../cluster/pooler.js';
import { yieldsSessionPort } from '../cluster/session-port.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { clusterLabel, exporterLabel, exportersOf, poolerLabel, sessionLabel } from '../cluster/topology.js';
import { declareHook, type HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { coreOf, declareResource } from './resource.js';

export interface CompanionContainer {
  /** The resource name in Terraform, without the machine. */
  readonly name: string;
  readonly container: string;
  /** @default - the cluster has no `hosts` */
  readonly machine?: number | undefined;
  readonly environment: readonly string[];
  /** Commands find the container by the first. */
  readonly labels: readonly { readonly label: string; readonly value: string }[];
  /** By rising internal port, as the provider reads them back. */
  readonly ports: readonly { readonly internal: number; readonly external: number }[];
}

/** What all companions of a cluster have in common. */
export interface CompanionSite {
  readonly context: HookContext;
  readonly settings: ClusterSettings;
  readonly guard: TerraformResource;
  /** By machine; see placesOf(). */
  readonly networks: ReadonlyMap<number | undefined, TerraformResource>;
  /** The Join hook, which completes when the cluster has formed. */
  readonly join: TerraformResource;
}

/** Seconds from SIGTERM to SIGKILL. */
const stopSeconds = 10;

/** The image, the containers, and the hook that configures them with the servers' addresses. */
export class Companions extends Construct {
  /** The hook that completes when the containers serve clients. */
  readonly ready: TerraformResource;

  constructor(scope: Construct, id: string, site: CompanionSite, kind: Kind) {
    super(scope, id);
    const { context, join } = site;
    const { prefix, nodes, machines } = context.cluster;
    const { companion } = kind;
    const { declared, hooks } =
      companion === 'pooler' && machines !== undefined ? this.#oneMachineAtATime(site, kind) : this.#atOnce(site, kind);
    const triggers = { containers: idsOf(declared), nodes: nodes.map((node) => node.id).join(',') };
    const resume = { context, triggers, dependsOn: [...declared, ...hooks] };
    const resumed =
      companion === 'pooler' ? [declareHook(this, { ...resume, input: { hook: 'pooler-resume', prefix } })] : [];
    // the exporter reports on the poolers, so it must learn when they come or go
    const watches = companion === 'exporter' && context.cluster.poolers !== undefined;
    this.ready = declareHook(this, {
      context,
      input: { hook: companion, prefix },
      triggers: { ...triggers, ...(watches && { poolers: 'yes' }) },
      dependsOn: [join, ...declared, ...resumed],
    });
  }

  #atOnce(site: CompanionSite, { companion, containers }: Kind): Declared {
    const { context, guard } = site;
    const { prefix, nodes, machines } = context.cluster;
    const tag = companionTag(companion, context.program, site.settings);
    const image = declareHook(this, {
      context,
      input: { hook: `${companion}-image`, prefix },
      // it also copies the image to a new machine, and to none before the machines are checked
      triggers: {
        image: tag,
        ...(machines && { nodes: nodes.map((node) => node.id).join(',') }),
        ports: this.#ports(context, companion),
      },
      dependsOn: machines ? [guard] : [],
    });
    return { declared: containers.map((one) => declareContainer(this, site, one, { tag, image })), hooks: [] };
  }

  /**
   * A machine's poolers must depend on nothing that a deploy replaces, unless it is theirs alone: Terraform would remove
   * all dependents first (decision 0002). Each Pooler-roll depends on the one before, so that only one waits at a time,
   * and Terraform's ten workers suffice beside nine Rolls.
   */
  #oneMachineAtATime(site: CompanionSite, { containers }: Kind): Declared {
    const { context, guard } = site;
    const { prefix, nodes } = context.cluster;
    const tag = companionTag('pooler', context.program, site.settings);
    const rolls: TerraformResource[] = [];
    const parts = nodes.map(({ id: node }) => {
      const scope = new Construct(this, onMachine('hooks', node));
      const image = declareHook(scope, {
        context,
        input: { hook: 'pooler-image', prefix, node },
        triggers: { image: tag, ports: this.#ports(context, 'pooler') },
        dependsOn: [guard],
      });
      const own = containers.filter(({ machine }) => machine === node);
      const declared = own.map((one) => declareContainer(this, site, one, { tag, image }));
      const hookNamed = (hook: 'pooler-roll' | 'pooler-start', dependsOn: readonly TerraformResource[]) =>
        declareHook(scope, {
          context,
          input: { hook, prefix, node },
          triggers: { containers: idsOf(declared) },
          dependsOn,
        });
      rolls.push(hookNamed('pooler-roll', [...declared, ...rolls.slice(-1)]));
      return { declared, start: hookNamed('pooler-start', declared) };
    });
    return {
      declared: parts.flatMap(({ declared }) => declared),
      hooks: [...rolls, ...parts.map(({ start }) => start)],
    };
  }

  /** A token, because the session port is not settled yet. */
  #ports({ cluster, settled }: HookContext, companion: Companion): string | undefined {
    const produce = () => portsTrigger(settled(), companion);
    return portsTrigger(cluster, companion) && coreOf(this).Lazy.stringValue({ produce });
  }
}

interface Kind {
  readonly companion: Companion;
  readonly containers: readonly CompanionContainer[];
}

interface Declared {
  readonly declared: readonly TerraformResource[];
  /** Those that run around the containers' replacement. */
  readonly hooks: readonly TerraformResource[];
}

function idsOf(containers: readonly TerraformResource[]): string {
  return containers.map((container) => container.getStringAttribute('id')).join(',');
}

function declareContainer(
  scope: Construct,
  { context, settings: { prefix, bindAddress }, networks }: CompanionSite,
  { name, container, machine, environment, labels, ports }: CompanionContainer,
  { tag, image }: { readonly tag: string; readonly image: TerraformResource },
): TerraformResource {
  const host = context.cluster.machines?.find(({ id }) => id === machine);
  return declareResource(scope, container, {
    type: 'docker_container',
    name: context.named(onMachine(name, machine)),
    attributes: {
      name: container,
      hostname: container,
      image: tag,
      env: [...environment, ...(host ? ['PGRAFT_TLS=required'] : [])],
      restart: 'unless-stopped',
      must_run: false,
      stop_timeout: stopSeconds,
      destroy_grace_seconds: stopSeconds,
      log_driver: 'json-file',
      log_opts: { 'max-size': '10m', 'max-file': '3' },
      labels: [{ label: clusterLabel, value: prefix }, ...labels],
      ports: ports.map((port) => ({ ...port, ip: boundAddress(bindAddress, host), protocol: 'tcp' })),
      // an application finds the companions of its own machine under the same names everywhere
      networks_advanced: [
        { name: networks.get(machine)?.getStringAttribute('name'), ...(host && { aliases: [`${prefix}-${name}`] }) },
      ],
    },
    dependsOn: [image],
    provider: providerOf(context.named, machine),
    // no client is cut off only because a session port is now declared
    lifecycle: { ignoreChanges: ['log_opts', 'ulimit', 'labels'] },
  });
}

/** One container that exports the metrics of all servers to Prometheus; with `hosts`, one for each server. */
export class Exporter extends Companions {
  constructor(scope: Construct, id: string, site: CompanionSite) {
    const containers = exportersOf(site.context.cluster).map(({ container, machine, port }) => ({
      name: 'exporter',
      container,
      machine,
      environment: [],
      labels: [{ label: exporterLabel, value: 'prometheus' }],
      ports: [{ internal: portsInside.exporter, external: port }],
    }));
    super(scope, id, site, { companion: 'exporter', containers });
  }
}

/** Two PgBouncer containers on each machine, one for writes, with the session address, and one for reads. They follow role changes by themselves. */
export class Poolers extends Companions {
  constructor(scope: Construct, id: string, site: CompanionSite, { connections }: PoolerSettings) {
    const { cluster, settled } = site.context;
    const { Lazy } = coreOf(scope);
    const writer = () => settled().poolers?.find(({ leads }) => leads === 'primary');
    const session = {
      internal: portsInside.session,
      external: Lazy.numberValue({ produce: () => writer()?.sessionPort }),
    };
    const choice = { label: sessionLabel, value: Lazy.stringValue({ produce: () => writer()?.sessionChoice }) };
    const isChosen = cluster.ownStack === true && yieldsSessionPort(site.settings);
    const containers = (cluster.poolers ?? []).map(({ name, container, machine, leads, port }) => ({
      name,
      container,
      machine,
      environment: [`PGRAFT_POOLER=${leads}`, `PGRAFT_POOL_SIZE=${connections}`],
      labels: [{ label: poolerLabel, value: leads }, ...(leads === 'primary' && isChosen ? [choice] : [])],
      ports: [{ internal: portsInside.pool, external: port }, ...(leads === 'primary' ? [session] : [])],
    }));
    super(scope, id, site, { companion: 'pooler', containers });
  }
}
