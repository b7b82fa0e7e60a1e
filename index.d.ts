/** The public types of index.cjs. */
import type { Construct } from 'constructs';
import type {
  PgraftBackup,
  PgraftClusterProps,
  PgraftDependency,
  PgraftProvider,
  PgraftRestore,
  PgraftS3Store,
} from './constructs/props.js';

export type { PgraftBackup, PgraftClusterProps, PgraftDependency, PgraftProvider, PgraftRestore, PgraftS3Store };

export interface PgraftServer {
  /** Docker's name of the container, which is its host name on the cluster's network, too. */
  readonly container: string;
  /** PostgreSQL's port on the host. */
  readonly port: number;
  /** For `dependsOn`. */
  readonly fqn: string;
}

export interface PgraftCredentials {
  /**
   * The name of a Docker volume for containers on the cluster's network; mount it read-only. The file `url` holds a
   * libpq URL with all servers and the password. The file `password` holds the password of role `app`.
   */
  readonly volume: string;
  /** For `dependsOn`: dependents are created once the files exist and the cluster accepts writes. */
  readonly fqn: string;
}

/**
 * A highly available PostgreSQL 17: image, network, servers, and the hooks that form and maintain the cluster.
 *
 * The stack needs the Docker provider. Resources that need the database list the cluster in `dependsOn`.
 */
export declare class PgraftCluster extends Construct {
  constructor(scope: Construct, id: string, props?: PgraftClusterProps);

  /** For `dependsOn`: dependents are created once the cluster accepts writes. */
  readonly fqn: string;
  /** Docker's name of the cluster's network. Containers on it reach the servers by their names, at port 5432. */
  readonly network: string;
  readonly servers: readonly PgraftServer[];
  /** Credentials for containers on the cluster's network. */
  readonly credentials: PgraftCredentials;

  /** A libpq URL for clients on the host: all servers, role and database `app`, without the password. */
  url(target?: 'read-write' | 'prefer-standby'): string;
}
