/** Opens the connections to a running cluster: Docker, and SQL as the superuser. */
import { systemClock, type Clock } from '../lib/clock.js';
import { UserError } from '../lib/errors.js';
import { readSecrets, recoverSecrets, secretsPath, type Secrets } from '../lib/secrets.js';
import { $ } from '../lib/shell.js';
import { openDocker, type Docker, type Endpoint } from './docker.js';
import { askState } from './node-state.js';
import type { Sources } from './read.js';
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
  const docker = openDocker($);
  const secrets = readSecrets(secretsPath(prefix)) ?? (await recoverFromServers(docker, prefix));
  const sql = secrets === undefined ? undefined : openClusterSql(docker, prefix, secrets.superuser_password);
  return { prefix, provider, docker, sql, secrets, clock: systemClock, close: () => sql?.close() };
}

/** Opens SQL access to a cluster. A server that rejects the password is reached through its container. */
export function openClusterSql(docker: Docker, prefix: string, password: string, options: SessionOptions = {}): Sql {
  const containerOf = async ({ host, port }: Endpoint) => {
    const { containers } = await docker.objects(prefix);
    return containers.find(({ postgres }) => postgres?.host === host && postgres.port === port)?.container;
  };
  return openSql(password, { ...options, containerOf });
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

/**
 * Reads the secrets from a configured server; undefined if no server provides them. Does not save them: only bootstrap
 * does, because the file implies that a cluster exists, even after a destroy.
 *
 * `formed` comes from the servers' state. `members` stays empty, because only the Raft group knows them.
 */
export async function recoverFromServers(docker: Docker, prefix: string): Promise<Secrets | undefined> {
  const { containers } = await docker.objects(prefix);
  const running = containers.filter(({ status }) => status === 'running');
  const answers = await Promise.all(
    running.map(async ({ container }) => ({ container, answer: await askState(docker, container, deadline) })),
  );
  const formed = answers.some(({ answer }) => answer.asked && answer.state.formation === 'consumed');
  const source = answers.find(({ answer }) => answer.asked && answer.state.configured === 'yes');
  if (source === undefined) return undefined;
  const ask = async (name: string) => {
    const outcome = await docker.exec(source.container, ['pgraft-node', 'secret', name], { deadline });
    if (!outcome.ok) throw new UserError(`${source.container}: ${outcome.problem}`);
    return outcome.stdout;
  };
  return recoverSecrets(ask, { formed, members: [] });
}
