/** Fills the volume that application containers read: `url` and `password` of role `app`, and any `pooler_url`. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { credentialsVolume, postgresPortInside } from '../../../cluster/topology.js';
import { UserError } from '../../lib/errors.js';
import type { Secrets } from '../../lib/secrets.js';
import { dockerWithInput, outcomeOf, type Shell } from '../../lib/shell.js';
import { driverUrl } from '../../status/driver-urls.js';

const deadline = 60_000;

/** Each file is replaced atomically. Every user of a container that mounts the volume can read it. */
const write = `cd /credentials && umask 022 &&
  while read -r name value; do printf %s "$value" >"$name.new" && mv "$name.new" "$name" || exit 1; done`;

/** @throws UserError when Docker cannot write them */
export async function writeCredentials(
  { prefix, nodes, poolers = [], server }: HookCluster,
  { application_password: password }: Pick<Secrets, 'application_password'>,
  $: Shell,
): Promise<void> {
  const endpoints = nodes.map(({ hostname }) => ({ host: hostname, port: postgresPortInside }));
  const url = driverUrl('libpq', { endpoints, session: 'read-write', password });
  const volume = credentialsVolume(prefix);
  const options = [
    ...['run', '--rm', '--interactive', '--network', 'none', '--no-healthcheck', '--user', 'root'],
    ...['--volume', `${volume}:/credentials`, '--entrypoint', 'sh', server.image, '-c', write],
  ];
  const pooled = poolers
    .filter(({ leads }) => leads === 'primary')
    .map(({ container: host }) => {
      const endpoints = [{ host, port: postgresPortInside }];
      return `pooler_url ${driverUrl('node-postgres', { endpoints, session: 'read-write', password })}\n`;
    });
  const input = `url ${url}\npassword ${password}\n${pooled.join('')}`;
  const output = await dockerWithInput(options, { $, input, limit: deadline });
  const { ok, problem } = outcomeOf(output, 'docker run', deadline);
  if (!ok) throw new UserError(`volume ${volume} cannot be written: ${problem}; see "docker info", then deploy again`);
}
