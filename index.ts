/** The public API of the package. */
export { PgraftCluster, type PgraftCredentials, type PgraftServer } from './constructs/pgraft-cluster.js';
export type {
  PgraftBackup,
  PgraftClusterProps,
  PgraftDependency,
  PgraftExporter,
  PgraftPooler,
  PgraftProvider,
  PgraftRestore,
  PgraftS3Store,
} from './constructs/props.js';
