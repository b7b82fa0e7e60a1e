/**
 * Fills the volume that application containers read: `url` and `password` of role `app`, with poolers `session_url` and
 * `pooler_url`, and with TLS `ca.crt`. With `hosts`, each machine has such a volume.
 */
import { insideEndpoint } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { authorityFile, credentialsDirectory } from '../../../cluster/tls.js';
import { credentialsVolume, peerEndpoint } from '../../../cluster/topology.js';
import { UserError } from '../../lib/errors.js';
import type { Secrets } from '../../lib/secrets.js';
import { trustedBy, type TlsState } from '../../lib/tls-state.js';
import { driverUrl } from '../../status/driver-urls.js';
import type { Docker } from '../../access/docker.js';
import { dockerOn, type Engine } from '../../access/engine.js';
import { activeEngines, type Engines } from '../../access/engines.js';
import { findTls } from '../../access/server-tls.js';

const deadline = 60_000;

/**
 * Each file is replaced atomically, and one without a value is removed. Every user of a container that mounts the volume
 * can read it.
 */
const write = `cd /credentials && umask 022 &&
  while read -r name value; do
    if [ -z "$value" ]; then rm -f "$name"; else printf %b "$value" >"$name.new" && mv "$name.new" "$name"; fi || exit 1
  done`;

interface Place {
  readonly prefix: string;
  /** The servers' image. */
  readonly image: string;
}

/** @throws UserError when Docker cannot write them, or no server tells the CA */
export async function writeCredentials(
  { prefix, nodes, poolers, server, tls }: HookCluster,
  { application_password: password }: Pick<Secrets, 'application_password'>,
  docker: Docker,
): Promise<void> {
  const state = tls && (await findTls(prefix, docker)).state;
  if (tls !== undefined && state === undefined)
    throw new UserError(`no server of ${prefix} gives its CA; start the servers, then deploy again`);
  const target = {
    session: 'read-write',
    password,
    authority: tls && `${credentialsDirectory}/${authorityFile}`,
  } as const;
  const pooled = (service: 'session' | 'pool') =>
    poolers && driverUrl('node-postgres', { ...target, endpoints: [insideEndpoint(service, `${prefix}-rw`)] });
  const files = {
    // before the URLs that name it. Without TLS it stays, for clients that have yet to read theirs again
    ...(state && { [authorityFile]: trustedBy(state) }),
    url: driverUrl('libpq', { ...target, endpoints: nodes.map(peerEndpoint) }),
    password,
    session_url: pooled('session'),
    pooler_url: pooled('pool'),
  };
  const { engines } = activeEngines(docker);
  await Promise.all(engines.map(async (engine) => writeFiles(files, { prefix, image: server.image }, engine)));
}

/** Replaces the CA's certificate in the volumes that exist. @throws UserError when Docker cannot write it */
export async function updateCredentialsAuthority(place: Place, state: TlsState, all: Engines): Promise<void> {
  for (const engine of activeEngines(all).engines) {
    if (await engine.hasVolume(credentialsVolume(place.prefix)))
      await writeFiles({ [authorityFile]: trustedBy(state) }, place, engine);
  }
}

async function writeFiles(files: Record<string, string | undefined>, { prefix, image }: Place, engine: Engine) {
  const volume = credentialsVolume(prefix);
  const writer = { image, user: 'root', entrypoint: 'sh', command: ['-c', write], volumes: [`${volume}:/credentials`] };
  const input = Object.entries(files)
    .map(([name, value = '']) => `${name} ${value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    .join('');
  const { ok, problem } = await engine.runContainer(writer, { input, deadline });
  if (ok) return;
  throw new UserError(
    `volume ${volume} cannot be written: ${problem}; see "${dockerOn(engine)} info", then deploy again`,
  );
}
