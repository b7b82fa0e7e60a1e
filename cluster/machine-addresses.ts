/** The Terraform addresses of a machine's Docker resources. Pure. */
import { isLost, onMachine, type Machine } from './hosts.js';
import { nodeName } from './topology.js';

/**
 * All that the lost machines may have, whatever the settings are now: they may have been others at the last deploy.
 *
 * @param named gives a short name its stem. @default - the standalone stack, which has none
 */
export function lostAddresses(machines: readonly Machine[] = [], named = (name: string) => name): string[] {
  return machines.filter(isLost).flatMap(({ id }) =>
    Object.entries({
      docker_container: [nodeName(id), ...['rw', 'ro', 'exporter'].map((name) => onMachine(name, id))],
      docker_volume: [`${nodeName(id)}_data`, onMachine('credentials', id), onMachine('role-credentials', id)],
      docker_network: [onMachine('network', id)],
      docker_image: [onMachine('node', id)],
    }).flatMap(([type, names]) => names.map((name) => `${type}.${named(name)}`)),
  );
}
