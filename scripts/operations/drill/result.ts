/** What `drill --faults` finds. `--json` prints it as it is, so its keys are public. Pure. */

/** In the order in which the drill takes them. */
export const stepNames = ['kill-primary', 'hang-primary', 'kill-standby', 'switchover', 'reboot', 'restore'] as const;

export type StepName = (typeof stepNames)[number];

/** The addresses that `url` prints. `servers` is the URL of all servers, and `standbys` its read-only form. */
export const addressKinds = ['servers', 'session', 'pool', 'standbys', 'read-pool'] as const;

export type AddressKind = (typeof addressKinds)[number];

export interface AddressName {
  readonly kind: AddressKind;
  /** With `hosts`, the machine that has this pooler. @default - there is one address of this kind */
  readonly machine?: number;
}

export interface Wait extends AddressName {
  /** The longest time for which the client at this address got no answer. */
  readonly milliseconds: number;
}

export interface StepResult {
  readonly step: StepName;
  readonly outcome: 'passed' | 'failed' | 'skipped';
  /** The container that the fault was aimed at. */
  readonly server?: string;
  /** Why it failed or was skipped. */
  readonly reasons: readonly string[];
  /** The poolers of a machine that reboots are left out, because a load balancer sends their clients elsewhere. */
  readonly waits: readonly Wait[];
  /** The rows that were acknowledged since the step before. The restore has all of them. */
  readonly acknowledged?: number;
  /** Of all rows that were acknowledged so far. Absent if they could not be counted. */
  readonly missing?: number;
  /** From the fault until the cluster could lose its primary again. Absent if that did not happen. */
  readonly safeAfterMilliseconds?: number;
}

export interface DrillResult {
  readonly outcome: 'passed' | 'failed' | 'incomplete';
  /** One sentence. */
  readonly verdict: string;
  readonly cluster: string;
  /** Of pgraft-cluster. */
  readonly version: string;
  /** ISO 8601. */
  readonly startedAt: string;
  readonly milliseconds: number;
  readonly steps: readonly StepResult[];
  /** Why the drill failed or is incomplete. */
  readonly problems: readonly string[];
  readonly notTried: readonly string[];
}

export function takesWrites({ kind }: AddressName): boolean {
  return kind !== 'standbys' && kind !== 'read-pool';
}

const addressWords: Readonly<Record<AddressKind, string>> = {
  servers: 'the URL of all servers',
  session: 'the session address',
  pool: 'the pool for writes',
  standbys: 'the read-only URL of all servers',
  'read-pool': 'the pool for reads',
};

export function addressText({ kind, machine }: AddressName): string {
  return `${addressWords[kind]}${machine === undefined ? '' : ` on machine ${machine}`}`;
}

export const stepTitles: Readonly<Record<StepName, string>> = {
  'kill-primary': 'Kill the primary',
  'hang-primary': 'Hang the primary',
  'kill-standby': 'Kill a standby',
  switchover: 'Make a switchover',
  reboot: 'Reboot a machine',
  restore: 'Restore the backup',
};

export function skipped(step: StepName, reason: string): StepResult {
  return { step, outcome: 'skipped', reasons: [reason], waits: [] };
}
