/** The poolers and the exporter. They have their own images, so adding, changing or removing them touches no server. */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { portsInside } from '../cluster/endpoints.js';
import { onMachine } from '../cluster/hosts.js';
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

  constructor(
    scope: Construct,
    id: string,
    { context, settings: { prefix, bindAddress }, guard, networks, join }: CompanionSite,
    { companion, containers }: { readonly companion: Companion; readonly containers: readonly CompanionContainer[] },
  ) {
    super(scope, id);
    const tag = companionTag(companion, context.program);
    const nodes = context.cluster.nodes.map((node) => node.id).join(',');
    const hasHosts = context.cluster.machines !== undefined;
    const image = declareHook(this, {
      context,
      input: { hook: `${companion}-image`, prefix },
      // it also copies the image to a new machine, and to none before the machines are checked
      triggers: { image: tag, ...(hasHosts && { nodes }) },
      dependsOn: hasHosts ? [guard] : [],
    });
    const declared = containers.map(({ name, container, machine, environment, labels, ports }) =>
      declareResource(this, container, {
        type: 'docker_container',
        name: context.named(onMachine(name, machine)),
        attributes: {
          name: container,
          hostname: container,
          image: tag,
          env: [...environment, ...(hasHosts ? ['PGRAFT_TLS=required'] : [])],
          restart: 'unless-stopped',
          must_run: false,
          stop_timeout: stopSeconds,
          destroy_grace_seconds: stopSeconds,
          log_driver: 'json-file',
          log_opts: { 'max-size': '10m', 'max-file': '3' },
          labels: [{ label: clusterLabel, value: prefix }, ...labels],
          ports: ports.map((port) => ({ ...port, ip: bindAddress, protocol: 'tcp' })),
          // an application finds the companions of its own machine under the same names everywhere
          networks_advanced: [
            {
              name: networks.get(machine)?.getStringAttribute('name'),
              ...(hasHosts && { aliases: [`${prefix}-${name}`] }),
            },
          ],
        },
        dependsOn: [image],
        provider: providerOf(context.named, machine),
        // no client is cut off only because a session port is now declared
        lifecycle: { ignoreChanges: ['log_opts', 'ulimit', 'labels'] },
      }),
    );
    const ids = declared.map((container) => container.getStringAttribute('id')).join(',');
    const triggers = { containers: ids, nodes };
    const resume = { context, triggers, dependsOn: declared };
    const resumed =
      companion === 'pooler' ? [declareHook(this, { ...resume, input: { hook: 'pooler-resume', prefix } })] : [];
    this.ready = declareHook(this, {
      context,
      input: { hook: companion, prefix },
      triggers,
      dependsOn: [join, ...declared, ...resumed],
    });
  }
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
