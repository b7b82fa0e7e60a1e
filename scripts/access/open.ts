/** Opens the connections to a running cluster: Docker, and SQL as the superuser. */
import type { Endpoint } from '../../cluster/endpoints.js';
import { systemClock, type Clock } from '../lib/clock.js';
import { readSecrets, secretsPath, type Secrets } from '../lib/secrets.js';
import { isInForce, readTls } from '../lib/tls-state.js';
import { answeringObjects, openDocker, type Docker } from './docker.js';
import type { Sources } from './read.js';
import { recoverFromServers, restoreSecrets, SecretsUnansweredError } from './recover-secrets.js';
import { openSql, type SessionOptions, type Sql } from './sql.js';
import type { ClusterView } from './view.js';

/** For a command in a container: on a busy machine, `docker exec` alone takes seconds. */
const deadline = 10_000;

export interface Live extends Sources {
  readonly secrets: Secrets | undefined;
  readonly clock: Clock;
  close(): void;
}

/** @throws UserError when Docker does not answer, or the secrets file is damaged */
export async function openLive(prefix: string, provider?: ClusterView['provider']): Promise<Live> {
  const docker = openDocker();
  // now, so that no query's deadline has to cover a login; whoever needs a machine that has failed gets its error
  await Promise.allSettled(docker.engines.map(async (engine) => engine.open()));
  const secrets = readSecrets(secretsPath(prefix)) ?? (await borrowSecrets(docker, prefix));
  const sql = secrets === undefined ? undefined : openClusterSql(docker, prefix, secrets.superuser_password);
  return { prefix, provider, docker, sql, secrets, clock: systemClock, close: () => sql?.close() };
}

/** withLive() for a deploy, which needs the secrets. @throws UserError when running servers do not give them */
export async function withDeployedLive<T>(
  cluster: Parameters<typeof withLive>[0],
  work: (live: Live) => Promise<T>,
): Promise<T> {
  await restoreSecrets(openDocker(), cluster.prefix);
  return withLive(cluster, work);
}

/** Opens SQL access to a cluster. A server that rejects the password is reached through its container. */
export function openClusterSql(docker: Docker, prefix: string, password: string, options: SessionOptions = {}): Sql {
  const containerOf = async ({ host, port }: Endpoint) => {
    const { containers } = await answeringObjects(prefix, docker);
    return containers.find(({ postgres }) => postgres?.host === host && postgres.port === port)?.container;
  };
  return openSql(password, { ...options, containerOf, engines: docker, prefersTls: isInForce(readTls(prefix)) });
}

/** Run `work` with the cluster opened, and close it whatever happens. */
export async function withLive<T>(
  { prefix, dockerProvider }: { readonly prefix: string; readonly dockerProvider?: ClusterView['provider'] },
  work: (live: Live) => Promise<T>,
): Promise<T> {
  const live = await openLive(prefix, dockerProvider);
  try {
    return await work(live);
  } finally {
    live.close();
  }
}

/** A command that only looks can do without the secrets. A deploy has called restoreSecrets(), which is patient. */
async function borrowSecrets(docker: Docker, prefix: string): Promise<Secrets | undefined> {
  try {
    return await recoverFromServers(docker, prefix, { deadline });
  } catch (error) {
    if (error instanceof SecretsUnansweredError) return undefined;
    throw error;
  }
}
