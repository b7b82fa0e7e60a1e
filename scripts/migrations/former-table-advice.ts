/** What to say of a machine that still has the nftables table of 0.4.0's guide, which no deploy updates. */
import { commandName } from '../../base/commands.mjs';
import { UnreachableError } from '../access/docker-errors.js';
import type { Engine } from '../access/engine.js';
import { unless } from '../lib/errors.js';

const file = '/etc/pgraft.nft';

/** Completes a sentence about a machine. */
export const formerTableFault =
  "still has the table inet pgraft of 0.4.0's guide, which keeps out the machines and networks that it does not list";

/**
 * What to do if that table on `engine` may be what drops the packets of `address`; otherwise undefined.
 *
 * @param isListed whether the kernel has the table. Only root can tell without our program, so its file then decides
 */
export async function formerTableAdvice(
  engine: Engine,
  address: string,
  isListed: boolean | undefined,
): Promise<string | undefined> {
  const hasFile = async () => (await unless(UnreachableError, engine.shell(`ls ${file}; true`)))?.includes(file);
  if ((isListed ?? (await hasFile())) !== true) return undefined;
  return (
    `${engine.name} ${formerTableFault}. Name the clients' networks in the setting firewall and run ${commandName('provision')}, ` +
    `or add ${address} to ${file} there and run "systemctl reload pgraft-firewall". ` +
    'If that table has the address already, look for another firewall on the way'
  );
}
