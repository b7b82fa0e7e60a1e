/** Containers beside the servers, with an image of their own: they come, go and change without a change of any server. */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { exporterPortInside, type ExporterSpec } from '../cluster/exporter.js';
import { type Companion, companionTag } from '../cluster/image-tag.js';
import type { PoolerSettings } from '../cluster/pooler.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { clusterLabel, exporterLabel, poolerLabel, postgresPortInside } from '../cluster/topology.js';
import { declareHook, type HookContext } from './hook.js';
import { declareResource } from './resource.js';

export interface CompanionContainer {
  /** In Terraform. */
  readonly name: string;
  readonly container: string;
  readonly environment: readonly string[];
  /** By which commands find it. */
  readonly label: { readonly label: string; readonly value: string };
  readonly port: { readonly internal: number; readonly external: number };
}

/** What all companions of a cluster have in common. */
export interface CompanionSite {
  readonly context: HookContext;
  readonly settings: Pick<ClusterSettings, 'prefix' | 'bindAddress'>;
  readonly network: TerraformResource;
  /** The servers are a cluster when it is there. */
  readonly join: TerraformResource;
}

/** Seconds in which what is under way may end before Docker kills it. */
const stopSeconds = 10;

/** The image, the containers, and the hook that tells them where the servers are. */
export class Companions extends Construct {
  /** They serve the cluster when it is there. */
  readonly ready: TerraformResource;

  constructor(
    scope: Construct,
    id: string,
    { context, settings: { prefix, bindAddress }, network, join }: CompanionSite,
    { companion, containers }: { readonly companion: Companion; readonly containers: readonly CompanionContainer[] },
  ) {
    super(scope, id);
    const tag = companionTag(companion, context.program);
    const image = declareHook(this, {
      context,
      input: { hook: `${companion}-image`, prefix },
      when: 'create',
      triggers: { image: tag },
      dependsOn: [],
    });
    const declared = containers.map(({ name, container, environment, label, port }) =>
      declareResource(this, container, {
        type: 'docker_container',
        name: context.named(name),
        attributes: {
          name: container,
          hostname: container,
          image: tag,
          env: environment,
          restart: 'unless-stopped',
          must_run: false,
          stop_timeout: stopSeconds,
          destroy_grace_seconds: stopSeconds,
          log_driver: 'json-file',
          log_opts: { 'max-size': '10m', 'max-file': '3' },
          labels: [{ label: clusterLabel, value: prefix }, label],
          ports: [{ ...port, ip: bindAddress, protocol: 'tcp' }],
          networks_advanced: [{ name: network.getStringAttribute('name') }],
        },
        dependsOn: [image],
        lifecycle: { ignoreChanges: ['log_opts', 'ulimit'] },
      }),
    );
    this.ready = declareHook(this, {
      context,
      input: { hook: companion, prefix },
      when: 'create',
      triggers: {
        containers: declared.map((container) => container.getStringAttribute('id')).join(','),
        nodes: context.cluster.nodes.map((node) => node.id).join(','),
      },
      dependsOn: [join, ...declared],
    });
  }
}


/** One container that exports the metrics of all servers to Prometheus. */
export class Exporter extends Companions {
  constructor(scope: Construct, id: string, site: CompanionSite, { container, port }: ExporterSpec) {
    const only = {
      name: 'exporter',
      container,
      environment: [],
      label: { label: exporterLabel, value: 'prometheus' },
      port: { internal: exporterPortInside, external: port },
    };
    super(scope, id, site, { companion: 'exporter', containers: [only] });
  }
}


/** Two PgBouncer containers, one for writes and one for reads. They follow role changes by themselves. */
export class Poolers extends Companions {
  constructor(scope: Construct, id: string, site: CompanionSite, { connections }: PoolerSettings) {
    const { poolers = [] } = site.context.cluster;
    const containers = poolers.map(({ name, container, leads, port }) => ({
      name,
      container,
      environment: [`PGRAFT_POOLER=${leads}`, `PGRAFT_POOL_SIZE=${connections}`],
      label: { label: poolerLabel, value: leads },
      port: { internal: postgresPortInside, external: port },
    }));
    super(scope, id, site, { companion: 'pooler', containers });
  }
}
