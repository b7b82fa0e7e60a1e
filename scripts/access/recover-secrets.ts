/** Gets the secrets from the running servers. secrets.json is their cache, and serves when no server can tell. */
import { withoutLost } from '../../cluster/hosts.js';
import { fileProblem } from '../../base/file-problem.mjs';
import { containerName } from '../../cluster/topology.js';
import { systemClock, type Clock } from '../lib/clock.js';
import { UserError } from '../lib/errors.js';
import { readSecrets, secretsPath, writeSecrets, type Secrets } from '../state/secrets.js';
import { chooseSecrets, SecretsLostError, type ChosenSecrets } from './choose-secrets.js';
import { answeringObjects, type Docker } from './docker.js';
import { parseHeld, type HeldSecrets } from './held-secrets.js';
import { readPart } from './image/volume-reading.js';
import { readVolume, serverVolumes } from './server-volumes.js';

export interface Patience {
  /** Milliseconds for each command in a container. */
  readonly deadline: number;
  /** Milliseconds for which servers that give no answer are asked again. @default 0 */
  readonly retryFor?: number;
  /** Checks the passwords against their verifiers, for which a PostgreSQL that hangs takes seconds. @default true */
  readonly withVerifiers?: boolean;
  /** The volumes to read in temporary containers, unless a member gives all secrets. @default - none */
  readonly volumes?: 'silent' | 'all';
  /** For those containers, beside the servers' images. */
  readonly image?: string;
}

/** A deploy must not fail half-way because the machine is busy. */
const ofDeploy: Patience = { deadline: 60_000, retryFor: 180_000, volumes: 'silent' };
/** On a busy machine, `docker exec` alone takes seconds. */
export const ofCommand: Patience = { deadline: 10_000 };

/** Running servers may have the secrets, but gave no answer. */
export class SecretsUnansweredError extends UserError {}

/**
 * The secrets in force; undefined if no running server has any. Saves nothing.
 *
 * @throws SecretsUnansweredError; SecretsLostError
 */
export async function recoverFromServers(
  docker: Docker,
  prefix: string,
  patience: Patience = ofDeploy,
  clock: Clock = systemClock,
): Promise<ChosenSecrets | undefined> {
  const until = clock.now() + (patience.retryFor ?? 0);
  for (;;) {
    try {
      return await askServers(docker, prefix, patience);
    } catch (error) {
      if (!(error instanceof SecretsUnansweredError) || clock.now() >= until) throw error;
      await clock.sleep(1_000);
    }
  }
}

async function askServers(docker: Docker, prefix: string, patience: Patience) {
  const { deadline, withVerifiers = true, volumes, image } = patience;
  const objects = await answeringObjects(prefix, docker);
  const { containers, machines = [] } = objects;
  const doubts = withoutLost(machines).flatMap(({ problem }) => problem ?? []);
  const running = containers.filter(({ status }) => status === 'running').map(({ container }) => container);
  const options = { deadline, withVerifiers };
  const outcomes = await Promise.all(
    running.map(async (container) => ({ container, ...(await readPart(docker, container, 'secrets', options)) })),
  );
  const held = outcomes.flatMap(({ container, ok, stdout }) => (ok ? [parseHeld(container, stdout)] : []));
  const hasAnswered = (name: string) => held.some(({ container }) => container === name);
  const failed = outcomes.filter(({ ok, failure }) => !ok && failure !== 'absent' && failure !== 'stopped');
  if (volumes !== undefined && !held.some(isWhole)) {
    const reads = serverVolumes(prefix, objects, image).map(async (server) => {
      const name = containerName(prefix, server.id);
      if (volumes === 'all' ? hasAnswered(name) : !failed.some(({ container }) => container === name)) return [];
      const outcome = await readVolume({ ...server, container: undefined }, 'secrets', docker);
      return outcome?.ok === true ? [parseHeld(name, outcome.stdout)] : [];
    });
    held.push(...(await Promise.all(reads)).flat());
  }
  const silent = failed.filter(({ container }) => !hasAnswered(container));
  if (silent.length > 0) {
    const cause = silent.find(({ timedOut }) => timedOut !== true)?.problem;
    doubts.push(
      `${silent.map(({ container }) => container).join(', ')} did not give them` +
        (cause === undefined
          ? ` within ${deadline / 1000} s; run this again when the machine is less busy`
          : `: ${cause}; fix that, then run this again`),
    );
  }
  // a server that did not answer may be the only member, or have the only intact copy
  if (doubts.length > 0 && !held.some(isWhole))
    throw new SecretsUnansweredError(
      `the cluster's passwords and keys have to be read from the servers, but ${doubts.join('; ')}`,
    );
  // read last: a rotation may have saved its progress meanwhile
  return chooseSecrets(held, readSecrets(secretsPath(prefix)));
}

function isWhole({ formation, files }: HeldSecrets): boolean {
  return formation === 'consumed' && Object.values(files).filter(({ isIntact }) => isIntact).length === 4;
}

/**
 * Call before a secret is sent or written anywhere. Not for a destroy, which removes secrets.json first.
 *
 * @param image with it, the volumes of stopped and removed servers count too, as they must before a deploy starts one
 * @returns the secrets in force, which secrets.json has too if the cluster has formed
 * @throws as recoverFromServers
 */
export async function refreshSecrets(docker: Docker, prefix: string, image?: string): Promise<Secrets | undefined> {
  const patience: Patience = image === undefined ? ofDeploy : { ...ofDeploy, volumes: 'all', image };
  const secrets = (await recoverFromServers(docker, prefix, patience))?.secrets;
  if (secrets === undefined) return readSecrets(secretsPath(prefix));
  cacheSecrets(prefix, secrets, { creates: secrets.formed });
  return secrets;
}

/**
 * Like refreshSecrets(), for a command that has to work while servers are silent. It creates no secrets.json: that file
 * implies that a cluster exists, even after a destroy.
 */
export async function borrowSecrets(
  docker: Docker,
  prefix: string,
  patience = ofCommand,
): Promise<Secrets | undefined> {
  const chosen = await recoverFromServers(docker, prefix, patience).catch((error: unknown) => {
    if (error instanceof SecretsUnansweredError || error instanceof SecretsLostError) return undefined;
    throw error;
  });
  if (chosen === undefined) return readSecrets(secretsPath(prefix));
  try {
    cacheSecrets(prefix, chosen.secrets, { creates: false });
  } catch (error) {
    // such a command works in a read-only checkout too
    if (!(error instanceof Error) || fileProblem(error) === undefined) throw error;
  }
  return chosen.secrets;
}

/** Brings secrets.json up to date. @param creates also if there is none */
export function cacheSecrets(prefix: string, secrets: Secrets, { creates }: { readonly creates: boolean }): void {
  const path = secretsPath(prefix);
  const cached = readSecrets(path);
  if (cached === undefined ? creates : JSON.stringify(cached) !== JSON.stringify(secrets)) writeSecrets(path, secrets);
}
