/** Finds the connected clients that a deploy's firewall would cut off. Read-only. */
import { covers, without, type Ranges } from '../../../cluster/address-ranges.js';
import { withoutLost } from '../../../cluster/hosts.js';
import type { Engine } from '../../access/engine.js';
import { withLive } from '../../access/open.js';
import { readClients } from '../../catalog/follow-up.js';
import { serversOf } from '../../catalog/open-sessions.js';
import { readPoolers } from '../../catalog/pools.js';
import { UserError } from '../../lib/errors.js';
import { closedTo, cutOffWarnings } from '../../plan/firewall.js';
import type { ReviewInput } from '../../plan/situation.js';
import { subnets } from '../access/pooler-origin.js';

const loopback = ['127.0.0.0/8', '::1'];

/** It asks nothing unless the deploy closes the ports of a deployed cluster to somebody. */
export async function checkFirewallClients({
  prefix,
  changes,
  situation,
  machines = [],
}: Pick<ReviewInput, 'prefix' | 'changes' | 'situation' | 'machines'>): Promise<{
  warnings: string[];
  unchecked: string[];
}> {
  const closed = closedTo(changes.firewall);
  const unknown = (why: string) => `Which connected clients the firewall cuts off: ${why}.`;
  if (closed.length === 0 || changes.deployed.length === 0 || situation.kind === 'absent')
    return { warnings: [], unchecked: [] };
  if (situation.kind === 'unknown') return { warnings: [], unchecked: [unknown('the servers were not asked')] };
  try {
    return await withLive({ prefix }, async (live) => {
      const [{ clients, problems }, ...inside] = await Promise.all([
        readClients({ servers: serversOf(situation.view, live), poolers: await readPoolers(live) }),
        ...live.docker.engines.map(bridgeRanges),
      ]);
      const own = withoutLost(machines).map(({ address }) => address);
      const outside = without(closed, [...loopback, ...own, ...inside.flat()]);
      // a link-local address ends with its interface
      const cutOff = clients.filter(({ address }) => address !== null && covers(outside, [address.replace(/%.*/, '')]));
      return { warnings: cutOffWarnings(cutOff), unchecked: problems.map(unknown) };
    });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { warnings: [], unchecked: [unknown(error.message)] };
  }
}

/** The addresses of a machine's own containers, which the rules always admit. The poolers are among those. */
async function bridgeRanges(engine: Engine): Promise<Ranges> {
  const names = (await engine.rows(['network', 'ls', '--quiet', '--filter', 'driver=bridge'])).flat();
  if (names.length === 0) return [];
  const rows = await engine.rows(['network', 'inspect', '--format', '{{json .IPAM.Config}}', ...names]);
  return rows.flatMap((row) => subnets.parse(JSON.parse(row.join('')) ?? [])).map(({ Subnet }) => Subnet);
}
