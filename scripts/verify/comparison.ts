/** Whether a deploy compares the servers, and what that costs. The review and the deploy both ask here. */
import type { Container } from '../access/docker.js';
import type { Live } from '../access/open.js';
import { readEach } from '../access/sql.js';
import { disagreementsOf, type Verification } from '../access/verification.js';
import { answeringServers, type ClusterView } from '../access/view.js';
import { sizeText } from '../status/format.js';
import { durationText } from './estimate.js';
import { filesOn } from './files.js';
import type { Load } from './load.js';
import { mayDiffer } from '../migrations/older-images.js';
import type { Server } from './replay.js';

const sizeDeadline = 10_000;

export interface Comparison {
  /** An image could leave the servers different, they disagreed at the last verification, or that is not known. */
  readonly reason: 'image' | 'disagreement' | 'unknown';
  /** `all data, 1.2 TiB on each server, and takes about 12h`. */
  readonly cost: string;
}

/** @param last undefined if it could not be read */
export function whyCompared(
  containers: readonly Pick<Container, 'rewind'>[],
  last: Verification | null | undefined,
): Comparison['reason'] | undefined {
  if (last && disagreementsOf(last).length > 0) return 'disagreement';
  if (mayDiffer(containers)) return 'image';
  return last === undefined ? 'unknown' : undefined;
}

/** It lists files, because a query on the primary could overwrite what the comparison is to find. */
export async function costOfComparison({ sql }: Pick<Live, 'sql'>, view: ClusterView, load: Load): Promise<string> {
  const sizeOn = async (server: Pick<Server, 'endpoint'>) =>
    sql === undefined ? [] : [(await filesOn(sql, server, sizeDeadline)).reduce((sum, { bytes }) => sum + bytes, 0)];
  const sizes = (await readEach(answeringServers(view), sizeOn)).flat();
  if (sizes.length === 0)
    return `all data, whose size is not known, and takes ${durationText(100 * 1024 ** 3, load)} for 100 GiB`;
  const bytes = Math.max(...sizes);
  return `all data, ${sizeText(bytes)} on each server, and takes ${durationText(bytes, load)}`;
}
