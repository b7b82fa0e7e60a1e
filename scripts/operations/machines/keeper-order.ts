/** What a hook and the keeper of its lock tell each other. */
import type { Machine } from '../../../cluster/hosts.js';
import type { Holder } from './lock-container.js';

/** The keeper's argument, as JSON. */
export interface KeeperOrder {
  readonly prefix: string;
  readonly machines: readonly Machine[] | undefined;
  readonly holder: Holder;
}

/** The keeper prints its warnings and this, or an error, and closes its output. */
export const keeperIsReady = '(the lock is kept)';
