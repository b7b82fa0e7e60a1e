/** One server: its volume, its trial and its container. Nothing in them depends on the number of servers or on who leads. */
import type { ITerraformDependable, TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { containerDefinition, trialHash } from '../cluster/container-definition.js';
import { limitsSwap } from '../cluster/docker-engine.js';
import type { ClusterSettings } from '../cluster/settings.js';
import { declareResource, terraformLiteral } from './resource.js';
import { backupsDirectory, backupsVolume, clusterLabel, type NodeSpec } from '../cluster/topology.js';
import { declareHook, type HookContext } from './hook.js';

/** Where the volume is mounted: data, Raft state and secrets live there. */
const home = '/var/lib/postgresql';

/** As Docker says it. */
const unlimited = -1;

/** Docker's limit of memory and swap together, the same for all servers. Asks the engine, so once per cluster is enough. */
export function memorySwapOf({ memory }: ClusterSettings): number | undefined {
  return memory === undefined || limitsSwap() ? memory : unlimited;
}

export interface NodeProps {
  readonly spec: NodeSpec;
  readonly settings: ClusterSettings;
  /** See memorySwapOf. */
  readonly memorySwap: number | undefined;
  readonly context: HookContext;
  readonly network: TerraformResource;
  /** Nothing is created before it. */
  readonly guard: ITerraformDependable;
}

export class Node extends Construct {
  readonly spec: NodeSpec;
  readonly container: TerraformResource;

  constructor(scope: Construct, id: string, props: NodeProps) {
    super(scope, id);
    const { spec, settings, memorySwap, context, network, guard } = props;
    const { memory, prefix, protectData } = settings;
    this.spec = spec;
    const volume = declareResource(this, 'data', {
      type: 'docker_volume',
      name: context.named(`${spec.name}_data`),
      attributes: { name: spec.volume, labels: [{ label: clusterLabel, value: prefix }] },
      dependsOn: [this.#trial(context, guard)],
      // one that was made again by hand, from a backup, say, would be replaced for its labels, data and all
      lifecycle: { ignoreChanges: ['labels'], ...(protectData && { preventDestroy: true }) },
    });
    const definition = containerDefinition(spec, settings, context.cluster.server.image);
    this.container = declareResource(this, 'container', {
      type: 'docker_container',
      // short addresses: `docker_container.primary` is what plans and logs show
      name: context.named(spec.name),
      attributes: {
        ...snakeCase(definition),
        env: definition.env.map(terraformLiteral),
        memory,
        memory_swap: memorySwap,
        networks_advanced: [{ name: network.getStringAttribute('name'), aliases: [prefix] }],
        volumes: [
          { volume_name: volume.getStringAttribute('name'), container_path: home },
          // in every cluster, so that backups are turned on by a reload
          { volume_name: backupsVolume(prefix), container_path: backupsDirectory },
        ],
      },
      dependsOn: [],
      // what the engine adds by its own configuration is read back, and would replace every server at each deploy; our own changes show in a label
      lifecycle: { ignoreChanges: ['log_opts', 'ulimit'] },
    });
  }

  /**
   * Each server has a trial of its own, although the first that runs does the work for all: only this server has to go before its trial can run
   * again (see the guard in pgraft-cluster.ts), and it goes after its Roll has seen to the same.
   */
  #trial(context: HookContext, guard: ITerraformDependable): TerraformResource {
    const { prefix } = context.cluster;
    const { id, container } = this.spec;
    return declareHook(this, {
      context,
      input: { hook: 'trial', prefix, node: id, container },
      when: 'create',
      triggers: { settings: trialHash(context.cluster) },
      dependsOn: [guard],
    });
  }
}

/** Arguments as Terraform calls them; what they hold stays. */
function snakeCase(attributes: object): Record<string, unknown> {
  const name = (key: string) => key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(attributes).map(([key, value]) => [name(key), value as unknown]));
}
