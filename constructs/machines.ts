/** What a cluster with `hosts` declares for its machines: a Docker provider each, and the end of those that are lost. */
import type { TerraformProvider } from 'cdktf';
import type { Construct } from 'constructs';
import { registrySource, registryVersion } from '../base/docker-provider.mjs';
import { isOlder } from '../base/requirements.mjs';
import { onMachine, type Machine } from '../cluster/hosts.js';
import { lostAddresses } from '../cluster/machine-addresses.js';
import { SettingsError } from '../cluster/settings/checks.js';
import { sshSetupFor } from '../cluster/ssh-options.js';
import type { HookContext } from './hook.js';
import { deployedPlacements } from './local-state.js';
import { coreOf, declareLate, stackOf } from './resource.js';
import { sharingOptions } from './shared-ssh.js';

type Named = HookContext['named'];

const machineProviders = new WeakSet<TerraformProvider>();

export function isMachineProvider(provider: TerraformProvider): boolean {
  return machineProviders.has(provider);
}

/** The value of a resource's `provider`; undefined for a resource of no machine. */
export function providerOf(named: Named, machine: number | undefined): string | undefined {
  return machine === undefined ? undefined : `docker.${aliasOf(named, machine)}`;
}

function aliasOf(named: Named, machine: number): string {
  return named(onMachine('machine', machine));
}

/**
 * Machines that leave or are lost keep their provider: without it Terraform can neither destroy nor forget a resource.
 * It connects only when a resource needs it, so never to a machine that is forgotten.
 *
 * @returns the providers by machine
 */
export function declareMachines(
  cluster: Construct,
  machines: readonly Machine[],
  named: Named,
): ReadonlyMap<number, TerraformProvider> {
  const removed = lostAddresses(machines, named).map((from) => ({ from, lifecycle: { destroy: false } }));
  declareLate(cluster, 'machines', () => ({ ...providerRequirement(cluster), ...(removed.length > 0 && { removed }) }));
  const sharing = sharingOptions(cluster);
  return new Map(
    machines.map((machine) => {
      const options = [...sshSetupFor(machine).options, ...sharing(machine.ssh)];
      return [machine.id, declareProvider(cluster, machine, aliasOf(named, machine.id), options)];
    }),
  );
}

function declareProvider(
  scope: Construct,
  { id, ssh }: Machine,
  alias: string,
  options: readonly string[],
): TerraformProvider {
  // left out, the empty ones would come from DOCKER_CONTEXT and DOCKER_CERT_PATH, and win over the host
  const block = { alias, host: `ssh://${ssh}`, ssh_opts: options, context: '', cert_path: '' };
  class MachineProvider extends coreOf(scope).TerraformProvider {
    override get alias() {
      return alias;
    }
    /** Without `required_providers`, which would overwrite the stack's own. */
    override toTerraform() {
      return { provider: { docker: [{ ...block }] } };
    }
    override toHclTerraform() {
      return this.toTerraform();
    }
  }
  const provider = new MachineProvider(scope, onMachine('machine', id), {
    terraformResourceType: 'docker',
    terraformGeneratorMetadata: { providerName: 'docker' },
  });
  machineProviders.add(provider);
  return provider;
}

interface Requiring {
  readonly terraform?: { readonly required_providers?: { readonly docker?: { source?: string; version?: string } } };
}

/**
 * The provider's source and version, if the stack has no Docker provider of its own to state them.
 *
 * @throws SettingsError if the stack's provider lacks SSH, or connects to every machine when it starts
 */
function providerRequirement(cluster: Construct): Requiring {
  const stack = stackOf(cluster);
  const own = stack.allProviders().filter((one) => one.terraformResourceType === 'docker' && !isMachineProvider(one));
  // cdktf has no other way to read what addOverride() has set
  const overrides = Reflect.get(stack, 'rawOverrides') as Requiring;
  const stated = [...own.map((one) => one.toTerraform() as Requiring), overrides].map(
    ({ terraform }) => terraform?.required_providers?.docker,
  );
  const [source = '', version = ''] = (['source', 'version'] as const).map(
    (key) => stated.findLast((one) => one?.[key] !== undefined)?.[key],
  );
  const about = `hosts (PgraftCluster ${cluster.node.id}): needs the Docker provider ${registrySource} ${registryVersion} or newer`;
  if (source.endsWith('/embedded/docker')) {
    throw new SettingsError([`${about}, and the stack has the embedded one, which has no SSH; use that provider`]);
  }
  if (/^\d+\.\d+\.\d+$/.test(version) && isOlder(version, registryVersion)) {
    throw new SettingsError([
      `${about}, and the stack asks for ${version}, with which a dead machine could not be replaced; add ` +
        `stack.addOverride('terraform.required_providers.docker.version', '${registryVersion}')`,
    ]);
  }
  if (own.length > 0) return {};
  return { terraform: { required_providers: { docker: { source: registrySource, version: registryVersion } } } };
}

/**
 * Explains at synthesis, where the state is local, what Terraform would refuse in its own words: resources whose
 * provider is gone, and the postcondition of Teardown.
 */
export function refuseMovedCluster(
  cluster: Construct,
  { prefix, machines }: { readonly prefix: string; readonly machines?: readonly Machine[] | undefined },
  named: Named,
): void {
  declareLate(cluster, 'placement', () => {
    const mistakes = deployedPlacements(cluster, prefix, (id) => aliasOf(named, id)).map(({ isLocal, ids }) => {
      if (machines !== undefined && isLocal) return hostsAdded(prefix);
      const deleted = ids.filter((id) => !machines?.some((machine) => machine.id === id));
      if (deleted.length === 0) return undefined;
      return machines === undefined ? hostsDropped(prefix, ids) : lineDeleted(prefix, deleted);
    });
    // another workspace may be selected after synthesis
    const [first] = mistakes;
    if (first !== undefined && !mistakes.includes(undefined)) throw new SettingsError([first]);
    return {};
  });
}

export function hostsAdded(prefix: string): string {
  return (
    `Cluster ${prefix} is deployed on one machine, and hosts cannot be added to it. Take hosts out again. ` +
    'To move it, restore its backups from S3 into a new cluster that has hosts.'
  );
}

function hostsDropped(prefix: string, ids: readonly number[]): string {
  return `Cluster ${prefix} is deployed on machine ${ids.join(', ')} of hosts, which is not set now. Set it as it was.`;
}

function lineDeleted(prefix: string, ids: readonly number[]): string {
  return (
    `Cluster ${prefix} is deployed on machine ${ids.join(', ')}, which hosts lacks now. Put the line back with ` +
    "state: 'leaving', or with state: 'lost' if the machine is dead, and deploy. Delete it after that."
  );
}
