/** One server: its volume, trial and container. None depends on the number of servers or on the current leader. */
import type { ITerraformDependable, TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { containerDefinition, trialHash } from '../cluster/container-definition.js';
import type { Machine } from '../cluster/hosts.js';
import type { ClusterSettings } from '../cluster/settings/schema.js';
import { declareResource, terraformLiteral } from './resource.js';
import { backupsDirectory, backupsVolume, clusterLabel, type NodeSpec } from '../cluster/topology.js';
import { declareNetwork } from './engine-objects.js';
import { declareHook, type HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { declarePin } from './pin.js';

/** Where the volume is mounted: data, Raft state and secrets live there. */
const home = '/var/lib/postgresql';

/**
 * No limit of memory and swap together: the only value that every engine keeps. One without swap accounting replaces any
 * other by this, which every plan would then change back. Docker's default, twice the memory, could not be outgrown in place.
 */
const unlimitedSwap = -1;

export interface NodeProps {
  readonly spec: NodeSpec;
  readonly settings: ClusterSettings;
  readonly context: HookContext;
  /** Undefined with `hosts`: the server uses the network of its machine. */
  readonly network: TerraformResource | undefined;
  /** Nothing is created before it. */
  readonly guard: ITerraformDependable;
}

export class Node extends Construct {
  readonly spec: NodeSpec;
  readonly volume: TerraformResource;
  readonly container: TerraformResource;
  /** That of its machine; undefined without `hosts`. */
  readonly network: TerraformResource | undefined;

  constructor(scope: Construct, id: string, props: NodeProps) {
    super(scope, id);
    const { spec, settings, context, network, guard } = props;
    const { memory, prefix, protectData } = settings;
    this.spec = spec;
    const machine = context.cluster.machines?.find((one) => one.id === spec.id);
    const provider = providerOf(context.named, machine?.id);
    const trial = this.#trial(context, guard, machine);
    this.network = machine && this.#machineNetwork(props);
    this.volume = declareResource(this, 'data', {
      type: 'docker_volume',
      name: context.named(`${spec.name}_data`),
      attributes: { name: spec.volume, labels: [{ label: clusterLabel, value: prefix }] },
      // A refresh then asks the machine for one thing first, and the provider shares that login (shared-ssh.ts).
      dependsOn: [trial, ...(this.network ? [this.network] : [])],
      provider,
      // a volume recreated by hand, as from a backup, must not be replaced and emptied because its labels differ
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
        memory_swap: memory === undefined ? undefined : unlimitedSwap,
        networks_advanced: network && [{ name: network.getStringAttribute('name'), aliases: [prefix] }],
        volumes: [
          { volume_name: this.volume.getStringAttribute('name'), container_path: home },
          // mounted also without backups, so that enabling them needs only a reload. Several machines need S3
          ...(machine === undefined ? [{ volume_name: backupsVolume(prefix), container_path: backupsDirectory }] : []),
        ],
      },
      dependsOn: [],
      provider,
      // The provider reads back the engine's defaults, and our values in a spelling of its own. Either would replace
      // every server at each deploy. Our own changes still take effect through the definition label.
      lifecycle: { ignoreChanges: ['log_opts', 'ulimit', ...Object.keys(context.cluster.server.attributes ?? {})] },
    });
  }

  /** It does not wait for the trial, which is replaced with the server: the poolers would then wait for the roll. */
  #machineNetwork({ spec, settings, context, guard }: NodeProps): TerraformResource {
    const input = { hook: 'admit', prefix: settings.prefix, node: spec.id } as const;
    const pin = declarePin(this, spec, context, declareHook(this, { context, input, dependsOn: [guard] }));
    return declareNetwork(this, context, { checked: pin, subnet: settings.subnet, machine: spec.id });
  }

  /**
   * The trial checks that PostgreSQL starts with the declared settings. The first one to run does the work for all, but
   * a shared resource would make Terraform remove every server before rerunning it (see #declareGuard in
   * pgraft-cluster.ts). This one waits only for its own server, whose Roll hook has already run the same check.
   */
  #trial(context: HookContext, guard: ITerraformDependable, machine: Machine | undefined): TerraformResource {
    const { prefix } = context.cluster;
    const { id, container } = this.spec;
    return declareHook(this, {
      context,
      input: { hook: 'trial', prefix, node: id, container },
      // the checks find out whether another SSH target is the same machine
      triggers: { settings: trialHash(context.cluster), ...(machine !== undefined && { ssh: machine.ssh }) },
      dependsOn: [guard],
    });
  }
}

/** Convert the top-level keys to Terraform's spelling. */
function snakeCase(attributes: object): Record<string, unknown> {
  const name = (key: string) => key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(attributes).map(([key, value]) => [name(key), value as unknown]));
}
