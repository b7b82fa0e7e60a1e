/**
 * How a container gets back on its cluster's network. When Docker 29.0 to 29.9 cannot publish a container's port, it
 * forgets the container's network, and the next start succeeds with no network and no ports. Pure.
 */
import { networkName } from '../../cluster/topology.js';

/** The arguments of docker. They work for a stopped container and for a running one, which gets its ports back. */
export function connectArguments(prefix: string, container: string, alias: string | undefined): string[] {
  return ['network', 'connect', ...(alias === undefined ? [] : ['--alias', alias]), networkName(prefix), container];
}

/** The command for advice. Only servers without `hosts` are on that network, and they share the prefix as an alias. */
export function connectServerCommand(prefix: string, container: string): string {
  return `docker ${connectArguments(prefix, container, prefix).join(' ')}`;
}
