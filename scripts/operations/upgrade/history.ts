/**
 * The part of the pause that grows with a cluster's past. pg_upgrade copies the commit log and the multixacts, also with
 * --link, and the standbys get them with the catalog.
 */
import { relay } from '../../access/image/relay.js';
import { historyFolders, historySample } from '../../access/image/snippets.js';
import type { Live } from '../../access/open.js';
import type { Query } from '../../catalog/session.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { History } from '../../plan/upgrade.js';
import { expectRoom } from '../backups/database/room.js';

/** Bytes a second at which a slow disk takes the copy, and syncs it. */
const diskRate = 50e6;

/** Bytes. The estimate's fixed costs cover less than this. */
const negligible = 1e6;

/** Bytes. Well above the 48 MB at which a primary gives up (R21). The commit frees the old history. */
const spare = 2 ** 27;

/** Milliseconds. */
const deadline = 600_000;

const sizeQuery = `select coalesce(sum(size), 0)::float8 as bytes
                     from unnest($1::text[]) folder, pg_ls_dir(folder) file, pg_stat_file(folder || '/' || file, true)`;

interface Servers {
  readonly nodes: readonly { readonly container: string }[];
}

type Tools = Pick<Live, 'docker' | 'clock'>;

/** Read-only, and works with the image of every release. @throws UserError if the servers cannot be reached */
export async function measureHistory({ nodes }: Servers, query: Query, tools: Tools): Promise<History> {
  const [{ bytes } = { bytes: 0 }] = await query<{ bytes: number }>(sizeQuery, { values: [historyFolders] });
  if (bytes < negligible) return { bytes, seconds: 0 };
  const [first, ...standbys] = nodes.map(({ container }) => container);
  const transfer = first === undefined || standbys.length === 0 ? 0 : bytes / (await rateOf(first, standbys, tools));
  return { bytes, seconds: Math.ceil(bytes / diskRate + transfer) };
}

/** A disk that the copy fills would undo the upgrade, but only after an outage. */
export async function findRoomRefusals({ nodes }: Servers, { bytes }: History, { docker }: Tools): Promise<string[]> {
  if (bytes < negligible) return [];
  const containers = nodes.map(({ container }) => container);
  try {
    await expectRoom(docker, containers, { database: bytes, wal: 0, temporary: 0, spare });
    return [];
  } catch (error) {
    if (error instanceof UserError) return [`it copies the commit log and the multixacts, and ${error.message}`];
    throw error;
  }
}

/** Packs and sends a sample as the pause will. @returns unpacked bytes a second */
async function rateOf(source: string, targets: readonly string[], { docker, clock }: Tools): Promise<number> {
  const began = clock.now();
  try {
    const sizes = await relay({ source, targets, ...historySample, end: AbortSignal.timeout(deadline) }, docker);
    const bytes = Math.min(...sizes.map(Number));
    if (!(bytes > 0)) throw new UserError('nothing has arrived');
    return bytes / ((clock.now() - began) / 1000);
  } catch (error) {
    throw new UserError(
      `the transfer to the standbys could not be timed, which is needed to estimate how long the upgrade pauses the cluster: ${messageOf(error)}; deploy again`,
    );
  }
}
