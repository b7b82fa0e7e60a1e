/** Finds the machines that the cluster's rules would cut off from the others. Read-only. */
import { withoutLost } from '../../../cluster/hosts.js';
import { UnreachableError } from '../../access/docker-errors.js';
import type { Engines } from '../../access/engines.js';
import { sourcesTowards } from '../../access/firewall.js';
import { unless } from '../../lib/errors.js';

/**
 * The rules admit a machine by its `address`. If that is its second one in a network, it connects from the first.
 *
 * @returns a sentence for each machine that is known to connect from another address
 */
export async function findOtherSources({ engines, machines }: Engines): Promise<string[]> {
  const addresses = withoutLost(machines).map(({ address }) => address);
  const found = engines.map(async (engine) => {
    const own = engine.machine?.address;
    if (own === undefined) return [];
    const sources = (await unless(UnreachableError, sourcesTowards(engine, addresses))) ?? [];
    const others = sources.filter((source) => source !== own);
    if (others.length === 0) return [];
    return [
      `${engine.name} connects to the other machines from ${others.join(', ')}, and their firewall would admit only its address ${own}; ` +
        `give its routes to them "src ${own}", or set firewall to own and close the ports yourself`,
    ];
  });
  return (await Promise.all(found)).flat();
}
