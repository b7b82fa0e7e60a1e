/** The steps of docs/guide/production.md, with the addresses of a rig. */
import { blockIn } from '../support/page-blocks.js';
import type { TestHost } from './rig.js';
import { operatorAddress } from './rig/network.js';

/** Loads the firewall, which admits `hosts` to each other. @param ports by those of the page @param on where it is loaded */
export async function closePorts(
  hosts: readonly TestHost[],
  ports: Readonly<Record<number, number>> = {},
  on = hosts,
): Promise<void> {
  const rules = blockIn('guide/production.md', '2. Close the ports', 'nft')
    .replace('10.0.0.1, 10.0.0.2, 10.0.0.3', hosts.map(({ address }) => address).join(', '))
    .replace('10.0.1.0/24', operatorAddress)
    .replaceAll(/\b\d{4}\b/g, (port) => String(ports[Number(port)] ?? port));
  await Promise.all(on.map(async (host) => host.run(['nft', '--file', '-'], rules)));
}
