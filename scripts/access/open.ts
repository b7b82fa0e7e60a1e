/** Opens the connections to a running cluster: Docker, and SQL as the superuser. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { systemClock, type Clock } from '../lib/clock.js';
import { readSecrets, secretsPath, type Secrets } from '../state/secrets.js';
import { isInForce, readTls } from '../state/tls-state.js';
import { answeringObjects, openDocker, type Docker } from './docker.js';
import { Patience } from './patience.js';
import type { Sources } from './read.js';
import { borrowSecrets, ofCommand, refreshSecrets } from './recover-secrets.js';
import { watchServers } from './sign-of-life.js';
import { openSql, type SessionOptions, type Sql, type SqlOptions } from './sql.js';
import type { ClusterView } from './view.js';

export interface Live extends Sources {
  /**
   * From secrets.json, until a server refuses its password. That is enough to log in. Whoever sends or writes a secret
   * uses withDeployedLive() or recover-secrets.ts.
   */
  readonly secrets: Secrets | undefined;
  readonly clock: Clock;
  close(): void;
}

/** A refused login has the verifiers read. */
async function cachedSecrets(docker: Docker, prefix: string): Promise<Secrets | undefined> {
  return readSecrets(secretsPath(prefix)) ?? borrowSecrets(docker, prefix, { ...ofCommand, withVerifiers: false });
}

/** @throws UserError when Docker does not answer, or the secrets file is damaged */
export async function openLive(
  prefix: string,
  provider?: ClusterView['provider'],
  findSecrets = cachedSecrets,
): Promise<Live> {
  const docker = openDocker();
  // now, so that no query's deadline has to cover a login; whoever needs a machine that has failed gets its error
  await Promise.allSettled(docker.engines.map(async (engine) => engine.open()));
  let secrets = await findSecrets(docker, prefix);
  const renewPassword = async () => {
    secrets = (await borrowSecrets(docker, prefix)) ?? secrets;
    return secrets?.superuser_password;
  };
  const sql = secrets && openClusterSql(docker, prefix, secrets.superuser_password, { renewPassword });
  return {
    prefix,
    provider,
    docker,
    sql,
    get secrets() {
      return secrets;
    },
    clock: systemClock,
    close: () => sql?.close(),
  };
}

/** withLive() with the secrets that the servers have now. @throws UserError when running servers do not give them */
export async function withDeployedLive<T>(
  cluster: Parameters<typeof withLive>[0],
  work: (live: Live) => Promise<T>,
): Promise<T> {
  return withLive(cluster, work, refreshSecrets);
}

/** Opens SQL access to a cluster. A server that rejects the password is reached through its container, and a slow one is waited for. */
export function openClusterSql(
  docker: Docker,
  prefix: string,
  password: string,
  options: SessionOptions & Pick<SqlOptions, 'renewPassword'> = {},
): Sql {
  const containerOf = async ({ host, port }: Endpoint) => {
    const { containers } = await answeringObjects(prefix, docker);
    return containers.find(({ postgres }) => postgres?.host === host && postgres.port === port)?.container;
  };
  const patience = new Patience(watchServers(docker, prefix));
  return openSql(password, {
    ...options,
    containerOf,
    patience,
    engines: docker,
    prefersTls: isInForce(readTls(prefix)),
  });
}

/** Run `work` with the cluster opened, and close it whatever happens. */
export async function withLive<T>(
  { prefix, dockerProvider }: { readonly prefix: string; readonly dockerProvider?: ClusterView['provider'] },
  work: (live: Live) => Promise<T>,
  findSecrets = cachedSecrets,
): Promise<T> {
  const live = await openLive(prefix, dockerProvider, findSecrets);
  try {
    return await work(live);
  } finally {
    live.close();
  }
}
