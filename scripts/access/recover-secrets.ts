/** Gets the secrets from the running servers, for a checkout that lacks them. */
import { join } from 'node:path';
import { withLock } from '../../base/lock.mjs';
import { systemClock, type Clock } from '../lib/clock.js';
import { UserError } from '../lib/errors.js';
import { clusterDirectory } from '../lib/paths.js';
import { raftKeys, readSecrets, recoverSecrets, secretsPath, writeSecrets, type Secrets } from '../lib/secrets.js';
import { answeringObjects, type Docker } from './docker.js';
import { readState } from './node-state.js';
import { isUnanswered } from './docker-errors.js';

export interface Patience {
  /** Milliseconds for each command in a container. */
  readonly deadline: number;
  /** Milliseconds for which servers that give no answer are asked again. @default 0 */
  readonly retryFor?: number;
}

/** A deploy must not fail half-way because the machine is busy. */
const ofDeploy: Patience = { deadline: 60_000, retryFor: 180_000 };

/** Running servers may have the secrets, but gave no answer. */
export class SecretsUnansweredError extends UserError {}

/**
 * Reads the secrets from a configured server; undefined if no running server has them. Does not save them: the file
 * implies that a cluster exists, even after a destroy.
 *
 * `formed` comes from the servers' state. `members` stays empty, because only the Raft group knows them.
 *
 * @throws SecretsUnansweredError; UserError when the servers have them and fail to give them
 */
export async function recoverFromServers(
  docker: Docker,
  prefix: string,
  { deadline, retryFor = 0 }: Patience = ofDeploy,
  clock: Clock = systemClock,
): Promise<Secrets | undefined> {
  const until = clock.now() + retryFor;
  for (;;) {
    try {
      return await askServers(docker, prefix, deadline);
    } catch (error) {
      if (!(error instanceof SecretsUnansweredError) || clock.now() >= until) throw error;
      await clock.sleep(1_000);
    }
  }
}

async function askServers(docker: Docker, prefix: string, deadline: number): Promise<Secrets | undefined> {
  const { containers, machines = [] } = await answeringObjects(prefix, docker);
  const unreachable = machines.flatMap(({ state, problem }) => (state === 'lost' ? [] : (problem ?? [])));
  const running = containers.filter(({ status }) => status === 'running').map(({ container }) => container);
  const silent = new Set<string>();
  let cause: string | undefined;
  const run = async (container: string, ...command: string[]) => {
    const outcome = await docker.exec(container, ['pgraft-node', ...command], { deadline });
    if (!isUnanswered(outcome)) return outcome;
    silent.add(container);
    if (outcome.timedOut !== true) cause = outcome.problem;
    return outcome;
  };
  const answers = await Promise.all(
    running.map(async (container) => {
      const { ok, stdout } = await run(container, 'state');
      const answer = readState(stdout);
      return ok && answer.asked ? [{ container, ...answer.state }] : [];
    }),
  );
  const formed = answers.flat().some(({ formation }) => formation === 'consumed');
  // a server that did not answer may be the one that knows that the group has formed
  const sources =
    formed || silent.size + unreachable.length === 0
      ? answers.flat().filter(({ configured }) => configured === 'yes')
      : [];
  let failure: UserError | undefined;
  for (const { container } of sources) {
    const ask = async (name: string) => {
      const { ok, stdout, problem } = await run(container, 'secret', name);
      if (!ok) throw new UserError(`${container}: ${problem}`);
      return stdout;
    };
    try {
      return await recoverSecrets(ask, { formed, members: [] });
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      failure = error;
    }
  }
  if (silent.size > 0)
    throw new SecretsUnansweredError(
      `the secrets are not in this directory, and ${[...silent].sort().join(', ')} did not give them` +
        (cause === undefined
          ? ` within ${deadline / 1000} s; run this again when the machine is less busy`
          : `: ${cause}; fix that, then run this again`),
    );
  if (failure !== undefined) throw failure;
  if (unreachable.length > 0)
    throw new SecretsUnansweredError(`the secrets are not in this directory, and ${unreachable.join('; ')}`);
  return undefined;
}

/**
 * Saves the secrets of a formed cluster if they are missing here, so that the rest of a deploy need not ask again. Not
 * for a destroy, which removes the file first.
 *
 * @throws UserError when running servers do not give them
 */
export async function restoreSecrets(docker: Docker, prefix: string): Promise<void> {
  const path = secretsPath(prefix);
  if (readSecrets(path) !== undefined) return;
  const restore = async () => {
    const secrets = readSecrets(path) === undefined ? await recoverFromServers(docker, prefix) : undefined;
    if (secrets?.formed === true) writeSecrets(path, secrets);
  };
  await withLock(join(clusterDirectory(prefix), 'secrets.lock'), restore, () => undefined);
}

/**
 * Call before a server of `hosts` gets the secrets: another operator may have rotated the Raft key.
 *
 * @returns the secrets as they are stored now
 * @throws UserError when running servers do not give it
 */
export async function refreshRaftKey(docker: Docker, prefix: string): Promise<Secrets | undefined> {
  const path = secretsPath(prefix);
  const known = readSecrets(path);
  if (docker.machines === undefined || known?.formed !== true) return known;
  const inUse = await recoverFromServers(docker, prefix);
  if (inUse?.formed !== true || raftKeys(known).includes(inUse.raft_key)) return known;
  const { raft_key, former_raft_key } = inUse;
  const refreshed = { ...known, raft_key, former_raft_key, next_raft_key: undefined };
  writeSecrets(path, refreshed);
  return refreshed;
}
