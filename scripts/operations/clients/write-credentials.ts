/** Fills the volume that application containers read: `url` and `password` of role `app`, and with poolers `session_url` and `pooler_url`. */
import { insideEndpoint } from '../../../cluster/endpoints.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { credentialsVolume } from '../../../cluster/topology.js';
import { UserError } from '../../lib/errors.js';
import type { Secrets } from '../../lib/secrets.js';
import { driverUrl } from '../../status/driver-urls.js';
import type { Engines } from '../../access/engines.js';

const deadline = 60_000;

/** Each file is replaced atomically. Every user of a container that mounts the volume can read it. */
const write = `cd /credentials && umask 022 &&
  while read -r name value; do printf %s "$value" >"$name.new" && mv "$name.new" "$name" || exit 1; done`;
const removePooled = 'rm -f session_url pooler_url';

/** @throws UserError when Docker cannot write them */
export async function writeCredentials(
  { prefix, nodes, poolers = [], server }: HookCluster,
  { application_password: password }: Pick<Secrets, 'application_password'>,
  { engineOf }: Engines,
): Promise<void> {
  const endpoints = nodes.map(({ hostname }) => insideEndpoint('postgres', hostname));
  const url = driverUrl('libpq', { endpoints, session: 'read-write', password });
  const volume = credentialsVolume(prefix);
  const writer = {
    image: server.image,
    user: 'root',
    entrypoint: 'sh',
    command: ['-c', poolers.length === 0 ? `${write} && ${removePooled}` : write],
    volumes: [`${volume}:/credentials`],
  };
  const pooled = poolers
    .filter(({ leads }) => leads === 'primary')
    .flatMap(({ container: host }) =>
      Object.entries({ session_url: 'session', pooler_url: 'pool' } as const).map(([file, service]) => {
        const endpoints = [insideEndpoint(service, host)];
        return `${file} ${driverUrl('node-postgres', { endpoints, session: 'read-write', password })}\n`;
      }),
    );
  const input = `url ${url}\npassword ${password}\n${pooled.join('')}`;
  const { ok, problem } = await engineOf(volume).runContainer(writer, { input, deadline });
  if (!ok) throw new UserError(`volume ${volume} cannot be written: ${problem}; see "docker info", then deploy again`);
}
