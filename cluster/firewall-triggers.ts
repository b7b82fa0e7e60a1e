/** The triggers by which a deploy updates the machines' firewall. An undefined value is no trigger. Pure. */
import { admissionOf } from './firewall.js';
import type { HookCluster } from './hook-input.js';
import type { Companion } from './image-tag.js';
import { hostPorts } from './topology.js';

/** For the hook Version. The review reads a change of the setting here. */
export function firewallTrigger({ firewall }: HookCluster): string | undefined {
  return firewall && JSON.stringify(firewall);
}

/** For the hook that builds a companion's image. No other hook is sure to run before the companion listens on a new port. */
export function portsTrigger(cluster: HookCluster, companion: Companion): string | undefined {
  const ports = hostPorts(cluster).flatMap(({ port, setting }) => (setting === companion ? [port] : []));
  return admissionOf(cluster) && [...new Set(ports)].join();
}
