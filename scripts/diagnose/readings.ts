/** What `diagnose` has read from a cluster, before it is judged. */
import type { WaitingPool } from '../access/pool-console.js';
import type { Activity } from './read-activity.js';
import type { Counter } from './read-counters.js';
import type { Statement } from './read-statements.js';
import type { InvalidIndex, Table } from './read-tables.js';

export interface ServerReading extends Activity {
  readonly id: number;
  readonly name: string;
  readonly isPrimary: boolean;
  readonly isReportReplica: boolean;
  readonly statements: readonly Statement[];
}

export interface PoolReading extends WaitingPool {
  readonly pooler: string;
  /** The processes that the pooler's pools have, by the name of the server. */
  readonly processes: Readonly<Record<string, readonly number[]>>;
}

export interface UnusedIndex {
  readonly name: string;
  readonly bytes: number;
  readonly isPartitioned: boolean;
  /** For how long all servers have been counting. */
  readonly seconds: number;
}

export interface DatabaseReading {
  readonly name: string;
  readonly tables: readonly Table[];
  readonly counters: readonly Counter[];
  readonly invalidIndexes: readonly InvalidIndex[];
  readonly unusedIndexes: readonly UnusedIndex[];
}

export type Check = 'sessions' | 'pools' | 'statements' | 'tables' | 'keys' | 'invalid-indexes' | 'unused-indexes';

export interface Unchecked {
  readonly check: Check;
  /** A server or a pooler. @default - the problem is not of one */
  readonly server?: string;
  /** @default - the check is not of one database, or was made in none */
  readonly database?: string;
  readonly problem: string;
}

export interface Readings {
  /** ISO 8601. */
  readonly takenAt: string;
  /** The one that the user has asked about. @default - all */
  readonly database?: string | undefined;
  /** Those that have answered. */
  readonly servers: readonly ServerReading[];
  /** Those in which clients wait. */
  readonly pools: readonly PoolReading[];
  readonly databases: readonly DatabaseReading[];
  readonly unchecked: readonly Unchecked[];
}
