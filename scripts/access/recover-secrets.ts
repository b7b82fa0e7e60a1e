/** Gets the secrets from the running servers. secrets.json is their cache, and serves when no server can tell. */
import { withoutLost } from '../../cluster/hosts.js';
import { fileProblem } from '../../base/file-problem.mjs';
import { containerName } from '../../cluster/topology.js';
import { systemClock, type Clock } from '../lib/clock.js';
import { UserError } from '../lib/errors.js';
import { readSecrets, secretsPath, writeSecrets, type Secrets } from '../state/secrets.js';
import { chooseSecrets, SecretsLostError, type ChosenSecrets } from './choose-secrets.js';
import type { Docker } from './docker.js';
import { parseHeld, type HeldSecrets } from './held-secrets.js';
import { answersIn, observe, withVolume, type Observation } from './observation.js';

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
  /** Spares the request if every running server has given its secrets in it, with the verifiers. @default - none */
  readonly seen?: Observation<'secrets'> | undefined;
}

/** A deploy must not fail half-way because the machine is busy. */
export const ofDeploy: Patience = { deadline: 60_000, retryFor: 180_000, volumes: 'silent' };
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
  for (let { seen } = patience; ; seen = undefined) {
    try {
      return await askServers(docker, prefix, { ...patience, seen });
    } catch (error) {
      if (!(error instanceof SecretsUnansweredError) || clock.now() >= until) throw error;
      await clock.sleep(1_000);
    }
  }
}

async function askServers(docker: Docker, prefix: string, patience: Patience) {
  const { deadline, withVerifiers = true, volumes, image } = patience;
  const asking = {
    parts: ['secrets'],
    onlyRunning: true,
    deadline,
    verifiersWait: withVerifiers ? 5 : 0,
    image,
  } as const;
  const seen =
    patience.seen !== undefined && hasAllSecrets(patience.seen) ? patience.seen : await observe(prefix, docker, asking);
  const held = runningIn(seen);
  if (volumes !== undefined && !held.some(isWhole)) {
    const reads = seen.servers.map(async (server) => {
      const own = server.fromContainer.secrets;
      const isSilent = server.container?.status === 'running' && (own.known || own.failure === 'unanswered');
      if (own.ok || (volumes === 'silent' && !isSilent)) return [];
      const { secrets } = (await withVolume(server, ['secrets'], docker)).fromVolume;
      return secrets.ok ? [parseHeld(containerName(prefix, server.id), secrets.stdout)] : [];
    });
    held.push(...(await Promise.all(reads)).flat());
  }
  const doubts = doubtsOf(seen, held, deadline);
  // a server that did not answer may be the only member, or have the only intact copy
  if (doubts.length > 0 && !held.some(isWhole))
    throw new SecretsUnansweredError(
      `the cluster's passwords and keys have to be read from the servers, but ${doubts.join('; ')}`,
    );
  // read last: a rotation may have saved its progress meanwhile
  return chooseSecrets(held, readSecrets(secretsPath(prefix)));
}

/** What recoverFromServers() would choose, if `seen` leaves no doubt about that. It only reads secrets.json. */
export function secretsIn(seen: Observation<'secrets'>): ChosenSecrets | undefined {
  const held = runningIn(seen);
  if (!hasAllSecrets(seen) || !held.some(isWhole)) return undefined;
  return chooseSecrets(held, readSecrets(secretsPath(seen.prefix)));
}

/** What the running servers hold. */
function runningIn(seen: Observation<'secrets'>): HeldSecrets[] {
  return answersIn(seen, 'secrets').flatMap((one) => (one.ok ? parseHeld(one.container, one.stdout) : []));
}

/** A whole observation gives PostgreSQL little time for the verifiers, so a slow one has to be asked again. */
function hasAllSecrets(seen: Observation<'secrets'>): boolean {
  return answersIn(seen, 'secrets').every((one) => one.ok && !/^roles $/m.test(one.stdout));
}

/** Why there may be secrets beside `held`. */
function doubtsOf(seen: Observation<'secrets'>, held: readonly HeldSecrets[], deadline: number): string[] {
  const machines = withoutLost(seen.objects.machines).flatMap(({ problem }) => problem ?? []);
  const silent = answersIn(seen, 'secrets').filter(
    (one) => (one.known || one.failure === 'unanswered') && !held.some(({ container }) => container === one.container),
  );
  if (silent.length === 0) return machines;
  const cause = silent.find(({ timedOut }) => timedOut !== true)?.problem;
  const why =
    cause === undefined
      ? ` within ${deadline / 1000} s; run this again when the machine is less busy`
      : `: ${cause}; fix that, then run this again`;
  return [...machines, `${silent.map(({ container }) => container).join(', ')} did not give them${why}`];
}

function isWhole({ formation, files }: HeldSecrets): boolean {
  return formation === 'consumed' && Object.values(files).filter(({ isIntact }) => isIntact).length === 4;
}

/**
 * Call before a secret is sent or written anywhere. Not for a destroy, which removes secrets.json first.
 *
 * @param image with it, the volumes of stopped and removed servers count too, as they must before a deploy starts one
 * @param seen as in Patience
 * @returns the secrets in force, which secrets.json has too if the cluster has formed
 * @throws as recoverFromServers
 */
export async function refreshSecrets(
  docker: Docker,
  prefix: string,
  image?: string,
  seen?: Observation<'secrets'>,
): Promise<Secrets | undefined> {
  const patience: Patience = { ...ofDeploy, seen, ...(image !== undefined && { volumes: 'all', image }) };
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
