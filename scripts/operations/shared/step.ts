/** What a step of the reconciler is, and what it works with. */
import type { Declaration } from '../../../cluster/declaration.js';
import type { HookName } from '../../../cluster/hooks.js';
import type { Docker } from '../../access/docker.js';
import type { Part } from '../../access/image/volume-reading.js';
import type { Mode } from '../../access/mode.js';
import type { Observation } from '../../access/observation.js';
import type { Live } from '../../access/open.js';
import type { Holder } from '../../access/protection.js';
import type { Site } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import type { Report } from '../../lib/report.js';

/** What is asked beside the observation's request, at the same time. Each is undefined if it is not known. */
interface FurtherFacts {
  /** By SQL through the published ports, without the entry points' states. */
  readonly view?: ClusterView | undefined;
  /** Whether another processor architecture has written the primary's indexes. */
  readonly architecture?: 'same' | 'other' | undefined;
  readonly holders?: readonly Holder[] | undefined;
  /** With `hosts`: the fingerprint of the certificate that each server shows, by its container. */
  readonly certificates?: ReadonlyMap<string, string | undefined> | undefined;
}

export type Fact = Part | keyof FurtherFacts;

/** What the steps decide from. */
export type Seen = Observation & FurtherFacts;

/** The facts that have to be observed again. `all` also lists the Docker objects again, and ends the SQL sessions. */
export type Outdated = readonly Fact[] | 'all';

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
  /** Terraform has just applied a change. Backups that fail are then a warning, as in a user's stack. @default false */
  readonly hasDeployed?: boolean | undefined;
  /** The latest observation. It has the facts that the remaining steps read. */
  seen: Seen;
  /** As it was when the pass began. */
  site?: Site;
  readonly docker: Docker;
  readonly report: Report;
  /** With the sessions of the pass, one on each server. */
  readonly withLive: <T>(work: (live: Live) => Promise<T>) => Promise<T>;
  /** With sessions that no other work has used, for a verdict and for work that follows a restart of all servers. */
  readonly withNewLive: Run['withLive'];
  /** The status that was last found healthy. A step that may have disturbed the cluster clears it. */
  healthy?: ClusterView | undefined;
  /** This pass has given the servers a new URL for the heartbeat. @default false */
  hasNewUrl?: boolean;
  /** Is thrown after the last step, because it must keep no other step from its work. @default - there is none */
  failure?: Error;
}

export interface Work {
  /** What it needs of `seen`, beside the records and the secrets. Any other fact is unknown. @default - nothing more */
  readonly reads?: readonly Fact[];
  /** Sends no request. It is false only if `seen` proves that there is nothing to do, so what is unknown is due. */
  readonly isDue: (run: Run) => boolean;
  /**
   * Changes what differs. It can be interrupted and repeated. Before it overwrites, destroys or restarts anything, it
   * reads the cluster again.
   */
  readonly apply: (run: Run) => Promise<Outdated>;
}

export interface Step extends Work {
  readonly name: string;
  /** The hooks that run it. `start` runs every step. */
  readonly hooks: readonly HookName[];
  /** It also runs while containers are missing or differ, since the deploy that ends this may need it. @default false */
  readonly beforeDeploy?: true;
  readonly modes: Readonly<Record<Mode, 'run' | 'skip'>>;
}
