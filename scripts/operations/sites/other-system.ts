/** Whether an archive is of the database that a cluster holds (safety.md R45). Pure. */
import type { NodeState } from '../../access/node-state.js';
import type { SourceArchive } from './source-archive.js';

/**
 * Names, links between archives and a higher major version prove nothing: a source that began empty has those too.
 *
 * @param followed the name of the archive that the servers' data was restored from, if any
 * @returns what to say of the source; undefined if its archive continues the servers' data, or they have none
 */
export function whyOtherSystem(
  servers: readonly Pick<NodeState, 'data' | 'system_identifier'>[],
  { archive, system, upgrades }: Pick<SourceArchive, 'archive' | 'system' | 'upgrades'>,
  followed: string | undefined,
): string | undefined {
  const held = servers.filter(({ data }) => data === 'present').map(({ system_identifier }) => system_identifier);
  const known = held.filter((one) => one !== '');
  const other = known.find((one) => one !== system && !upgrades.some(({ from, to }) => from === one && to === system));
  if (other !== undefined)
    return `whose archive ${archive.name} is of another database (system identifier ${system}, not ${other}), with no record of an upgrade between them`;
  if (held.length > 0 && known.length === 0 && followed !== archive.name)
    return `whose archive ${archive.name} may be of another database, since no server here can read its system identifier`;
  return undefined;
}
