/** What a step of the reconciler is, and what it works with. */
import type { Declaration } from '../../../cluster/declaration.js';
import type { HookName } from '../../../cluster/hooks.js';
import type { Docker } from '../../access/docker.js';
import type { Mode } from '../../access/mode.js';
import type { Live } from '../../access/open.js';
import type { Site } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import type { Report } from '../../lib/report.js';

/** One pass through the steps. */
export interface Run extends Declaration {
  /** Undefined in `start`. */
  readonly hook: HookName | undefined;
  /**
   * The version that has stored the declaration, if it is from the servers. The checkout may then be any, so neither
   * its files nor its version are applied.
   */
  readonly storedBy: string | undefined;
  /** See StartOptions. */
  readonly isRestored?: boolean | undefined;
  /** As it was when the pass began. */
  site?: Site;
  readonly docker: Docker;
  readonly report: Report;
  /** Opens new sessions, since an earlier step may have changed what a login needs. */
  readonly withLive: <T>(work: (live: Live) => Promise<T>) => Promise<T>;
  /** The status that was last found healthy. A step that may have disturbed the cluster clears it. */
  healthy?: ClusterView | undefined;
  /** This pass has given the servers a new URL for the heartbeat. @default false */
  hasNewUrl?: boolean;
}

export interface Step {
  readonly name: string;
  /** The hooks that run it. `start` runs every step. */
  readonly hooks: readonly HookName[];
  /** It also runs while containers are missing or differ, since the deploy that ends this may need it. @default false */
  readonly beforeDeploy?: true;
  readonly modes: Readonly<Record<Mode, 'run' | 'skip'>>;
  /** Reads the cluster, and changes what differs. It can be interrupted and repeated. */
  readonly run: (run: Run) => Promise<unknown>;
}
