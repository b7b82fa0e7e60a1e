/** What a hook and the keeper of its lock tell each other. */
import type { Machine } from '../../../cluster/hosts.js';
import type { Holder } from './lock-container.js';

/** The keeper's argument, as JSON. */
export interface KeeperOrder {
  readonly prefix: string;
  readonly machines: readonly Machine[];
  readonly holder: Holder;
}

/** The keeper prints this or an error, and closes its output. */
export const keeperIsReady = 'held';
