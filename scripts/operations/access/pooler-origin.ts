/** Finds out where a server sees the poolers' connections come from. */
import * as z from 'zod';
import { withoutLost } from '../../../cluster/hosts.js';
import { normalized, without } from '../../../cluster/address-ranges.js';
import { networkName } from '../../../cluster/topology.js';
import type { Docker } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { activeEngines } from '../../access/engines.js';
import type { PoolerOrigin } from './server-rules.js';

/** What Docker prints as `.IPAM.Config` of a network. */
export const subnets = z.array(z.object({ Subnet: z.string(), Gateway: z.string().optional() }));

/** For a cluster with poolers. @throws UserError when an engine does not answer */
export async function readPoolerOrigin(prefix: string, docker: Docker): Promise<PoolerOrigin> {
  const network = networkName(prefix);
  const inside = await Promise.all(
    activeEngines(docker).engines.map(async (engine) => containerRanges(network, engine)),
  );
  // a lost machine gets no new list, so its poolers must not be trusted if it returns
  const machines = withoutLost(docker.machines);
  // a pooler has its own address at the server of its machine, and that of the machine at the others
  const ranges = normalized([...inside.flat(), ...machines.map(({ address }) => address)]);
  if (docker.machines !== undefined) return { ranges };
  return { ranges, names: { network, containers: [`${prefix}-rw`, `${prefix}-ro`] } };
}

/** Without the gateway, whose address the clients of a published port have. A new machine may have no network yet. */
async function containerRanges(network: string, engine: Engine): Promise<string[]> {
  const similar = await engine.networks({ name: [network] });
  if (!similar.some(({ name }) => name === network)) return [];
  const rows = await engine.rows(['network', 'inspect', '--format', '{{json .IPAM.Config}}', network]);
  return subnets
    .parse(JSON.parse(rows.flat().join('')))
    .flatMap(({ Subnet, Gateway = '' }) => without([Subnet], Gateway.match(/^[^/]+/) ?? [firstTwo(Subnet)]));
}

/** Docker may name no gateway for a declared subnet. It then uses the address that follows the subnet's own. */
function firstTwo(subnet: string): string {
  return subnet.replace(/\d+$/, subnet.includes(':') ? '127' : '31');
}
