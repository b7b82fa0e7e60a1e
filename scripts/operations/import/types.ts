/** What the parts of an import share. */
import type { Live } from '../../access/open.js';
import type { Session } from '../../access/programs.js';
import type { Report } from '../../lib/report.js';

/** Where the old server is. It has no password, so it may be shown and stored. */
export interface OldAddress {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly database: string;
  /** Further parameters of libpq, such as sslmode. */
  readonly parameters: Readonly<Record<string, string>>;
}

/** A temporary container with the cluster's own client programs. It reaches the old server and the primary. */
export interface Workspace {
  /** The old database, as its superuser. */
  readonly old: Session;
  /** A folder in the container that has room for a dump, and is removed with the container. */
  readonly directory: string;
  /**
   * A session from this container to the current primary, for programs that read the dump. The password stays out of
   * every process list.
   *
   * @param login @default - the superuser
   */
  readonly toPrimary: (database: string, login?: { name: string; password: string }) => Promise<Session>;
}

export interface ImportRequest {
  readonly address: OldAddress;
  /** The declared, empty database of the cluster. */
  readonly database: string;
  /** A trial is a dump that locks no client out, and whose copy gets another name. */
  readonly way: 'dump' | 'trial' | 'subscription';
  readonly jobs: number;
  /** The user allows the code of the database's owners to run as the superuser. */
  readonly asSuperuser: boolean;
}

export interface Import extends ImportRequest {
  /** Sixteen hexadecimal digits. Everything that this import creates on either side has them in its name. */
  readonly id: string;
  /** The cluster's database that holds the copy until the copy is whole. */
  readonly staging: string;
  /** The owner of the declared database. */
  readonly owner: string;
  readonly workspace: Workspace;
  /** The superuser's session in the current primary's container. It waits for a primary. @param database @default postgres */
  readonly primary: (database?: string) => Promise<Session>;
  readonly live: Live;
  readonly report: Report;
  readonly end: AbortSignal;
}

/** A change on the old server, with the SQL that takes it back. Running `undo` twice does no harm. */
export interface OldChange {
  readonly sql: string;
  readonly undo: string;
}
