/** A PostgreSQL without pgraft's library, in a container on a cluster's network. It has the packages of the lived-in database. */
import { eventually } from '../../support/eventually.js';
import { ensureImageFor } from '../../support/image.js';
import { wholeProps } from '../../support/lived-in/declaration.js';
import { addressFormat, docker } from '../../support/shell.js';

const { packages, preloadLibraries, postgresSettings } = wholeProps();
const settings = { ...postgresSettings, shared_preload_libraries: preloadLibraries.join(), fsync: 'off' };

/** Its password is the one of the guide. */
const start = `
  initdb -D /tmp/plain -U postgres --auth-host scram-sha-256 --pwfile <(echo secret) --no-sync &&
  echo 'host all all all scram-sha-256' >>/tmp/plain/pg_hba.conf &&
  exec postgres -D /tmp/plain -k /tmp -c listen_addresses='*' "$@"`;

export function ensureLivedInImage(): string {
  return ensureImageFor({ packages });
}

export class PlainServer {
  private constructor(
    private readonly container: string,
    readonly address: string,
  ) {}

  static async start(container: string, network: string): Promise<PlainServer> {
    const options = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    const place = ['--name', container, '--network', network, '--no-healthcheck'];
    await docker(
      'run',
      '--detach',
      ...place,
      '--entrypoint',
      'bash',
      ensureLivedInImage(),
      '-c',
      start,
      'bash',
      ...options,
    );
    const address = await docker('inspect', '-f', addressFormat, container);
    const server = new PlainServer(container, address);
    await eventually(container, async () => server.sql('select 1', 'postgres'), Boolean, 120_000);
    return server;
  }

  async sql(script: string, database = 'shop'): Promise<string> {
    return docker('exec', this.container, 'psql', '-h', '/tmp', '-U', 'postgres', '-d', database, '-XAtqc', script);
  }

  async remove(): Promise<void> {
    await docker('rm', '--force', '--volumes', this.container);
  }
}
