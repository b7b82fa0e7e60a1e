import type { PgraftRestore, PgraftSettings } from './setting-props.js';

/** A `DockerProvider`, of cdktf or cdktn. */
export interface PgraftProvider {
  readonly terraformResourceType: string;
  readonly alias?: string | undefined;
}

/** A resource, data source, module or cluster, of cdktf or cdktn. */
export interface PgraftDependency {
  readonly fqn: string;
}

/** The options of `credentialsFor()`. */
export interface PgraftCredentialsOptions {
  /**
   * The user who gets the key of a role with `clientCertificate`. libpq refuses a key that every user can read.
   * @default - root, and the users in group 0
   */
  readonly uid?: number | undefined;
}

/**
 * The props of `PgraftCluster`. docs/reference/settings.md lists the same settings for cdktf.json. Their values must be known at
 * synthesis, so none may be a token.
 */
export interface PgraftClusterProps extends PgraftSettings {
  /**
   * Directory for the clusters' secrets, absolute or relative to the app. Commands find it through PGRAFT_HOME.
   * @default '.pgraft'
   */
  readonly home?: string | undefined;
  /**
   * Begin with a backup of this cluster, and with the passwords that it had. It acts only when no volume of the cluster
   * has data, and should be removed after the restore. If it stays, `plan` and `deploy` are Dangerous when it would act
   * again, but plain `cdktf deploy` restores, also on the wrong Docker engine.
   * @default - a new cluster begins with an empty database
   */
  readonly restoreFrom?: PgraftRestore | undefined;
  /**
   * Let a cluster whose data is lost begin again with an empty database. Give the date and the reason. Only the deploy
   * that adds or changes the value may do so, and the next loss is refused again. `restoreFrom` takes precedence.
   * @default - a deploy that finds no data is refused if the cluster has formed before, or if its store has its backups
   */
  readonly beginEmpty?: string | undefined;
  /**
   * The Docker provider of all the cluster's resources. Its engine has to be on the machine that deploys. Not with
   * `hosts`.
   * @default - the stack's provider without an alias
   */
  readonly provider?: PgraftProvider | undefined;
  /**
   * No container, volume or network of the cluster is created before these.
   * @default - none
   */
  readonly dependsOn?: readonly PgraftDependency[] | undefined;
}
