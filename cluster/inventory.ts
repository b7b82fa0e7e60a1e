/**
 * The contract by which a command learns the clusters of a user's app. It runs the app with a request in the
 * environment, and the constructs write the answer to a file. Pure.
 */
import type { Hosts } from './hosts.js';
import type { ClusterSettings } from './settings/schema.js';

/** Environment variable with an InventoryRequest, as JSON. */
export const inventoryVariable = 'PGRAFT_HOOK_INVENTORY';

export interface InventoryRequest {
  /** Gets the DeclaredCluster[], as JSON. An app without a cluster does not create it. */
  readonly file: string;
  /** The app's usual output directory, absolute. */
  readonly output: string;
  /** End the app once the file is written, which saves the rest of the synthesis. */
  readonly only: boolean;
}

export interface DeclaredCluster {
  readonly prefix: string;
  /** The id of its stack. */
  readonly stack: string;
  readonly hosts?: Hosts | undefined;
  /** The prop `home`. */
  readonly home?: string | undefined;
  /** Its provider's engine, as hooks get it. @default - the cluster has `hosts` */
  readonly engine?: string | undefined;
  readonly settings: ClusterSettings;
}
