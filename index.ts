/** The public API of the package. */
export {
  PgraftCluster,
  type PgraftCredentials,
  type PgraftServer,
  type PgraftUrlOptions,
} from './constructs/pgraft-cluster.js';
export type {
  PgraftClusterProps,
  PgraftCredentialsOptions,
  PgraftDependency,
  PgraftProvider,
} from './constructs/props.js';
export type {
  PgraftBackup,
  PgraftDatabase,
  PgraftExporter,
  PgraftExtension,
  PgraftHost,
  PgraftPooler,
  PgraftRestore,
  PgraftRole,
  PgraftS3Store,
  PgraftStandby,
  PgraftTls,
} from './constructs/setting-props.js';
