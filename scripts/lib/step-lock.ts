import { join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { clusterDirectory } from './paths.js';

/**
 * Lets one process at a time run this step of a cluster. Terraform starts hooks side by side, so a wait is usual, and
 * is not reported.
 *
 * @param seconds how long to wait for another process
 */
export async function withStepLock<Result>(
  prefix: string,
  step: string,
  work: () => Promise<Result>,
  seconds?: number,
): Promise<Result> {
  return withLock(join(clusterDirectory(prefix), `${step}.lock`), work, () => undefined, seconds);
}
